/* dfs stat: the attributes of a file or directory, and where a file's blocks are. */
#include "apps/cli/admin/servers.h"
#include "apps/cli/files/entry.h"
#include "apps/cli/files/xattrs.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

struct stat_options {
    uint64_t version;
};

static const struct cli_option options[] = {
    CLI_VERSION(stat_options, version, "version", 0, "ID",
                "show this version of the file; default: the current version"),
};

/* What the metadata server says of a path. */
struct facts {
    const char *path;
    struct cli_job job; /* its result has the entry, which is zero for --version */
    char target[DFS_TARGET_BYTES + 1];
    struct dfs_m_xattrs_done *xattrs;

    /* Only regular files have these. */
    struct dfs_m_stat_done **pages; /* each has some of the blocks */
    size_t pages_count;
    size_t blocks_count;
    struct dfs_m_properties_done *properties; /* nullptr: the server did not tell */
};

/* Reading ---------------------------------------------------------------------------------------------------------- */

/* The library frees the target of a link after this callback, so it is copied. */
static void take_entry(void *ctx, struct dfs_result *result)
{
    struct facts *facts = ctx;

    cli_job_done(&facts->job, result);
    if (result->entry.target == nullptr)
        return;
    (void)snprintf(facts->target, sizeof facts->target, "%s", result->entry.target);
    facts->job.result.entry.target = facts->target;
}

static enum dfs_status read_blocks(struct cli_session *session, const char *what, uint64_t version, struct facts *facts)
{
    struct dfs_m_stat request = {.path = dfs_text_of(facts->path), .version = version};

    for (bool more = true; more;) {
        struct dfs_m_stat_done *page = nullptr;
        const enum dfs_status status = cli_call_stat(session, what, &request, &page);

        if (status != DFS_OK)
            return status;
        const uint32_t next = page->first_block + page->blocks_count;

        facts->pages = dfs_grow_array(facts->pages, facts->pages_count, sizeof(struct dfs_m_stat_done *));
        facts->pages[facts->pages_count++] = page;
        facts->blocks_count += page->blocks_count;
        more = next > request.first_block && next < page->blocks_total && session->interrupts == 0;
        request.first_block = next;
    }
    return DFS_OK;
}

static enum dfs_status read_facts(struct cli_session *session, const char *what, uint64_t version, struct facts *facts)
{
    const struct dfs_entry *entry = &facts->job.result.entry;
    enum dfs_status status = DFS_OK;

    if (version == 0) {
        facts->job.id = dfs_start_stat(session->dfs, facts->path, 0, take_entry, facts);
        status = cli_session_end(session, &facts->job, what);
    }
    const bool is_file = version != 0 || entry_kind(entry) == DFS_KIND_FILE;

    if (status == DFS_OK && is_file)
        status = read_blocks(session, what, version, facts);
    if (status == DFS_OK)
        status = xattrs_read(session, what, facts->path, entry, &facts->xattrs);
    if (status != DFS_OK || !is_file)
        return status;
    const struct dfs_m_properties request = {.path = dfs_text_of(facts->path), .version = facts->pages[0]->version};

    session->quiet = true;
    (void)cli_call_properties(session, what, &request, &facts->properties);
    session->quiet = false;
    return DFS_OK;
}

static void close_facts(struct facts *facts)
{
    for (size_t i = 0; i < facts->pages_count; i++)
        dfs_free(facts->pages[i]);
    dfs_free(facts->pages);
    dfs_free(facts->xattrs);
    dfs_free(facts->properties);
}

static const char *ack_name(unsigned ack)
{
    if (ack == DFS_ACK_AVAILABLE)
        return "available";
    return ack == DFS_ACK_QUORUM ? "quorum" : "all";
}

/* JSON ------------------------------------------------------------------------------------------------------------- */

static json_t *numbers_json(const struct dfs_w_number *numbers, uint32_t count)
{
    json_t *list = json_array();

    for (uint32_t i = 0; i < count; i++)
        (void)json_array_append_new(list, cli_json_number(numbers[i].value));
    return list;
}

