/* The questions of the lifecycle: lists and reads versions, and has the model judge the replies. */
#include "sim/operator/lifecycle_internal.h"

#include "core/base/minmax.h"
#include "sim/operator/quotas.h"
#include "sim/replicas/copies.h"

#include <string.h>

#define REPAIR_WAITS 6 /* each twice as long as the last: a minute in all */

static void judge(struct sim_lifecycle *life, uint32_t name, bool is_right, const struct dfs_why *why)
{
    if (!is_right)
        sim_console_mismatch(life->owner, "%s: %s", life->paths[name], why->text);
}

static enum dfs_status status_of(const struct sim_inode_version *version)
{
    return version->inode != 0 ? DFS_OK : DFS_NOT_FOUND;
}

static void list_versions(struct sim_lifecycle *life, uint32_t name)
{
    const struct dfs_m_versions request = {.path = dfs_text_of(life->paths[name])};
    struct dfs_why why;

    if (life_has_failed(life))
        return;
    const enum dfs_status status = sim_console_call(life->owner, DFS_CLIENT_VERSIONS, &request, sizeof request);
    const struct dfs_m_versions_page *page = life->owner->reply;

    if (status == DFS_NOT_FOUND)
        judge(life, name, sim_inodes_judge_versions(&life->model, name, NULL, 0, &why), &why);
    else if (sim_console_status(life->owner, "VERSIONS", status, DFS_OK))
        judge(life, name, sim_inodes_judge_versions(&life->model, name, page->versions, page->versions_count, &why),
              &why);
}

void life_survey(struct sim_lifecycle *life)
{
    struct dfs_why why;

    for (uint32_t name = 0; name < SIM_INODES_NAMES; name++)
        list_versions(life, name);
    if (!life_has_failed(life) && !sim_inodes_judge_trash(&life->model, &why))
        sim_console_mismatch(life->owner, "%s", why.text);
    life->model.displaced.inode = 0;
    for (uint32_t name = 0; life->has_acls && name < SIM_INODES_NAMES; name++)
        life_read_xattrs(life, name);
}

/* One version ------------------------------------------------------------------------------------------------------ */

static bool is_sealed(const struct dfs_m_get_plan *plan, uint32_t index)
{
    static const struct dfs_w_seal none;

    return index < plan->seals_count && memcmp(&plan->seals[index], &none, sizeof none) != 0;
}

/* The checker `copies` verifies that each block has as many replicas as its upload was planned with. Repair adds more
 * if too few data servers were available for the plan. */
void life_on_plan(struct sim_run *run, void *state, const struct sim_seen *seen, unsigned when)
{
    struct sim_lifecycle *life = state;
    const bool is_wanted = life->reading != NULL && seen->message->to == life->owner->node.host;
    const struct dfs_m_get_plan *plan = is_wanted ? sim_seen_body(run, seen) : NULL;
    struct dfs_w_span span = {.to = plan != NULL ? plan->first_offset : 0};
    struct dfs_why why;

    (void)when;
    if (plan != NULL)
        life->item = (struct dfs_w_item){
            .entry = plan->item.entry, .attributes = plan->item.attributes, .size_bytes = plan->item.size_bytes};
    for (uint32_t i = 0; plan != NULL && i < plan->plan_count; i++) {
        const struct dfs_w_block *block = &plan->plan[i].grant.block;
        const struct dfs_block_id id = {block->file, block->index, block->generation};
        const uint64_t replicas = dfs_max(sim_copies_wanted(run, &id), plan->plan[i].grant.replicas_count);
        const struct sim_protection found = {(uint8_t)replicas, is_sealed(plan, i)};

        span.from = plan->is_sliced ? plan->slices[i].offset : span.to;
        span.to = span.from + (plan->is_sliced ? plan->slices[i].length : plan->plan[i].length_bytes);
        if (!sim_inodes_judge_block(life->reading, span, found, &why))
            life->weakness = why;
    }
}

/* A compaction makes the client start again, so it may write a byte twice. It must leave out none. */
static enum dfs_status download(struct sim_console *console, struct dfs_client_get get, const struct sim_bytes *content)
{
    bool was_written[LIFE_FILE_BYTES_MAX] = {false};

