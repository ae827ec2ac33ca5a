/*
 * Random work with files on two hosts, compared byte by byte with a model in memory, while servers and the network have short troubles.
 *
 * Every operation must succeed in spite of the troubles. DFS_FILES_SEEDS=5000 in the environment tries more seeds than a build does, and 77..77 only that one. A
 * failure prints the seed and the operations that led to it.
 *
 * With libdfs, both hosts write the same files at once, and each open file is a snapshot. With mounts, names change
 * too, but a file that one host writes is not kept open on the other, and appends are flushed at once: when edits appear
 * there depends on timers. dfs-sim checks that.
 */
#include "tests/support/files_test.h"

#include "core/base/mem.h"

#include <stdio.h>

#define SEEDS 40
#define OPERATIONS 200

#define FILE_BYTES ((size_t)60000)
#define MERGED_BYTES (10 * FILE_BYTES) /* what both hosts have appended at once */
#define FOLDERS 3                      /* the root and two others */
#define NAMES 4
#define OPEN_MAX 8 /* of each host */
#define NOTES 400  /* operations that a failure tells */

/* The model ------------------------------------------------------------------------------------------------------------ */

struct content {
    size_t size;
    uint8_t bytes[MERGED_BYTES];
};

/* What metadata has at a name. */
struct stored {
    bool is_there;
    uint64_t version; /* of the model */
    uint64_t entry;   /* the same; also of a file that is not committed yet */
    struct content content;
};

/* What programs of a host see of a file that some of them have open. */
struct node {
    uint64_t number; /* 0: free */
    unsigned folder;
    unsigned name;
    uint64_t version; /* that it was, or has become */
    uint64_t entry;
    bool is_dirty;
    bool is_removed;
    uint64_t change;   /* grows with each */
    uint64_t saved;    /* the last that was stored */
    bool only_appends; /* since it was stored, when it had so many bytes: */
    size_t stored_bytes;
    bool is_merged; /* its own bytes stand behind those of the other host, so no name leads here */
    unsigned opens;
    unsigned writers;
    struct content content;
};

struct open {
    bool is_used;
    struct host_file file;
    struct node *node;
    uint64_t change; /* of the node: the last that was made here */
    bool writes;
    bool appends;
    bool was_flushed; /* so the timer commits what extends the file */
};

struct model_host {
    struct node nodes[OPEN_MAX];
    struct open opens[OPEN_MAX];
};

static struct stored store[FOLDERS][NAMES];
static struct model_host model[RIG_HOSTS];
static unsigned folder_names[FOLDERS]; /* 0: the root */
static uint64_t version_last;
static uint64_t entry_last;

/* Draws and notes -------------------------------------------------------------------------------------------------------- */

static uint64_t seed;
static uint64_t drawn;
static bool is_passed;
static char notes[NOTES][160];
static unsigned notes_count;

static uint64_t draw(uint64_t below)
{
    return sim_below(sim_prf(seed, 1, ++drawn), below);
}

static bool chance(unsigned percent)
{
    return draw(100) < percent;
}

__attribute__((format(printf, 1, 2))) static void note(const char *format, ...)
{
    char *line = notes[notes_count++ % NOTES];
    const int at = snprintf(line, sizeof notes[0], "%5u %9.4f  ", notes_count,
                            (double)sim_world_now(r.world) / (double)DFS_SECONDS);
    va_list arguments;

    va_start(arguments, format);
    (void)vsnprintf(line + at, sizeof notes[0] - (size_t)at, format, arguments);
    va_end(arguments);
}

static void notes_print(void)
{
    print_error("repeat it with DFS_FILES_SEEDS=%llu..%llu; the last operations:\n", (unsigned long long)seed,
                (unsigned long long)seed);
    for (unsigned i = notes_count < NOTES ? 0 : notes_count - NOTES; i < notes_count; i++)
        print_error("%s\n", notes[i % NOTES]);
}

static unsigned number_of(const struct rig_host *host)
{
    return (unsigned)(host - r.hosts);
}

static const char *path_of(unsigned folder, unsigned name)
{
    static char paths[4][16];
    static unsigned next;
    char *path = paths[next++ % 4];

    if (folder == 0)
        (void)snprintf(path, sizeof paths[0], "f%u", name);
    else
        (void)snprintf(path, sizeof paths[0], "d%u/f%u", folder_names[folder], name);
    return path;
}

/* Content ------------------------------------------------------------------------------------------------------------------ */

static void content_cut(struct content *content, size_t size)
{
    if (size > content->size)
        memset(content->bytes + content->size, 0, size - content->size);
    content->size = size;
}

