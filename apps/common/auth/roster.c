#include "apps/common/auth/roster.h"

#include "apps/common/os/file.h"
#include "apps/common/os/program.h"
#include "core/base/mem.h"
#include "net_real/real.h"

#include <jansson.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>

#define ANSWER_AGE_NS_MAX (10 * DFS_SECONDS) /* from the question until the answer is first read */
#define SHARED_NS DFS_SECONDS                /* then it also serves others: all servers may start at once */

struct roster {
    char config_file[PATH_MAX];
    pid_t pid;  /* of `dfs ca list`; 0: it does not run */
    int output; /* while it runs */
    dfs_time_ns asked_at;
    json_t *servers; /* NULL: there is no answer */
    dfs_time_ns read_at;
};

static void ask(struct roster *roster)
{
    char *program = dfs_program_path("dfs");
    char words[][16] = {"ca", "list", "--json", "--config"};
    char *argv[] = {program, words[0], words[1], words[2], words[3], roster->config_file, NULL};

    roster->asked_at = dfs_real_mono();
    roster->output = memfd_create("roster", MFD_CLOEXEC);
    const pid_t pid = roster->output >= 0 ? fork() : -1;

    if (pid == 0) {
        (void)dup2(roster->output, STDOUT_FILENO);
        dfs_program_become(program, NULL, argv);
    }
    if (pid > 0)
        roster->pid = pid;
    else if (roster->output >= 0)
        (void)close(roster->output);
    dfs_free(program);
}

static void collect(struct roster *roster, dfs_time_ns now)
{
    int code = -1;

    if (roster->pid == 0 || waitpid(roster->pid, &code, WNOHANG) == 0)
        return;
    if (code == 0 && now - roster->asked_at < ANSWER_AGE_NS_MAX && lseek(roster->output, 0, SEEK_SET) == 0)
        roster->servers = json_loadfd(roster->output, 0, NULL);
    roster->read_at = now;
    roster->pid = 0;
    (void)close(roster->output);
}

static bool has_text(json_t *server, const char *key, const char *text)
{
    const char *value = json_string_value(json_object_get(server, key));

    return value != NULL && strcmp(value, text) == 0;
}

static enum dfs_status find(void *ctx, const struct dfs_id *node, struct dfs_auth_standing *ret_standing)
{
    struct roster *roster = ctx;
    const dfs_time_ns now = dfs_real_mono();
    char id[DFS_ID_TEXT_BYTES];
    json_t *server;
    size_t i;

    if (now - roster->read_at >= SHARED_NS) {
        json_decref(roster->servers);
        roster->servers = NULL;
    }
    collect(roster, now);
    if (roster->servers == NULL) {
        if (roster->pid == 0 && now - roster->read_at >= SHARED_NS)
            ask(roster);
        return DFS_UNAVAILABLE;
    }
    dfs_id_print(node, id);
    *ret_standing = (struct dfs_auth_standing){.is_listed = false};
    json_array_foreach(roster->servers, i, server)
    {
        if (has_text(server, "node", id))
            *ret_standing = (struct dfs_auth_standing){
                .is_listed = true,
                .is_running = has_text(server, "state", "ACTIVE") || has_text(server, "state", "DRAINING"),
                .expires_s = (uint64_t)json_integer_value(json_object_get(server, "certificate_ends_ms")) / 1000};
    }
    return DFS_OK;
}

struct dfs_auth_roster dfs_roster_of(const char *config_file)
{
    static struct roster roster;
    char *meta = dfs_path_beside(config_file, "meta.json");
    const bool has_meta = dfs_file_exists(meta);

    dfs_free(meta);
    (void)snprintf(roster.config_file, sizeof roster.config_file, "%s", config_file);
    return (struct dfs_auth_roster){.ctx = &roster, .find = has_meta ? find : NULL};
}
