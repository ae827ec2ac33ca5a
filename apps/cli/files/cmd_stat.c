/* dfs stat, versions: facts, for people and as JSON. */
#include "apps/cli/files/entry.h"
#include "apps/cli/files/older_versions.h"
#include "apps/cli/trash/backup_name.h"
#include "core/base/mem.h"
#include "apps/cli/admin/servers.h"
#include "apps/cli/files/xattrs.h"

#include <stdio.h>
#include <string.h>

static const char *ack_name(unsigned ack)
{
    return ack == DFS_ACK_AVAILABLE ? "available" : ack == DFS_ACK_QUORUM ? "quorum" : "all";
}

/* dfs stat --------------------------------------------------------------------------------------------------------- */

enum { STAT_VERSION };
static const struct dfs_option stat_list[] = {
    [STAT_VERSION] = {"version", 0, "ID", "show this version of the file; default: the current version"},
    CLI_OPTIONS,
};

struct stat_of {
    const char *path;
    json_t *json;
    uint32_t blocks_total;
    uint32_t blocks_seen;
};

/* The answer of metadata for the path. The library frees it after the callback, so the target of a link is copied. */
struct known {
    struct cli_job job;
    char target[DFS_TARGET_BYTES + 1];
};

static void take_known(void *ctx, struct dfs_result *result)
{
    struct known *known = ctx;

    if (result->entry.target != NULL)
        (void)snprintf(known->target, sizeof known->target, "%s", result->entry.target);
    cli_job_done(&known->job, result);
    if (result->entry.target != NULL)
        known->job.result.entry.target = known->target;
}

static json_t *numbers_json(const struct dfs_w_number *numbers, uint32_t count)
{
    json_t *list = json_array();

    for (uint32_t i = 0; i < count; i++)
        (void)json_array_append_new(list, cli_json_number(numbers[i].value));
    return list;
}

static void take_properties(void *ctx, const struct dfs_client_result *result)
{
    const struct dfs_m_properties_done *done = result->message;
    json_t *stat = ctx;

    if (result->status != DFS_OK || result->number != DFS_MSG_PROPERTIES_DONE)
        return;
    for (uint32_t i = 0; i < done->properties_count; i++) {
        const struct dfs_w_property *property = &done->properties[i];
        char name[DFS_PROPERTY_NAME_BYTES_MAX + 1];

        (void)snprintf(name, sizeof name, "%.*s", (int)property->name.count, property->name.at);
        (void)json_object_set_new(json_object_get(stat, "properties"), name, cli_json_text(&property->value));
    }
    (void)json_object_set_new(stat, "sealed", json_boolean(done->secrets_count > 0 && done->unsealed_blocks == 0));
    (void)json_object_set_new(stat, "unsealed_blocks", cli_json_number(done->unsealed_blocks));
    (void)json_object_set_new(stat, "coded_blocks", cli_json_number(done->coded_blocks));
    (void)json_object_set_new(stat, "data_secrets", numbers_json(done->secrets, done->secrets_count));
    (void)json_object_set_new(stat, "lost_data_secrets", numbers_json(done->lost_secrets, done->lost_secrets_count));
}

/* Adds the properties and the encryption of the version that `stat` describes. */
static void add_properties(struct cli_session *session, const char *path, json_t *stat)
{
    const struct dfs_m_properties version = {.path = dfs_text_of(path), .version = cli_number_of(stat, "version")};
    struct cli_job job;

    (void)json_object_set_new(stat, "properties", json_object());
    (void)json_object_set_new(stat, "sealed", json_null());
    cli_session_start(session, &job, DFS_CLIENT_PROPERTIES, &version, take_properties, stat);
    cli_session_wait(session, &job);
}

static json_t *block_json(const struct dfs_w_stat_block *block)
{
    json_t *replicas = json_array();

    for (uint32_t i = 0; i < block->replicas_count; i++)
        (void)json_array_append_new(replicas, json_pack("{s:o, s:s}", "node", cli_json_id(&block->replicas[i].node),
                                                        "state", dfs_node_state_name(block->replicas[i].state)));
    return json_pack("{s:o, s:o, s:o, s:o, s:o}", "index", cli_json_number(block->index), "generation",
                     cli_json_number(block->generation), "length", cli_json_number(block->length_bytes), "crc32c",
                     cli_json_number(block->crc32c), "replicas", replicas);
}