static void add_properties(json_t *object, const struct dfs_m_properties_done *done)
{
    json_t *values = json_object();

    (void)json_object_set_new(object, "properties", values);
    if (done == nullptr) {
        (void)json_object_set_new(object, "sealed", json_null());
        return;
    }
    for (uint32_t i = 0; i < done->properties_count; i++)
        (void)json_object_set_new(values, done->properties[i].name.at, cli_json_text(&done->properties[i].value));
    (void)json_object_set_new(object, "sealed", json_boolean(done->secrets_count > 0 && done->unsealed_blocks == 0));
    (void)json_object_set_new(object, "unsealed_blocks", cli_json_number(done->unsealed_blocks));
    (void)json_object_set_new(object, "coded_blocks", cli_json_number(done->coded_blocks));
    (void)json_object_set_new(object, "data_secrets", numbers_json(done->secrets, done->secrets_count));
    (void)json_object_set_new(object, "lost_data_secrets", numbers_json(done->lost_secrets, done->lost_secrets_count));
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

static json_t *file_json(const struct facts *facts)
{
    const struct dfs_m_stat_done *stat = facts->pages[0];
    json_t *blocks = json_array();

    for (size_t page = 0; page < facts->pages_count; page++)
        for (uint32_t i = 0; i < facts->pages[page]->blocks_count; i++)
            (void)json_array_append_new(blocks, block_json(&facts->pages[page]->blocks[i]));
    json_t *object = json_pack("{s:s, s:o, s:o, s:o, s:o, s:o, s:o, s:o, s:s}", "path", facts->path, "file",
                               cli_json_id(&stat->file), "version", cli_json_number(stat->version), "size",
                               cli_json_number(stat->size_bytes), "created_ms", cli_json_number(stat->created_ms),
                               "block_size", cli_json_number(stat->block_size_bytes), "blocks", blocks, "copies_wanted",
                               cli_json_number(stat->copies_wanted), "ack", ack_name(stat->ack));

    xattrs_add_json(object, facts->xattrs);
    entry_add_attributes(object, &facts->job.result.entry);
    add_properties(object, facts->properties);
    return object;
}

static json_t *facts_json(const struct facts *facts)
{
    if (facts->pages_count > 0)
        return file_json(facts);
    json_t *object = entry_json(facts->path, &facts->job.result.entry);

    xattrs_add_json(object, facts->xattrs);
    (void)json_object_set_new(object, "blocks", json_array());
    return object;
}

/* Text ------------------------------------------------------------------------------------------------------------- */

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
    if (entry->target != nullptr)
        (void)printf("  leads to %s\n", cli_shown(entry->target, target));
}

static void print_numbers(const char *label, const struct dfs_w_number *numbers, uint32_t count)
{
    for (uint32_t i = 0; i < count; i++, label = ", ")
        (void)printf("%s%" PRIu32, label, numbers[i].value);
}

static void print_sealing(const struct dfs_m_properties_done *done)
{
    if (done == nullptr) {
        (void)printf("  sealed   unknown: the metadata server did not report whether the file is client-encrypted\n");
        return;
    }
    if (done->secrets_count == 0)
        (void)printf("  sealed   no");
    else if (done->unsealed_blocks == 0)
        (void)printf("  sealed   yes");
    else
        (void)printf("  sealed   partly (unencrypted blocks: %" PRIu32 ")", done->unsealed_blocks);
    print_numbers(done->secrets_count > 1 ? ", data secrets " : ", data secret ", done->secrets, done->secrets_count);
    print_numbers("; lost: ", done->lost_secrets, done->lost_secrets_count);
    (void)printf("\n");
}

static void print_blocks(struct cli_session *session, const struct facts *facts)
{
    CLI_SCOPED(cli_servers) servers = cli_servers_fetch_quietly(session);

    for (size_t page = 0; page < facts->pages_count; page++) {
        for (uint32_t i = 0; i < facts->pages[page]->blocks_count; i++) {
            const struct dfs_w_stat_block *block = &facts->pages[page]->blocks[i];

            (void)printf("  block %" PRIu32 ".%" PRIu32 "  %" PRIu32 " bytes  crc32c %08" PRIx32 " ", block->index,
                         block->generation, block->length_bytes, block->crc32c);
            for (uint32_t j = 0; j < block->replicas_count; j++)
                (void)printf(" %s(%s)", cli_label_of(&servers, &block->replicas[j].node).text,
                             dfs_node_state_name(block->replicas[j].state));
            (void)printf("\n");
        }
    }
}

