#include "apps/cli/files/entry.h"

#include "apps/common/os/mode.h"
#include "net_real/os.h"

#include <grp.h>
#include <pwd.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

static const struct {
    const char *name;
    char letter;
} kinds[] = {
    [DFS_KIND_ANY] = {"", '-'},      [DFS_KIND_FILE] = {"file", '-'}, [DFS_KIND_FOLDER] = {"folder", 'd'},
    [DFS_KIND_LINK] = {"link", 'l'}, [DFS_KIND_FIFO] = {"fifo", 'p'}, [DFS_KIND_SOCKET] = {"socket", 's'},
};
static_assert(sizeof kinds / sizeof kinds[0] == DFS_KIND_LAST + 1, "every kind needs a name and a letter");

enum dfs_kind entry_kind(const struct dfs_entry *entry)
{
    return (enum dfs_kind)(entry->special != 0 ? entry->special : entry->kind);
}

const char *entry_kind_name(const struct dfs_entry *entry)
{
    return kinds[entry_kind(entry)].name;
}

struct dfs_attributes entry_new(uint32_t mode)
{
    return (struct dfs_attributes){
        .size = sizeof(struct dfs_attributes),
        .sets = DFS_SETS_MODE | DFS_SETS_UID | DFS_SETS_GID,
        .mode = mode & ~dfs_os_umask(),
        .uid = getuid(),
        .gid = getgid(),
    };
}

const char *entry_mode(const struct dfs_entry *entry, char ret_text[ENTRY_MODE_BYTES])
{
    char bits[DFS_MODE_BYTES];

    if (entry->entry == 0)
        return "-";
    (void)snprintf(ret_text, ENTRY_MODE_BYTES, "%c%s", kinds[entry_kind(entry)].letter,
                   dfs_mode_print(entry->mode, bits));
    return ret_text;
}

/* The names of the last ones are remembered: a listing mostly has the same owner again and again. */
static const char *user_name(uint32_t uid, char ret_name[33])
{
    static uint32_t known = DFS_NOBODY;
    static char name[33];

    if (uid != known) {
        const struct passwd *user = getpwuid(uid);

        known = uid;
        if (user != NULL)
            (void)snprintf(name, sizeof name, "%s", user->pw_name);
        else
            (void)snprintf(name, sizeof name, "%u", uid);
    }
    return strcpy(ret_name, name);
}

static const char *group_name(uint32_t gid, char ret_name[33])
{
    static uint32_t known = DFS_NOBODY;
    static char name[33];

    if (gid != known) {
        const struct group *group = getgrgid(gid);

        known = gid;
        if (group != NULL)
            (void)snprintf(name, sizeof name, "%s", group->gr_name);
        else
            (void)snprintf(name, sizeof name, "%u", gid);
    }
    return strcpy(ret_name, name);
}

const char *entry_owner(const struct dfs_entry *entry, char ret_text[ENTRY_OWNER_BYTES])
{
    char user[33];
    char group[33];

    if (entry->entry == 0 || (entry->uid == DFS_NOBODY && entry->gid == DFS_NOBODY))
        return "-";
    (void)snprintf(ret_text, ENTRY_OWNER_BYTES, "%s:%s", entry->uid != DFS_NOBODY ? user_name(entry->uid, user) : "-",
                   entry->gid != DFS_NOBODY ? group_name(entry->gid, group) : "-");
    return ret_text;
}

json_t *entry_json(const char *path, const struct dfs_entry *entry)
{
    json_t *object = json_pack("{s:s, s:o, s:o, s:o, s:o}", "path", path, "size", cli_json_number(entry->size_bytes),
                               "version", cli_json_number(entry->version), "modified_ms",
                               cli_json_number(entry->modified_ms), "blocks", cli_json_number(entry->blocks));

    entry_add_attributes(object, entry);
    return object;
}

static json_t *owner_json(uint32_t number)
{
    return number == DFS_NOBODY ? json_null() : cli_json_number(number);
}

void entry_add_attributes(json_t *object, const struct dfs_entry *entry)
{
    char mode[8];

    if (entry->entry == 0)
        return;
    (void)snprintf(mode, sizeof mode, "%04o", entry->mode);
    (void)json_object_set_new(object, "kind", json_string(entry_kind_name(entry)));
    (void)json_object_set_new(object, "mode", json_string(mode));
    (void)json_object_set_new(object, "uid", owner_json(entry->uid));
    (void)json_object_set_new(object, "gid", owner_json(entry->gid));
    (void)json_object_set_new(object, "modified_ns", cli_json_number(entry->modified_ns));
    (void)json_object_set_new(object, "changed_ns", cli_json_number(entry->changed_ns));
    (void)json_object_set_new(object, "entry", cli_json_number(entry->entry));
    if (entry->links > 0 && !entry->is_folder)
        (void)json_object_set_new(object, "links", cli_json_number(entry->links));
    if (entry->links > 0 && entry_kind(entry) == DFS_KIND_FILE) {
        (void)json_object_set_new(object, "hole_bytes", cli_json_number(entry->hole_bytes));
        (void)json_object_set_new(object, "extents", json_boolean(entry->has_extents));
    }
    if (entry->target != NULL)
        (void)json_object_set_new(object, "target", json_string(entry->target));
}