static void take_stat(void *ctx, const struct dfs_client_result *result)
{
    struct stat_of *of = ctx;
    const struct dfs_m_stat_done *stat = result->message;
    json_t *blocks;

    if (result->status != DFS_OK || result->number != DFS_MSG_STAT_DONE)
        return;
    if (of->json == NULL)
        of->json = json_pack("{s:s, s:o, s:o, s:o, s:o, s:o, s:[], s:o, s:s}", "path", of->path, "file",
                             cli_json_id(&stat->file), "version", cli_json_number(stat->version), "size",
                             cli_json_number(stat->size_bytes), "created_ms", cli_json_number(stat->created_ms),
                             "block_size", cli_json_number(stat->block_size_bytes), "blocks", "copies_wanted",
                             cli_json_number(stat->copies_wanted), "ack", ack_name(stat->ack));
    blocks = json_object_get(of->json, "blocks");
    of->blocks_total = stat->blocks_total;
    for (uint32_t i = 0; i < stat->blocks_count; i++)
        (void)json_array_append_new(blocks, block_json(&stat->blocks[i]));
    of->blocks_seen = stat->first_block + stat->blocks_count;
}

static void print_attributes(const struct dfs_entry *entry)
{
    char mode[ENTRY_MODE_BYTES];
    char owner[ENTRY_OWNER_BYTES];
    char when[CLI_TIME_BYTES];
    char target[CLI_SHOWN_BYTES];
    char size[2][CLI_SIZE_BYTES];

    if (entry->entry == 0)
        return;
    (void)printf("  mode     %s, owner %s\n  modified %s\n", entry_mode(entry, mode), entry_owner(entry, owner),
                 cli_mtime(entry->modified_ns, when));
    if (entry->links > 1)
        (void)printf("  links    %u\n", entry->links);
    if (entry->has_extents)
        (void)printf("  extents  %s of data, %s in holes\n", cli_size(entry->size_bytes - entry->hole_bytes, size[0]),
                     cli_size(entry->hole_bytes, size[1]));
    if (entry->target != NULL)
        (void)printf("  leads to %s\n", cli_shown(entry->target, target));
}

static void print_properties(json_t *stat)
{
    const char *name;
    json_t *value;

    json_object_foreach(json_object_get(stat, "properties"), name, value)
    {
        char shown[2][CLI_SHOWN_BYTES];

        (void)printf("  noted    %s=%s\n", cli_shown(name, shown[0]), cli_shown(json_string_value(value), shown[1]));
    }
}

static void print_numbers(const char *label, json_t *numbers)
{
    for (size_t i = 0; i < json_array_size(numbers); i++)
        (void)printf("%s%lld", i == 0 ? label : ", ", (long long)json_integer_value(json_array_get(numbers, i)));
}

static void print_sealing(json_t *stat)
{
    json_t *sealed = json_object_get(stat, "sealed");
    json_t *secrets = json_object_get(stat, "data_secrets");

    if (json_is_null(sealed))
        (void)printf("  sealed   unknown: the metadata server did not report whether the file is client-encrypted");
    else if (json_is_true(sealed) || json_array_size(secrets) == 0)
        (void)printf("  sealed   %s", json_is_true(sealed) ? "yes" : "no");
    else
        (void)printf("  sealed   partly (unencrypted blocks: %llu)",
                     (unsigned long long)cli_number_of(stat, "unsealed_blocks"));
    print_numbers(json_array_size(secrets) > 1 ? ", data secrets " : ", data secret ", secrets);
    print_numbers("; lost: ", json_object_get(stat, "lost_data_secrets"));
    (void)printf("\n");
}

static void print_stat(json_t *stat, const struct dfs_entry *entry, json_t *servers)
{
    char size[CLI_SIZE_BYTES];
    char when[CLI_TIME_BYTES];
    char path[CLI_SHOWN_BYTES];
    size_t i;
    json_t *block;

    (void)printf("%s\n  file     %s\n  version  %llu, %s\n  size     %llu bytes (%s)\n  copies   %llu wanted, ack %s\n",
                 cli_shown(cli_text_of(stat, "path"), path), cli_text_of(stat, "file"),
                 (unsigned long long)cli_number_of(stat, "version"), cli_time(cli_number_of(stat, "created_ms"), when),
                 (unsigned long long)cli_number_of(stat, "size"), cli_size(cli_number_of(stat, "size"), size),
                 (unsigned long long)cli_number_of(stat, "copies_wanted"), cli_text_of(stat, "ack"));
    if (cli_number_of(stat, "coded_blocks") > 0)
        (void)printf("  coded    %llu of %zu blocks have six shards instead\n",
                     (unsigned long long)cli_number_of(stat, "coded_blocks"),
                     json_array_size(json_object_get(stat, "blocks")));
    print_sealing(stat);
    print_attributes(entry);
    print_properties(stat);
    xattrs_print(stat);
    json_t *labels = cli_server_labels(servers);

    json_array_foreach(json_object_get(stat, "blocks"), i, block)
    {
        json_t *replica;
        size_t j;

        (void)printf("  block %llu.%llu  %llu bytes  crc32c %08llx ", (unsigned long long)cli_number_of(block, "index"),
                     (unsigned long long)cli_number_of(block, "generation"),
                     (unsigned long long)cli_number_of(block, "length"),
                     (unsigned long long)cli_number_of(block, "crc32c"));
        json_array_foreach(json_object_get(block, "replicas"), j, replica)(void)
            printf(" %s(%s)", cli_server_label(labels, cli_text_of(replica, "node")), cli_text_of(replica, "state"));
        (void)printf("\n");
    }
    json_decref(labels);
}