    get.sink = console->commands + 1;
    get.last = DFS_SIZE_UNKNOWN;
    console->file = (struct sim_console_file){.expected = content != NULL ? content->at : NULL,
                                              .was_written = was_written,
                                              .size_bytes = content != NULL ? content->size : 0};
    const enum dfs_status status = sim_console_call(console, DFS_CLIENT_GET, &get, sizeof get);

    console->file.is_wrong |= status == DFS_OK && memchr(was_written, false, console->file.size_bytes) != NULL;
    console->file.was_written = NULL;
    return status;
}

/* As the owner, and again for as long as repair may still add missing replicas. */
static enum dfs_status download_protected(struct sim_lifecycle *life, struct dfs_client_get get,
                                          const struct sim_bytes *content)
{
    for (uint32_t waits = 0;; waits++) {
        life->weakness.text[0] = '\0';
        life->reading = content;
        const enum dfs_status status = download(life->owner, get, content);

        life->reading = NULL;
        if (life->weakness.text[0] == '\0')
            return status;
        if (waits == REPAIR_WAITS) {
            sim_console_mismatch(life->owner, "%s: %s", get.path, life->weakness.text);
            return status;
        }
        sim_console_sleep(life->owner, DFS_SECONDS << waits);
    }
}

/* `number` 0: the current version. */
static void read_content(struct sim_lifecycle *life, uint32_t name, uint64_t number, struct sim_inode_version *version)
{
    struct sim_console *owner = life->owner;
    struct dfs_why why;

    if (life_has_failed(life))
        return;
    const enum dfs_status status =
        download_protected(life, (struct dfs_client_get){.path = life->paths[name], .version = number},
                           version->inode != 0 ? version->content : NULL);
    const struct dfs_m_get_plan *plan = owner->reply;

    if (!sim_console_status(owner, "GET", status, status_of(version)) || status != DFS_OK)
        return;
    if (owner->file.is_wrong)
        sim_console_mismatch(owner, "%s: version %llu has the wrong bytes", life->paths[name],
                             (unsigned long long)plan->version);
    judge(life, name, sim_inodes_judge_item(&life->model, version, &life->item, &why), &why);
}

static void read_property(struct sim_lifecycle *life, uint32_t name, uint64_t number,
                          const struct sim_inode_version *version)
{
    const struct dfs_m_properties_done *done = SIM_REQUEST(life->owner, status_of(version), PROPERTIES, properties,
                                                           .path = dfs_text_of(life->paths[name]), .version = number);
    char value[16];

    (void)snprintf(value, sizeof value, "%u", version->property);
    if (done != NULL && (done->properties_count != (version->property != 0) ||
                         (done->properties_count > 0 && !sim_text_is(done->properties[0].value, value))))
        sim_console_mismatch(life->owner, "%s: %s version has %u properties; expected %s%s", life->paths[name],
                             number == 0 ? "the current" : "a trashed", done->properties_count,
                             version->property != 0 ? "step=" : "none", version->property != 0 ? value : "");
}

/* The guest tries the path or the file's ID. It gets what lies in its scope, and nothing that was never disclosed. */
static bool read_as_guest(struct sim_lifecycle *life, uint32_t name, uint64_t number,
                          const struct sim_inode_version *version, bool is_by_id)
{
    const bool is_readable = (life->model.access[name] & SIM_ACCESS_READ) != 0;
    struct dfs_client_get get = {.path = life->paths[name], .version = number};

    if (version->inode == 0 || life_has_failed(life))
        return false;
    if (is_by_id)
        get = (struct dfs_client_get){.path = get.path, .file = version->file};
    const enum dfs_status status = download(&life->guest, get, version->content);
    const bool may_read = is_readable || (is_by_id && sim_bytes_set_has(&life->model.disclosed, version->content));

    if (status == DFS_OK ? !may_read : is_readable || status != DFS_DENIED)
        sim_console_mismatch(life->owner, "%s: the guest's GET of %s version by %s returned %s", life->paths[name],
                             number == 0 ? "the current" : "a trashed", is_by_id ? "ID" : "path",
                             dfs_status_name(status));
    SIM_EQUAL(life->owner, life->guest.file.is_wrong, false);
    return status == DFS_OK;
}

static void read_version(struct sim_lifecycle *life, uint32_t name, uint64_t number, struct sim_inode_version *version)
{
    read_content(life, name, number, version);
    read_property(life, name, number, version);
    (void)read_as_guest(life, name, number, version, life_draw(life, 2) == 0);
}