static void content_write(struct content *content, size_t offset, const uint8_t *bytes, size_t count)
{
    if (offset + count > content->size)
        content_cut(content, offset + count);
    memcpy(content->bytes + offset, bytes, count);
}

static void content_copy(struct content *to, const struct content *from)
{
    to->size = from->size;
    memcpy(to->bytes, from->bytes, from->size);
}

static void assert_content(const uint8_t *bytes, size_t count, const struct content *content, size_t offset)
{
    for (size_t i = 0; i < count; i++)
        if (bytes[i] != content->bytes[offset + i])
            fail_msg("byte %zu is %02x instead of %02x", offset + i, bytes[i], content->bytes[offset + i]);
}

/* Nodes ---------------------------------------------------------------------------------------------------------------------- */

/* The node that a host writes at this name, and that was not replaced by another host since; or NULL. */
static struct node *written_at(const struct rig_host *host, unsigned folder, unsigned name)
{
    struct model_host *own = &model[number_of(host)];

    for (unsigned i = 0; i < OPEN_MAX; i++) {
        struct node *node = &own->nodes[i];

        if (node->number != 0 && node->is_dirty && !node->is_removed && !node->is_merged && node->folder == folder &&
            node->name == name && node->version == (store[folder][name].is_there ? store[folder][name].version : 0))
            return node;
    }
    return NULL;
}

/* Whether the host sees something of its own at this name, perhaps. */
static bool has_written(const struct rig_host *host, unsigned folder, unsigned name)
{
    for (unsigned i = 0; i < OPEN_MAX; i++) {
        const struct node *node = &model[number_of(host)].nodes[i];

        if (node->number != 0 && node->is_dirty && !node->is_removed && node->folder == folder && node->name == name)
            return true;
    }
    return false;
}

static bool exists(const struct rig_host *host, unsigned folder, unsigned name)
{
    return store[folder][name].is_there || written_at(host, folder, name) != NULL;
}

static struct node *node_of(const struct rig_host *host, uint64_t number)
{
    struct model_host *own = &model[number_of(host)];

    for (unsigned i = 0; i < OPEN_MAX; i++)
        if (own->nodes[i].number == number)
            return &own->nodes[i];
    return NULL;
}

/* The host says that this node is at the name now. Checks that it may be, and returns it. */
static struct node *node_opened(const struct rig_host *host, uint64_t number, unsigned folder, unsigned name)
{
    const struct stored *stored = &store[folder][name];
    const struct node *written = written_at(host, folder, name);
    struct node *node = node_of(host, number);

    assert_int_not_equal(number, 0);
    if (written != NULL && written != node)
        fail_msg("%s was opened, and is not what a program of this host writes", path_of(folder, name));
    if (node == NULL) {
        node = node_of(host, 0);
        assert_non_null(node);
        *node = (struct node){.number = number, .version = stored->is_there ? stored->version : 0};
        if (stored->is_there)
            content_copy(&node->content, &stored->content);
    } else if (!node->is_dirty && node->version != stored->version) {
        fail_msg("%s was opened, and is an old version", path_of(folder, name));
    }
    assert_false(node->is_removed);
    node->entry = stored->entry;
    node->folder = folder;
    node->name = name;
    return node;
}

/* Before bytes are written. `open` NULL: by no handle. */
static void node_written(struct node *node, struct open *open, bool appends)
{
    node->change++;
    if (open != NULL)
        open->change = node->change;
    if (!node->is_dirty)
        node->stored_bytes = node->content.size;
    node->only_appends = appends && (!node->is_dirty || node->only_appends);
    node->is_dirty = true;
}

static void node_stored(struct node *node)
{
    struct stored *stored = &store[node->folder][node->name];

    if (!node->is_dirty || node->is_removed)
        return;
    node->saved = node->change;
    if (node->only_appends && stored->is_there && node->version != stored->version) {
        static struct content merged;

        content_copy(&merged, &stored->content);
        content_write(&merged, merged.size, node->content.bytes + node->stored_bytes,
                      node->content.size - node->stored_bytes);
        const bool is_new = node->content.size > node->stored_bytes;

        content_copy(&node->content, &merged);
        node->is_merged = true;
        /* It was only created, and the other host was faster. libdfs still commits its mode, in a new version. */
        if (!is_new && r.config.is_mount) {
            node->version = stored->version;
            node->is_dirty = false;
            return;
        }
    }
    stored->is_there = true;
    stored->version = ++version_last;
    content_copy(&stored->content, &node->content);
    node->version = stored->version;
    node->is_dirty = false;
}

