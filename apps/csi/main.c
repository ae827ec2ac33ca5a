/* dfs-csi: the Kubernetes volume driver. */
#include "apps/common/log.h"
#include "apps/common/os/output.h"
#include "apps/common/os/program.h"
#include "apps/csi/fields.h"
#include "apps/csi/recover.h"
#include "apps/csi/server.h"
#include "apps/lib/lib.h"
#include "apps/options/options.h"

#include <commit.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define ROOT_DEFAULT "/kubernetes"
#define ROOT_BYTES_MAX 256

enum option { SOCKET, ROOT, PROFILE, NODE, MOUNT, CRASH_AFTER, HELP, VERSION, OPTION_COUNT };

static const struct dfs_option option_list[] = {
    [SOCKET] = {"socket", 0, "FILE", "the Unix socket to listen on; for a node, in the kubelet's plugins_registry"},
    [ROOT] = {"root", 0, "DIR", "the cluster's directory for volumes; default: " ROOT_DEFAULT},
    [PROFILE] = {"profile", 0, "FILE", "controller, recover: profile of an administrator; default: $DFS_PROFILE"},
    [NODE] = {"node", 0, "NAME", "node: its name in Kubernetes"},
    [MOUNT] = {"mount", 0, "DIR", "node: where the top of the cluster is mounted"},
    [CRASH_AFTER] = {"crash-after", 0, "STEPS", NULL},
    [HELP] = {"help", 'h', NULL, "show this help"},
    [VERSION] = {"version", 0, NULL, "show the version"},
};

static int fail(enum dfs_status status, const char *words)
{
    (void)fprintf(stderr, CSI_PROGRAM ": %s%s\n", words, status == DFS_BAD_USAGE ? "; see --help" : "");
    return dfs_status_exit_code(status);
}

static int serve(const struct csi_config *config, const struct csi_method *methods)
{
    struct dfs_why why;
    const enum dfs_status status = csi_serve(config, methods, &why);

    dfs_log_flush();
    _exit(status == DFS_OK ? 0 : fail(status, why.text));
}

static int recover(const struct csi_config *config, const struct csi_id *id)
{
    struct grpc_call result = {.code = GRPC_OK};
    struct csi_call call = {.grpc = &result, .config = config};
    struct csi_volume volume = {.id = *id};
    const bool is_recovered = csi_volume_recover(&call, &volume);

    dfs_log_flush();
    dfs_disconnect(config->dfs);
    if (!is_recovered)
        return fail(DFS_IO, result.error);
    (void)printf("recovered %llu files; create a PersistentVolume with capacity: {storage: %llu} and "
                 "csi: {driver: " CSI_DRIVER ", volumeHandle: %s}\n",
                 (unsigned long long)volume.files, (unsigned long long)volume.size_bytes, id->text);
    return 0;
}

/* With `recovered`, it only recovers that volume. */
static int run_controller(struct csi_config *config, const struct csi_id *recovered)
{
    const struct dfs_connect_options options = {.size = sizeof options, .profile = config->profile};
    struct dfs_fault fault;

    if (config->node != NULL || config->mount != NULL)
        return fail(DFS_BAD_USAGE, "--node and --mount are only for a node");
    if (dfs_connect(&options, &config->dfs, &fault) != DFS_OK)
        return fail(fault.status, fault.words);
    return recovered != NULL ? recover(config, recovered) : serve(config, csi_controller_methods);
}

static int run_node(struct csi_config *config)
{
    static char mount[PATH_MAX];

    if (config->node == NULL || config->node[0] == '\0' || config->mount == NULL || config->profile != NULL)
        return fail(DFS_BAD_USAGE, "a node needs --node and --mount, and has no --profile");
    if (!csi_path_resolve(config->mount, strlen(config->mount), mount))
        return fail(DFS_BAD_USAGE, "--mount must be an absolute path, without . or .. or a final /");
    config->mount = mount;
    return serve(config, csi_node_methods);
}

static int run(const struct dfs_options *options, const char *const values[OPTION_COUNT])
{
    const bool recovers = options->arguments_count == 2 && strcmp(options->arguments[0], "recover") == 0;
    const char *role = options->arguments_count == 1 ? options->arguments[0] : "";
    struct csi_id id;
    const size_t root_bytes = strlen(values[ROOT]);
    struct csi_config config = {.socket = values[SOCKET],
                                .root = values[ROOT] + 1,
                                .profile = values[PROFILE],
                                .node = values[NODE],
                                .mount = values[MOUNT],
                                .crash_after = strtoull(values[CRASH_AFTER], NULL, 10)};

    if (!recovers && strcmp(role, "controller") != 0 && strcmp(role, "node") != 0)
        return fail(DFS_BAD_USAGE, "expected controller, node or recover ID");
    if (recovers && !csi_id_parse(options->arguments[1], strlen(options->arguments[1]), &id))
        return fail(DFS_BAD_USAGE, "invalid ID: expected the volumeHandle of a volume that this driver has created");
    if (!recovers && config.socket[0] == '\0') /* an abstract socket would have no permissions */
        return fail(DFS_BAD_USAGE, "missing option --socket FILE");
    if (root_bytes > ROOT_BYTES_MAX || !csi_path_is_plain(values[ROOT], root_bytes) ||
        strpbrk(values[ROOT], "*?[\\") != NULL)
        return fail(DFS_BAD_USAGE, "--root must be a path such as " ROOT_DEFAULT ", of at most 256 bytes");
    dfs_log_open(CSI_PROGRAM, DFS_LOG_INFO, DFS_LOG_TEXT);
    return strcmp(role, "node") == 0 ? run_node(&config) : run_controller(&config, recovers ? &id : NULL);
}

int main(int argc, char **argv)
{
    struct dfs_options options = {.program = CSI_PROGRAM, .list = option_list, .count = OPTION_COUNT};
    const char *values[OPTION_COUNT] = {[SOCKET] = "", [ROOT] = ROOT_DEFAULT, [CRASH_AFTER] = "0"};
    int rc = 0;

    dfs_output_begin();
    dfs_program_hide_memory();
    if (!dfs_options_collect(&options, argc, argv, values)) {
        rc = dfs_status_exit_code(DFS_BAD_USAGE);
    } else if (values[HELP] != nullptr) {
        (void)printf("usage: " CSI_PROGRAM " controller|node --socket FILE [OPTION...]\n"
                     "       " CSI_PROGRAM " recover ID [OPTION...]\n"
                     "The Kubernetes volume driver. The controller manages volumes, and a node binds them into pods.\n"
                     "recover brings a deleted volume back from the trash.\n\n");
        dfs_options_help(option_list, OPTION_COUNT);
    } else if (values[VERSION] != nullptr) {
        (void)printf(CSI_PROGRAM " " DFS_VERSION DFS_COMMIT "\n");
    } else {
        rc = run(&options, values);
    }
    return dfs_output_end(CSI_PROGRAM, rc);
}