static enum dfs_status stat_file(struct cli_session *session, const struct cli *cli, const char *what,
                                 const char *typed, uint64_t version, const struct dfs_entry *entry)
{
    struct dfs_m_stat path = {.path = dfs_text_of(typed), .version = version};
    struct stat_of of = {.path = typed};
    json_t *servers;
    enum dfs_status rc;

    do {
        path.first_block = of.blocks_seen;
        rc = cli_session_do(session, what, DFS_CLIENT_STAT, &path, take_stat, &of);
    } while (rc == DFS_OK && of.blocks_seen > path.first_block && of.blocks_seen < of.blocks_total &&
             session->interrupts == 0);
    if (rc == DFS_OK)
        rc = xattrs_add_json(session, what, typed, entry, of.json);
    if (rc != DFS_OK) {
        json_decref(of.json);
        return rc;
    }
    entry_add_attributes(of.json, entry);
    add_properties(session, typed, of.json);
    if (cli->json) {
        cli_print_json(of.json);
        return DFS_OK;
    }
    servers = cli_servers_names(session);
    print_stat(of.json, entry, servers);
    json_decref(servers);
    json_decref(of.json);
    return DFS_OK;
}

/* Only regular files have blocks. */
static enum dfs_status show_entry(struct cli_session *session, const struct cli *cli, const char *what,
                                  const char *path, const struct dfs_entry *entry)
{
    const size_t bytes = strlen(path);
    char shown[CLI_SHOWN_BYTES];
    json_t *object = entry_json(path, entry);
    const enum dfs_status rc = xattrs_add_json(session, what, path, entry, object);

    (void)json_object_set_new(object, "blocks", json_array());
    if (rc == DFS_OK && cli->json) {
        cli_print_json(json_incref(object));
    } else if (rc == DFS_OK) {
        (void)printf("%s%s\n", cli_shown(path, shown),
                     entry->is_folder && (bytes == 0 || path[bytes - 1] != '/') ? "/" : "");
        print_attributes(entry);
        xattrs_print(object);
    }
    json_decref(object);
    return rc;
}

static enum dfs_status stat_one(struct cli_session *session, const struct cli *cli, const char *path, uint64_t version)
{
    struct known known = {.target = ""};
    const struct dfs_entry *entry = &known.job.result.entry;
    char what[DFS_PATH_BYTES_MAX + 16];

    (void)snprintf(what, sizeof what, "STAT %s", path);
    if (version != 0)
        return stat_file(session, cli, what, path, version, entry);
    known.job.id = dfs_start_stat(session->dfs, path, 0, take_known, &known);
    const enum dfs_status rc = cli_session_end(session, &known.job, what);

    if (rc != DFS_OK)
        return rc;
    return entry_kind(entry) != DFS_KIND_FILE ? show_entry(session, cli, what, path, entry)
                                              : stat_file(session, cli, what, path, 0, entry);
}

enum dfs_status cli_stat(int argc, char **argv)
{
    uint64_t version = 0;
    struct cli_session session;
    struct cli cli;
    char path[DFS_PATH_BYTES_MAX + 2];
    char what[DFS_PATH_BYTES_MAX + 16];
    int at;
    enum dfs_status rc;