/* Whether the model knows how it ends when this host changes the name. */
static bool may_change_name(const struct rig_host *host, unsigned folder, unsigned name)
{
    if (!r.config.is_mount)
        return false;
    for (unsigned i = 0; i < RIG_HOSTS; i++) {
        for (unsigned k = 0; k < OPEN_MAX; k++) {
            const struct node *node = &model[i].nodes[k];

            if (node->number == 0 || node->writers == 0 || node->is_removed || node->folder != folder ||
                node->name != name)
                continue;
            if (i != number_of(host) || node->is_merged || node->version != store[folder][name].version)
                return false;
        }
    }
    return true;
}

/* Whether the model knows what both hosts see if this one opens the file. */
static bool may_open(const struct rig_host *host, unsigned folder, unsigned name, bool writes)
{
    for (unsigned i = 0; i < OPEN_MAX && r.config.is_mount; i++) {
        const struct node *node = &model[1 - number_of(host)].nodes[i];

        if (node->number != 0 && node->entry == store[folder][name].entry && (writes || node->writers > 0))
            return false;
    }
    return true;
}

/* All nodes of the host at this name go elsewhere, or lose their name. */
static void nodes_move(const struct rig_host *host, unsigned folder, unsigned name, unsigned to_folder,
                       unsigned to_name, bool is_removed)
{
    for (unsigned i = 0; i < OPEN_MAX; i++) {
        struct node *node = &model[number_of(host)].nodes[i];

        if (node->number == 0 || node->is_removed || node->folder != folder || node->name != name)
            continue;
        node->folder = to_folder;
        node->name = to_name;
        node->is_removed = is_removed;
    }
}

/* Operations --------------------------------------------------------------------------------------------------------------------- */

static void check_read(const struct open *open, size_t offset, size_t count)
{
    static uint8_t bytes[MERGED_BYTES];
    const struct content *content = &open->node->content;
    const size_t left = offset < content->size ? content->size - offset : 0;
    size_t got;

    assert_ok(host_read(&open->file, offset, bytes, count, &got));
    assert_int_equal(got, count < left ? count : left);
    assert_content(bytes, got, content, offset);
}

static struct open *open_free(const struct rig_host *host)
{
    for (unsigned i = 0; i < OPEN_MAX; i++)
        if (!model[number_of(host)].opens[i].is_used)
            return &model[number_of(host)].opens[i];
    return NULL;
}

static struct open *open_any(const struct rig_host *host)
{
    struct open *open = &model[number_of(host)].opens[draw(OPEN_MAX)];

    return open->is_used ? open : NULL;
}

static void do_open(struct rig_host *host)
{
    const unsigned folder = (unsigned)draw(FOLDERS);
    const unsigned name = (unsigned)draw(NAMES);
    const bool writes = chance(60);
    const unsigned how = (writes ? RIG_WRITES : 0u) | (writes && chance(60) ? RIG_CREATES : 0u) |
                         (writes && chance(25) ? RIG_TRUNCATES : 0u) | (writes && chance(15) ? RIG_APPENDS : 0u);
    const bool is_there = exists(host, folder, name);
    struct open *open = open_free(host);
    enum dfs_status status;

    if (open == NULL || !may_open(host, folder, name, writes))
        return;
    note("host %u opens %s, %s%s%s%s", number_of(host) + 1, path_of(folder, name), writes ? "writes" : "reads",
         how & RIG_CREATES ? ", creates" : "", how & RIG_TRUNCATES ? ", truncates" : "",
         how & RIG_APPENDS ? ", appends" : "");
    status = host_open(host, path_of(folder, name), how, &open->file);
    if (!is_there && (how & RIG_CREATES) == 0) {
        assert_status(status, DFS_NOT_FOUND);
        return;
    }
    assert_ok(status);
    if (!is_there)
        store[folder][name].entry = ++entry_last;
    open->is_used = true;
    open->writes = writes;
    open->appends = (how & RIG_APPENDS) != 0;
    open->node = node_opened(host, open->file.node, folder, name);
    open->node->opens++;
    open->node->writers += writes;
    open->change = 0;
    open->was_flushed = false;
    if (!is_there) { /* as if nothing was appended yet: what another host stores meanwhile stays */
        open->change = ++open->node->change;
        open->node->is_dirty = true;
        open->node->only_appends = true;
        open->node->stored_bytes = 0;
    } else if ((how & RIG_TRUNCATES) != 0) {
        node_written(open->node, open, false);
        open->node->content.size = 0;
    }
    if (chance(30))
        check_read(open, 0, MERGED_BYTES);
}

