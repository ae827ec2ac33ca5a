#include "apps/cli/host/units.h"

#include "apps/cli/host/gateway.h"
#include "apps/common/control/record.h"
#include "apps/common/os/file.h"
#include "apps/common/setup/service.h"
#include "core/base/assert.h"

#include <errno.h>
#include <spawn.h>
#include <stdio.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#define WORDS_MAX 8

struct unit {
    char text[sizeof "dfs-data@" + HOST_DISK_NAME_BYTES];
};

bool host_units_apply(const char *config_dir)
{
    return strcmp(config_dir, SERVICE_CONFIG_DIR) == 0 && dfs_directory_exists("/run/systemd/system");
}

enum dfs_status host_systemctl(const char *const words[])
{
    char texts[WORDS_MAX][sizeof(struct unit)] = {"systemctl", "--quiet"};
    char *argv[WORDS_MAX + 1] = {texts[0], texts[1]};
    struct dfs_why why;
    int count = 2;
    int code = -1;
    pid_t pid;

    for (; words[count - 2] != NULL; count++) {
        DFS_ASSERT(count < WORDS_MAX);
        (void)snprintf(texts[count], sizeof texts[count], "%s", words[count - 2]);
        argv[count] = texts[count];
    }
    (void)fflush(NULL);
    const int error = posix_spawnp(&pid, argv[0], NULL, NULL, argv, environ);

    while (error == 0 && waitpid(pid, &code, 0) < 0 && errno == EINTR)
        continue;
    if (code == 0)
        return DFS_OK;
    if (error != 0)
        dfs_why_set(&why, "cannot run systemctl: %s", strerror(error));
    else
        dfs_why_set(&why, "systemctl %s failed; see journalctl -u %s, fix the cause, and repeat this command", words[0],
                    argv[count - 1]);
    return cli_fail("START", DFS_IO, why.text);
}

static struct unit unit_of(const struct host_disk *disk)
{
    struct unit unit;

    (void)snprintf(unit.text, sizeof unit.text, "dfs-data@%s", disk->name);
    return unit;
}

enum dfs_status host_units_stop_disk(const struct host_disk *disk)
{
    const struct unit unit = unit_of(disk);

    return host_systemctl((const char *const[]){"stop", unit.text, NULL});
}

struct dfs_why host_units_stop_advice(const char *config_dir, const struct host_disk *disk)
{
    struct dfs_why advice;

    if (host_units_apply(config_dir))
        dfs_why_set(&advice, "add --start, or run systemctl stop %s", unit_of(disk).text);
    else
        dfs_why_set(&advice, "stop the dfs-data that runs with %s.json", disk->name);
    return advice;
}

static enum dfs_status enable(const char *unit)
{
    return host_systemctl((const char *const[]){"enable", "--now", unit, NULL});
}

enum dfs_status host_units_start(const struct host_roles *roles)
{
    enum dfs_status rc = roles->is_control ? enable("dfs-auth") : DFS_OK;

    if (rc == DFS_OK && roles->is_control)
        rc = enable("dfs-control");
    if (rc == DFS_OK && roles->is_control)
        rc = enable("dfs-meta");
    for (int i = 0; i < roles->disks->count && rc == DFS_OK; i++)
        rc = enable(unit_of(&roles->disks->at[i]).text);
    return rc == DFS_OK && roles->is_gateway ? enable("dfs-s3") : rc;
}

static void add_command(json_t *commands, const char *config_dir, const char *unit, const char *program,
                        const char *name)
{
    char word[CLI_SHOWN_BYTES];
    char file[HOST_DISK_NAME_BYTES + sizeof ".json"];

    (void)snprintf(file, sizeof file, "%s.json", name != NULL ? name : "");
    (void)cli_shell_word(name != NULL ? control_path(config_dir, file).text : config_dir, word);
    (void)json_array_append_new(commands,
                                host_units_apply(config_dir)
                                    ? json_sprintf("systemctl enable --now %s", unit)
                                    : json_sprintf("%s --config%s %s", program, name != NULL ? "" : "-dir", word));
}

static bool server_runs(const char *config_dir, const char *file)
{
    CONTROL_SCOPED(config) config = control_load_config(config_dir, file);

    return dfs_directory_is_locked(config.data_dir);
}

json_t *host_units_missing(const struct host_roles *roles)
{
    const char *directory = roles->config_dir;
    json_t *commands = json_array();

    if (roles->is_control && !server_runs(directory, "auth.json"))
        add_command(commands, directory, "dfs-auth", "dfs-auth", "auth");
    if (roles->is_control && !server_runs(directory, "meta.json"))
        add_command(commands, directory, "dfs-meta", "dfs-meta", "meta");
    if (roles->is_control && !dfs_directory_is_locked(directory))
        add_command(commands, directory, "dfs-control", "dfs-control", NULL);
    for (const struct host_disk *disk = roles->disks->at; disk < roles->disks->at + roles->disks->count; disk++)
        if (!dfs_directory_is_locked(disk->path))
            add_command(commands, directory, unit_of(disk).text, "dfs-data", disk->name);
    if (roles->is_gateway && !host_gateway_answers(directory, "/livez"))
        add_command(commands, directory, "dfs-s3", "dfs-s3", "s3");
    return commands;
}