static void print_file(struct cli_session *session, const struct facts *facts)
{
    const struct dfs_m_stat_done *stat = facts->pages[0];
    const struct dfs_m_properties_done *done = facts->properties;
    char id[DFS_ID_TEXT_BYTES];
    char size[CLI_SIZE_BYTES];
    char when[CLI_TIME_BYTES];
    char shown[2][CLI_SHOWN_BYTES];

    dfs_id_print(&stat->file, id);
    (void)printf("%s\n  file     %s\n", cli_shown(facts->path, shown[0]), id);
    (void)printf("  version  %" PRIu64 ", %s\n", stat->version, cli_time(stat->created_ms, when));
    (void)printf("  size     %" PRIu64 " bytes (%s)\n", stat->size_bytes, cli_size(stat->size_bytes, size));
    (void)printf("  copies   %d wanted, ack %s\n", stat->copies_wanted, ack_name(stat->ack));
    if (done != nullptr && done->coded_blocks > 0)
        (void)printf("  coded    %" PRIu32 " of %zu blocks have six shards instead\n", done->coded_blocks,
                     facts->blocks_count);
    print_sealing(done);
    print_attributes(&facts->job.result.entry);
    for (uint32_t i = 0; done != nullptr && i < done->properties_count; i++)
        (void)printf("  noted    %s=%s\n", cli_shown(done->properties[i].name.at, shown[0]),
                     cli_shown(done->properties[i].value.at, shown[1]));
    xattrs_print(facts->xattrs);
    print_blocks(session, facts);
}

static void print_entry(const struct facts *facts)
{
    const struct dfs_entry *entry = &facts->job.result.entry;
    const size_t bytes = strlen(facts->path);
    const bool lacks_slash = entry->is_folder && (bytes == 0 || facts->path[bytes - 1] != '/');
    char shown[CLI_SHOWN_BYTES];

    (void)printf("%s%s\n", cli_shown(facts->path, shown), lacks_slash ? "/" : "");
    print_attributes(entry);
    xattrs_print(facts->xattrs);
}

/* The command ------------------------------------------------------------------------------------------------------ */

static enum dfs_status show_one(struct cli *cli, const char *path, uint64_t version)
{
    struct facts facts = {.path = path};
    char what[DFS_PATH_BYTES_MAX + 16];

    (void)snprintf(what, sizeof what, "STAT %s", path);
    enum dfs_status status = cli_connect(cli, what);

    if (status == DFS_OK)
        status = read_facts(&cli->session, what, version, &facts);
    if (status == DFS_OK && cli->json)
        cli_print_json(facts_json(&facts));
    else if (status == DFS_OK && facts.pages_count > 0)
        print_file(&cli->session, &facts);
    else if (status == DFS_OK)
        print_entry(&facts);
    close_facts(&facts);
    return status;
}

static enum dfs_status show_all(struct cli *cli, const struct stat_options *given)
{
    char path[DFS_PATH_BYTES_MAX + 2];
    enum dfs_status status = DFS_OK;

    if (given->version != 0 && cli->operands_count > 1)
        return cli_refuse_surplus(cli, cli->operands[1]);
    for (int i = cli->operands_count; status == DFS_OK && i-- > 0;)
        status = cli_take_entry(cli, cli->operands[i], path);
    if (status != DFS_OK)
        return status;
    for (int i = 0; i < cli->operands_count; i++) {
        (void)cli_take_entry(cli, cli->operands[i], path);
        status = cli_worse(status, show_one(cli, path, given->version));
        if (cli->session.dfs == nullptr || cli->session.interrupts > 0)
            break;
    }
    return status;
}

CLI_COMMAND_WITH(stat, show_all, stat_options, options, .required = {"argument PATH"}, .optional = CLI_ANY);