static void closed(struct open *open)
{
    struct node *node = open->node;

    node->writers -= open->writes;
    if (--node->opens == 0)
        node->number = 0;
    open->is_used = false;
}

static void do_close(struct rig_host *host)
{
    struct open *open = open_any(host);

    if (open == NULL)
        return;
    note("host %u closes %s%s", number_of(host) + 1, path_of(open->node->folder, open->node->name),
         open->node->is_removed ? ", which was removed" : "");
    assert_ok(host_close(&open->file));
    if (open->change > open->node->saved)
        node_stored(open->node);
    closed(open);
}

static void do_flush(struct rig_host *host)
{
    struct open *open = open_any(host);
    const bool is_sync = chance(50);

    if (open == NULL)
        return;
    note("host %u syncs %s", number_of(host) + 1, path_of(open->node->folder, open->node->name));
    assert_ok(is_sync ? host_sync(&open->file) : host_flush(&open->file));
    open->was_flushed = true;
    if (is_sync || open->change > open->node->saved)
        node_stored(open->node);
}

static size_t draw_offset(void)
{
    const size_t offset = (size_t)draw(FILE_BYTES);

    return chance(40) ? offset / 1000 * 1000 : offset;
}

static void do_write(struct rig_host *host)
{
    static uint8_t bytes[FILE_BYTES];
    struct open *open = open_any(host);
    size_t offset = chance(30) && open != NULL ? open->node->content.size : draw_offset();
    size_t count;

    if (open == NULL || !open->writes)
        return;
    if (open->appends)
        offset = open->node->content.size;
    count = 1 + (size_t)draw(chance(30) ? FILE_BYTES / 2 : 3000);
    if (offset + count > FILE_BYTES)
        count = offset < FILE_BYTES ? FILE_BYTES - offset : 0;
    if (count == 0)
        return;
    bytes_make(bytes, count, (uint32_t)drawn);
    note("host %u writes %zu bytes at %zu of %s", number_of(host) + 1, count, offset,
         path_of(open->node->folder, open->node->name));
    assert_ok(host_write(&open->file, open->appends ? 0 : offset, bytes, count));
    const bool is_timed = open->appends || (open->was_flushed && offset + count > open->node->content.size);

    node_written(open->node, open, open->appends);
    content_write(&open->node->content, offset, bytes, count);
    if (is_timed && r.config.is_mount) {
        assert_ok(host_flush(&open->file));
        node_stored(open->node);
    }
}

static void do_read(struct rig_host *host)
{
    const struct open *open = open_any(host);
    const size_t offset = draw_offset();
    const size_t count = 1 + (size_t)draw(chance(30) ? FILE_BYTES : 3000);

    if (open == NULL)
        return;
    note("host %u reads %zu bytes at %zu of %s", number_of(host) + 1, count, offset,
         path_of(open->node->folder, open->node->name));
    check_read(open, offset, count);
}

static void do_cut(struct rig_host *host)
{
    struct open *open = open_any(host);
    const size_t size = draw_offset();

    if (open == NULL || !open->writes)
        return;
    note("host %u cuts %s to %zu bytes", number_of(host) + 1, path_of(open->node->folder, open->node->name), size);
    assert_ok(host_cut(&open->file, size));
    node_written(open->node, open, false);
    content_cut(&open->node->content, size);
}

static void do_cut_path(struct rig_host *host)
{
    const unsigned folder = (unsigned)draw(FOLDERS);
    const unsigned name = (unsigned)draw(NAMES);
    const size_t size = draw_offset();
    struct dfs_files_attributes found;
    struct node *node;

    if (!exists(host, folder, name) || !may_open(host, folder, name, true))
        return;
    note("host %u cuts the path %s to %zu bytes", number_of(host) + 1, path_of(folder, name), size);
    assert_ok(host_look(host, path_of(folder, name), &found));
    node = node_of(host, found.node);
    assert_ok(host_cut_path(host, path_of(folder, name), size));
    if (node != NULL) {
        node = node_opened(host, found.node, folder, name);
        node_written(node, NULL, false);
        content_cut(&node->content, size);
        node_stored(node);
    } else {
        content_cut(&store[folder][name].content, size);
        store[folder][name].version = ++version_last;
    }
}