    cli_options_init(&cli, "stat", stat_list, sizeof stat_list / sizeof stat_list[0]);
    while ((at = cli_options_next(&cli, argc, argv)) >= 0) {
        rc = cli_read_version(&cli, "version", &version);
        if (rc != DFS_OK)
            return rc;
    }
    if (at == DFS_OPTIONS_BAD)
        return DFS_BAD_USAGE;
    rc = cli_check_arguments(&cli, 1, version != 0 ? 1 : INT32_MAX, "argument PATH");
    for (int i = cli.operands_count; rc == DFS_OK && i-- > 0;)
        rc = cli_take_entry(&cli, cli.operands[i], path);
    if (rc != DFS_OK)
        return rc;
    (void)snprintf(what, sizeof what, "STAT %s", path);
    rc = cli_session_open(&session, &cli, true, what);
    if (rc != DFS_OK)
        return rc;
    for (int i = 0; i < cli.operands_count && session.interrupts == 0; i++) {
        (void)cli_take_entry(&cli, cli.operands[i], path);
        const enum dfs_status one = stat_one(&session, &cli, path, version);

        rc = cli_worse(rc, one);
    }
    cli_session_close(&session);
    return rc;
}

/* dfs versions ----------------------------------------------------------------------------------------------------- */

static const struct dfs_option plain_list[] = {CLI_OPTIONS};

static void take_versions(void *ctx, const struct dfs_client_result *result)
{
    json_t *list = ctx;
    const struct dfs_m_versions_page *page = result->message;

    if (result->status != DFS_OK || result->number != DFS_MSG_VERSIONS_PAGE)
        return;
    for (uint32_t i = 0; i < page->versions_count; i++) {
        const struct dfs_w_version *version = &page->versions[i];

        (void)json_array_append_new(
            list, json_pack("{s:o, s:o, s:o, s:o, s:o}", "version", cli_json_number(version->version), "file",
                            cli_json_id(&version->file), "size", cli_json_number(version->size_bytes), "created_ms",
                            cli_json_number(version->created_ms), "removed_ms", cli_json_number(version->removed_ms)));
    }
}

static void print_backups(struct cli_session *session, const char *path)
{
    struct backup_name backup;
    char size[CLI_SIZE_BYTES];
    char times[2][CLI_TIME_BYTES];
    char shown[CLI_SHOWN_BYTES];

    backup_name_read(session, path, &backup);
    for (const struct backup_version *at = backup.versions; at != NULL && at < backup.versions + backup.count; at++)
        (void)printf("%8llu  %10s  %s  removed %s as %s\n", (unsigned long long)at->number,
                     cli_size(at->size_bytes, size), cli_time(at->created_ms, times[0]),
                     cli_time(at->removed_ms, times[1]), cli_shown(backup.path, shown));
    dfs_free(backup.versions);
}

enum dfs_status cli_versions(int argc, char **argv)
{
    const char *path = NULL;
    struct cli_session session;
    struct cli cli;
    char what[DFS_PATH_BYTES_MAX + 16];
    json_t *list;
    json_t *version;
    size_t i;
    enum dfs_status rc;

    cli_options_init(&cli, "versions", plain_list, sizeof plain_list / sizeof plain_list[0]);
    if (cli_options_next(&cli, argc, argv) == DFS_OPTIONS_BAD)
        return DFS_BAD_USAGE;
    rc = cli_check_arguments(&cli, 1, 1, "argument PATH");
    if (rc != DFS_OK)
        return rc;
    rc = cli_take_path(&cli, cli.operands[0], &path);
    if (rc != DFS_OK)
        return rc;
    (void)snprintf(what, sizeof what, "VERSIONS %s", path);
    rc = cli_session_open(&session, &cli, true, what);
    if (rc != DFS_OK)
        return rc;
    list = json_array();
    rc = cli_session_do(&session, what, DFS_CLIENT_VERSIONS, &(struct dfs_m_versions){.path = dfs_text_of(path)},
                        take_versions, list);
    if (rc == DFS_OK)
        rc = older_versions_add(&session, path, list);
    if (rc == DFS_OK && cli.json)
        cli_print_json(json_incref(list));
    else if (rc == DFS_OK)
        json_array_foreach(list, i, version)
        {
            char size[CLI_SIZE_BYTES];
            char made[CLI_TIME_BYTES];
            char removed[CLI_TIME_BYTES];
            const uint64_t removed_ms = cli_number_of(version, "removed_ms");

            (void)printf("%8llu  %10s  %s  %s%s\n", (unsigned long long)cli_number_of(version, "version"),
                         cli_size(cli_number_of(version, "size"), size),
                         cli_time(cli_number_of(version, "created_ms"), made),
                         removed_ms != 0 ? "replaced or removed " : "current",
                         removed_ms != 0 ? cli_time(removed_ms, removed) : "");
        }
    if (rc == DFS_OK && !cli.json)
        print_backups(&session, path);
    json_decref(list);
    cli_session_close(&session);
    return rc;
}