bool life_guest_reads(struct sim_lifecycle *life, uint32_t trashed)
{
    const struct sim_trashed *at = &life->model.trash[trashed];

    life_subject(life, "the guest reads version %llu in the trash of %s", (unsigned long long)at->number,
                 life->paths[at->name]);
    return read_as_guest(life, at->name, at->number, &at->version, true);
}

void life_read_trashed(struct sim_lifecycle *life, uint32_t trashed)
{
    struct sim_trashed *at = &life->model.trash[trashed];

    life_subject(life, "reading version %llu in the trash of %s", (unsigned long long)at->number,
                 life->paths[at->name]);
    read_version(life, at->name, at->number, &at->version);
}

void life_read(struct sim_lifecycle *life, uint32_t name)
{
    life_subject(life, "reading %s", life->paths[name]);
    read_version(life, name, 0, &life->model.names[name]);
}

void life_read_any(struct sim_lifecycle *life)
{
    if (life->model.trash_count > 0 && life_draw(life, 3) == 0)
        life_read_trashed(life, life_draw(life, life->model.trash_count));
    else
        life_read(life, life_draw_name(life, SIM_ACCESS_NONE, true));
}

void life_read_all(struct sim_lifecycle *life)
{
    life_survey(life);
    for (uint32_t name = 0; name < SIM_INODES_NAMES; name++)
        life_read(life, name);
    for (uint32_t i = 0; i < life->model.trash_count; i++)
        life_read_trashed(life, i);
}

/* Other requests with a path --------------------------------------------------------------------------------------- */

static void look(struct sim_lifecycle *life, uint32_t name)
{
    struct sim_inode_version *version = &life->model.names[name];
    const struct dfs_m_looked *looked =
        SIM_REQUEST(life->owner, status_of(version), LOOK, look, .path = dfs_text_of(life->paths[name]));
    const uint32_t names =
        (uint32_t)__builtin_popcount(sim_inodes_names(&life->model, version->inode, SIM_ACCESS_NONE));
    struct dfs_why why;

    if (looked == NULL)
        return;
    judge(life, name, sim_inodes_judge_item(&life->model, version, &looked->item, &why), &why);
    SIM_EQUAL(life->owner, looked->state.other_names + 1u, names);
}

static void count_usage(struct sim_lifecycle *life)
{
    const struct dfs_w_quota expected = sim_inodes_usage(&life->model);
    const struct dfs_w_quota usage = sim_quota_get(life->owner, life_zone(SIM_ACCESS_BOTH));

    SIM_EQUAL(life->owner, usage.files, expected.files);
    SIM_EQUAL(life->owner, usage.bytes, expected.bytes);
}

static void list_files(struct sim_lifecycle *life, uint32_t name)
{
    const struct dfs_m_list_page *page =
        SIM_REQUEST(life->owner, DFS_OK, LIST, list, .prefix = dfs_text_of(life->paths[name]),
                    .recursive = life_draw(life, 2) == 0, .limit = 1);

    if (page != NULL && !page->more)
        SIM_EQUAL(life->owner, page->entries_count, life->model.names[name].inode != 0);
}

static void check_file(struct sim_lifecycle *life, struct dfs_text path)
{
    const struct dfs_m_fsck_page *page = SIM_REQUEST(life->owner, DFS_OK, FSCK, fsck, .prefix = path);

    if (page != NULL && !page->more)
        SIM_EQUAL(life->owner, page->files, 1);
}

void life_ask(struct sim_lifecycle *life, uint32_t name)
{
    struct sim_inode_version *version = &life->model.names[name];
    const struct dfs_text path = dfs_text_of(life->paths[name]);

    switch (life_draw(life, 10)) {
    case 0:
        read_content(life, name, 0, version);
        return;
    case 1:
        read_property(life, name, 0, version);
        return;
    case 2:
        count_usage(life);
        return;
    case 3:
        list_files(life, name);
        return;
    case 4:
        (void)SIM_REQUEST(life->owner, status_of(version), STAT, stat, .path = path);
        return;
    case 5:
        (void)SIM_REQUEST(life->owner, status_of(version), EXPLAIN, explain, .path = path);
        return;
    case 6:
        (void)SIM_REQUEST(life->owner, status_of(version), XATTRS, xattrs, .path = path);
        return;
    case 7:
        if (version->inode != 0)
            check_file(life, path);
        return;
    default:
        look(life, name);
    }
}