static void do_look(struct rig_host *host)
{
    const unsigned folder = (unsigned)draw(FOLDERS);
    const unsigned name = (unsigned)draw(NAMES);
    struct dfs_files_attributes found;
    const struct node *node;

    note("host %u looks at %s", number_of(host) + 1, path_of(folder, name));
    if (!exists(host, folder, name)) {
        assert_status(host_look(host, path_of(folder, name), &found), DFS_NOT_FOUND);
        return;
    }
    assert_ok(host_look(host, path_of(folder, name), &found));
    node = node_of(host, found.node);
    assert_int_equal(found.size_bytes, node != NULL ? node->content.size : store[folder][name].content.size);
}

static void do_list(struct rig_host *host)
{
    const unsigned folder = (unsigned)draw(FOLDERS);
    char wanted[256] = "";
    char found[256];
    char path[16] = "";

    if (!r.config.is_mount)
        return;
    if (folder > 0)
        (void)snprintf(path, sizeof path, "d%u", folder_names[folder]);
    for (unsigned i = 0; folder == 0 && i < 10; i++)
        if (i == folder_names[1] || i == folder_names[2])
            (void)snprintf(wanted + strlen(wanted), sizeof wanted - strlen(wanted), "d%u ", i);
    for (unsigned i = 0; i < NAMES; i++)
        if (exists(host, folder, i))
            (void)snprintf(wanted + strlen(wanted), sizeof wanted - strlen(wanted), "f%u ", i);
    note("host %u lists \"%s\"", number_of(host) + 1, path);
    assert_ok(host_list(host, path, found, sizeof found));
    assert_string_equal(found, wanted);
}

static void remove_name(struct rig_host *host, unsigned folder, unsigned name)
{
    const bool is_there = exists(host, folder, name);

    if (!may_change_name(host, folder, name))
        return;
    note("host %u removes %s", number_of(host) + 1, path_of(folder, name));
    assert_status(host_remove(host, path_of(folder, name)), is_there ? DFS_OK : DFS_NOT_FOUND);
    if (!is_there)
        return;
    store[folder][name].is_there = false;
    store[folder][name].version = 0;
    store[folder][name].entry = 0;
    nodes_move(host, folder, name, folder, name, true);
}

static void do_remove(struct rig_host *host)
{
    const unsigned folder = (unsigned)draw(FOLDERS);

    remove_name(host, folder, (unsigned)draw(NAMES));
}

static void rename_name(struct rig_host *host, unsigned folder, unsigned name)
{
    const unsigned to_folder = (unsigned)draw(FOLDERS);
    const unsigned to_name = (unsigned)draw(NAMES);
    struct stored *from = &store[folder][name];
    struct node *written = written_at(host, folder, name);

    if ((folder == to_folder && name == to_name) || !may_change_name(host, folder, name) ||
        !may_change_name(host, to_folder, to_name))
        return;
    note("host %u renames %s to %s", number_of(host) + 1, path_of(folder, name), path_of(to_folder, to_name));
    if (!exists(host, folder, name)) {
        assert_status(host_rename(host, path_of(folder, name), path_of(to_folder, to_name)), DFS_NOT_FOUND);
        return;
    }
    assert_ok(host_rename(host, path_of(folder, name), path_of(to_folder, to_name)));
    /* Nobody may see the target incomplete. */
    if (written != NULL && (from->is_there || exists(host, to_folder, to_name)))
        node_stored(written);
    nodes_move(host, to_folder, to_name, to_folder, to_name, true);
    nodes_move(host, folder, name, to_folder, to_name, false);
    store[to_folder][to_name].is_there = from->is_there;
    store[to_folder][to_name].entry = from->entry;
    store[to_folder][to_name].version = from->version;
    content_copy(&store[to_folder][to_name].content, &from->content);
    from->is_there = false;
    from->version = 0;
    from->entry = 0;
}

static void do_rename(struct rig_host *host)
{
    const unsigned folder = (unsigned)draw(FOLDERS);

    rename_name(host, folder, (unsigned)draw(NAMES));
}

static void do_rename_folder(struct rig_host *host)
{
    const unsigned folder = 1 + (unsigned)draw(FOLDERS - 1);
    const unsigned to = 1 + (unsigned)draw(9);
    char path[16];
    char to_path[16];

    for (unsigned i = 0; i < NAMES; i++)
        if (!may_change_name(host, folder, i))
            return;
    if (to == folder_names[1] || to == folder_names[2])
        return;
    (void)snprintf(path, sizeof path, "d%u", folder_names[folder]);
    (void)snprintf(to_path, sizeof to_path, "d%u", to);
    note("host %u renames the folder %s to %s", number_of(host) + 1, path, to_path);
    assert_ok(host_rename(host, path, to_path));
    folder_names[folder] = to;
}

/* The process of a host is killed: what it did not close is lost. */
static void do_kill(struct rig_host *host)
{
    struct model_host *own = &model[number_of(host)];

    if (!chance(20))
        return;
    note("host %u is killed", number_of(host) + 1);
    host_crash(host);
    host_restart(host);
    for (unsigned i = 0; i < OPEN_MAX; i++) {
        own->opens[i].is_used = false;
        own->nodes[i].number = 0;
    }
}

static void do_trouble(struct rig_host *host)
{
    const dfs_duration_ns length = (1 + draw(3000)) * DFS_MILLISECONDS;

    switch (draw(4)) {
    case 0:
        note("metadata is away for %llu ms", (unsigned long long)(length / DFS_MILLISECONDS));
        files_rig_server_blinks(&r.cluster->meta, length);
        return;
    case 1:
        note("a data server is away for %llu ms", (unsigned long long)(length / DFS_MILLISECONDS));
        files_rig_server_blinks(&r.cluster->data[draw(RIG_DATA)], length);
        return;
    case 2:
        note("host %u is cut off for %llu ms", number_of(host) + 1, (unsigned long long)(length / DFS_MILLISECONDS));
        host_is_cut_off(host, length);
        return;
    default:
        note("time passes");
        files_rig_pass(&r, length);
        return;
    }
}

/* Many at once ------------------------------------------------------------------------------------------------------------------- */

#define BURST_MAX 12

/* A command of a burst, and the file as it is when the command has begun. */
struct begun {
    struct host_ask *ask;
    bool is_read;
    size_t offset;
    size_t count;
    struct content after;
};

static struct begun burst[BURST_MAX];
static struct content at_start; /* with earlier writes, whose commit may be on its way */

/* Whether a read may have this answer: each byte is what it was at one time since the read began. */
static void check_begun(const struct begun *begun, unsigned left)
{
    const struct host_ask *ask = begun->ask;
    bool is_right = false;

    for (unsigned i = 0; i < left && !is_right; i++) {
        const size_t size = begun[i].after.size;
        const size_t there = begun->offset < size ? size - begun->offset : 0;

        is_right = ask->bytes_count == (there < begun->count ? there : begun->count);
    }
    if (!is_right)
        fail_msg("a read at %zu gave %zu bytes", begun->offset, ask->bytes_count);
    for (size_t at = 0; at < ask->bytes_count; at++) {
        is_right = false;
        for (unsigned i = 0; i < left && !is_right; i++)
            is_right =
                begun->offset + at < begun[i].after.size && begun[i].after.bytes[begun->offset + at] == ask->bytes[at];
        if (!is_right)
            fail_msg("byte %zu is %02x, which it never was", begun->offset + at, ask->bytes[at]);
    }
}

static bool is_equal(const struct content *content, const uint8_t *bytes, size_t count)
{
    return content->size == count && memcmp(content->bytes, bytes, count) == 0;
}

/* The other host reads the file meanwhile. It gets the version before, or the whole file as it was at one time since. */
static void check_other(const struct open *open, const struct stored *before, unsigned count)
{
    static uint8_t bytes[MERGED_BYTES];
    struct rig_host *other = open->file.host == ann ? bob : ann;
    struct host_file file;
    size_t got;
    enum dfs_status status;

    if (open->node->is_removed || has_written(other, open->node->folder, open->node->name))
        return;
    note("host %u reads it meanwhile", number_of(other) + 1);
    status = host_open(other, path_of(open->node->folder, open->node->name), RIG_READS, &file);
    if (status == DFS_NOT_FOUND && !before->is_there)
        return;
    assert_ok(status);
    assert_ok(host_read(&file, 0, bytes, sizeof bytes, &got));
    assert_ok(host_close(&file));
    if ((before->is_there && is_equal(&before->content, bytes, got)) || is_equal(&at_start, bytes, got))
        return;
    for (unsigned i = 0; i < count; i++)
        if (is_equal(&burst[i].after, bytes, got))
            return;
    fail_msg("%zu bytes that were never the whole file", got);
}

static void begin_one(struct open *open, struct begun *begun)
{
    static uint8_t bytes[FILE_BYTES];
    struct rig_host *host = open->file.host;
    struct content *content = &open->node->content;
    const struct dfs_files_handle handle = {.handle = open->file.handle};

    begun->is_read = false;
    begun->offset = draw_offset();
    begun->count = 1 + (size_t)draw(chance(30) ? FILE_BYTES : 3000);
    if (chance(35)) {
        if (open->appends)
            begun->offset = content->size;
        if (begun->offset + begun->count > FILE_BYTES)
            begun->count = begun->offset < FILE_BYTES ? FILE_BYTES - begun->offset : 0;
        bytes_make(bytes, begun->count, (uint32_t)drawn);
        note("  writes %zu bytes at %zu", begun->count, begun->offset);
        begun->ask =
            host_begin_write(host, open->file.handle, open->appends ? RIG_AT_END : begun->offset, bytes, begun->count);
        if (begun->count > 0) {
            node_written(open->node, open, open->appends);
            content_write(content, begun->offset, bytes, begun->count);
        }
    } else if (chance(50)) {
        const struct dfs_files_read read = {
            .handle = open->file.handle, .offset = begun->offset, .bytes = begun->count};

        note("  reads %zu bytes at %zu", begun->count, begun->offset);
        begun->is_read = true;
        begun->ask = host_begin(host, DFS_FILES_READ, &read, sizeof read);
    } else if (chance(70)) {
        note("  syncs");
        begun->ask = host_begin(host, chance(50) ? DFS_FILES_FLUSH : DFS_FILES_SYNC, &handle, sizeof handle);
    } else {
        const struct dfs_files_set set = {.node = open->file.node,
                                          .handle = open->file.handle,
                                          .sets = DFS_FILES_SETS_SIZE,
                                          .size_bytes = begun->offset};

        note("  cuts to %zu bytes", begun->offset);
        begun->ask = host_begin(host, DFS_FILES_SET_ATTRIBUTES, &set, sizeof set);
        if (r.config.is_mount) /* the kernel holds the inode's lock meanwhile */
            host_wait(begun->ask);
        node_written(open->node, open, false);
        content_cut(content, begun->offset);
    }
    content_copy(&begun->after, content);
}

/* Commands on one open file that do not wait for each other. */
static void do_burst(struct rig_host *host)
{
    static struct stored before;
    struct open *open = open_any(host);
    const unsigned count = 2 + (unsigned)draw(BURST_MAX - 1);

    if (open == NULL || !open->writes ||
        (!open->node->is_removed && open->node->version != store[open->node->folder][open->node->name].version))
        return;
    note("host %u does at once with %s:", number_of(host) + 1, path_of(open->node->folder, open->node->name));
    before.is_there = store[open->node->folder][open->node->name].is_there;
    content_copy(&before.content, &store[open->node->folder][open->node->name].content);
    content_copy(&at_start, &open->node->content);
    for (unsigned i = 0; i < count; i++) {
        begin_one(open, &burst[i]);
        files_rig_steps(&r, draw(chance(50) ? 3 : 60));
        if (chance(3))
            do_trouble(host);
        if (chance(10))
            check_other(open, &before, i + 1);
        if (chance(2) && !open->node->is_removed)
            rename_name(host, open->node->folder, open->node->name);
        if (chance(1) && !open->node->is_removed)
            remove_name(host, open->node->folder, open->node->name);
    }
    for (unsigned i = 0; i < count; i++) {
        host_wait(burst[i].ask);
        if (burst[i].ask->status != DFS_OK)
            fail_msg("command %u of the burst: %s, %s", i + 1, dfs_status_name(burst[i].ask->status),
                     burst[i].ask->words);
        if (burst[i].is_read)
            check_begun(&burst[i], count - i);
        host_drop(burst[i].ask);
    }
    check_other(open, &before, count);
    note("host %u has done it, and syncs", number_of(host) + 1);
    assert_ok(host_sync(&open->file));
    open->was_flushed = true;
    node_stored(open->node);
}

static const struct {
    unsigned weight;
    void (*act)(struct rig_host *host);
} operations[] = {
    {20, do_open},  {12, do_close}, {4, do_flush},         {16, do_write}, {12, do_read},
    {8, do_burst},  {4, do_cut},    {2, do_cut_path},      {6, do_look},   {3, do_list},
    {3, do_remove}, {5, do_rename}, {1, do_rename_folder}, {1, do_kill},   {3, do_trouble},
};

static void operate(void)
{
    uint64_t at = draw(100);
    size_t i = 0;

    while (at >= operations[i].weight)
        at -= operations[i++].weight;
    operations[i].act(&r.hosts[draw(RIG_HOSTS)]);
}

/* Runs ------------------------------------------------------------------------------------------------------------------------------ */

static void configure(void)
{
    static const dfs_duration_ns keeps[] = {0, 10 * DFS_MILLISECONDS, DFS_SECONDS, 60 * DFS_SECONDS};
    struct dfs_files_bounds *bounds = &r.config.bounds;

    r.config.keep_ns = keeps[draw(4)];
    bounds->memory_file = chance(30) ? 0 : (uint32_t)draw(FILE_BYTES);
    bounds->stream = chance(50) ? 1 + (uint32_t)draw(FILE_BYTES) : UINT32_MAX;
    bounds->read_whole = 1 + (uint32_t)draw(FILE_BYTES);
    bounds->read_ahead = (uint32_t)draw(FILE_BYTES);
    bounds->fill = 1 + (uint32_t)draw(FILE_BYTES);
    bounds->whole = chance(30) ? UINT32_MAX : (uint32_t)draw(FILE_BYTES);
    bounds->folder_page = 1 + (uint32_t)draw(5);
    r.config.memory_bytes = 200000 + draw(4000000);
    r.config.ack = chance(20) ? DFS_ACK_QUORUM : DFS_ACK_ALL;
    r.options.settings.block_min_bytes = 500 + (int64_t)draw(5000);
    r.options.settings.block_max_bytes = r.options.settings.block_min_bytes + (int64_t)draw(20000);
    r.options.settings.frame_bytes = 1000 + (int64_t)draw(10000);
}

static void assert_all_is_stored(void)
{
    static uint8_t bytes[MERGED_BYTES];

    for (unsigned i = 0; i < RIG_HOSTS; i++) {
        struct rig_host *host = &r.hosts[i];

        for (unsigned k = 0; k < FOLDERS * NAMES; k++) {
            const struct stored *stored = &store[k / NAMES][k % NAMES];
            struct host_file file;
            size_t got;

            note("host %u reads %s at the end", i + 1, path_of(k / NAMES, k % NAMES));
            assert_status(host_open(host, path_of(k / NAMES, k % NAMES), RIG_READS, &file),
                          stored->is_there ? DFS_OK : DFS_NOT_FOUND);
            if (!stored->is_there)
                continue;
            assert_ok(host_read(&file, 0, bytes, sizeof bytes, &got));
            assert_int_equal(got, stored->content.size);
            assert_content(bytes, got, &stored->content, 0);
            assert_ok(host_close(&file));
        }
        assert_int_equal(dfs_files_unstored_bytes(sim_host_machine(host->host)), 0);
    }
    files_rig_pass(&r, DFS_SECONDS);
    for (unsigned i = 0; i < RIG_HOSTS; i++)
        assert_int_equal(sim_disk_usage(r.hosts[i].disk).files, 0);
}

static void run(bool is_mount)
{
    drawn = 0;
    notes_count = 0;
    version_last = 0;
    memset(model, 0, sizeof model);
    for (unsigned i = 0; i < FOLDERS * NAMES; i++)
        store[i / NAMES][i % NAMES] = (struct stored){.version = 0};
    files_rig_init(&r, seed);
    r.config.is_mount = is_mount;
    configure();
    files_rig_start(&r);
    for (unsigned i = 1; i < FOLDERS; i++) {
        char path[16];

        folder_names[i] = i;
        (void)snprintf(path, sizeof path, "d%u", i);
        assert_ok(host_make_folder(ann, path));
    }
    for (unsigned i = 0; i < OPERATIONS; i++)
        operate();
    for (unsigned i = 0; i < RIG_HOSTS * OPEN_MAX; i++) {
        struct open *open = &model[i / OPEN_MAX].opens[i % OPEN_MAX];

        if (!open->is_used)
            continue;
        note("host %u closes %s at the end", i / OPEN_MAX + 1, path_of(open->node->folder, open->node->name));
        assert_ok(host_close(&open->file));
        if (open->change > open->node->saved)
            node_stored(open->node);
        closed(open);
    }
    assert_all_is_stored();
    files_rig_close(&r);
}

static void run_seeds(bool is_mount)
{
    uint64_t last;

    is_passed = false;
    for (seeds_read(SEEDS, &seed, &last); seed <= last; seed++)
        run(is_mount);
    is_passed = true;
}

static void two_mounts_see_what_the_model_says(void **state)
{
    (void)state;
    run_seeds(true);
}

static void two_programs_with_libdfs_see_what_the_model_says(void **state)
{
    (void)state;
    run_seeds(false);
}

static int tell(void **state)
{
    (void)state;
    if (!is_passed)
        notes_print();
    return 0;
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(two_mounts_see_what_the_model_says, tell),
        cmocka_unit_test_teardown(two_programs_with_libdfs_see_what_the_model_says, tell),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
