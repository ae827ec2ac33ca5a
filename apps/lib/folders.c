/* Folders, links, attributes and room. */
#include "apps/lib/lib.h"

#include "core/base/mem.h"

#include <stdio.h>
#include <string.h>

/* Reading a folder --------------------------------------------------------------------------------------------------- */

uint64_t dfs_start_read_folder(struct dfs *dfs, const char *path, const char *after, dfs_done *done, void *done_ctx)
{
    struct lib_call *call = lib_call_new(dfs, DFS_CLIENT_READ_FOLDER, path, after, done, done_ctx);
    char *folder = call->texts[0];
    size_t bytes = strlen(folder);
    const char *name = call->texts[1];

    while (bytes > 0 && folder[bytes - 1] == '/')
        folder[--bytes] = '\0';
    if (bytes > 0 && name[0] != '\0' && strncmp(name, folder, bytes) == 0 && name[bytes] == '/')
        name += bytes + 1;
    else if (bytes > 0 && name[0] != '\0')
        lib_call_refuse(call, DFS_BAD_USAGE,
                        "cannot continue the listing: the path in `after` is not inside the listed directory");
    call->argument.read_folder =
        (struct dfs_m_read_folder){.path = dfs_text_of(folder), .after = dfs_text_of(name), .limit = DFS_LIST_PAGE_MAX};
    return lib_call_start(call);
}

enum dfs_status dfs_read_folder(struct dfs *dfs, const char *path, const char *after, struct dfs_page **ret_page,
                                struct dfs_fault *ret_fault)
{
    struct lib_wait wait;

    if (lib_wait_begin(&wait, dfs))
        (void)dfs_start_read_folder(dfs, path, after, lib_wake, &wait);
    return lib_wait_end(&wait, NULL, ret_page, NULL, ret_fault);
}

/* Making ------------------------------------------------------------------------------------------------------------- */

static struct lib_call *make_new(struct dfs *dfs, const char *path, const char *target,
                                 const struct dfs_attributes *attributes, dfs_done *done, void *done_ctx)
{
    struct lib_call *call = lib_call_new(dfs, DFS_CLIENT_MAKE, path, target, done, done_ctx);
    struct dfs_m_make make = {.path = dfs_text_of(call->texts[0]), .target = dfs_text_of(call->texts[1])};
    uint32_t sets;

    if (!lib_take_attributes(attributes, LIB_MODE_FOLDER, &sets, &make.attributes))
        lib_call_refuse(
            call, DFS_BAD_USAGE,
            "dfs_attributes: `size` must be the size of the struct, and `mode` may contain only permission bits");
    call->argument.make = make;
    return call;
}

/* With `parents` it is fine that the folder is there. Metadata has only said that something is. */
static bool take_what_is_there(struct lib_call *call, const struct dfs_client_result **result)
{
    static const struct dfs_client_result exists = {.status = DFS_EXISTS,
                                                    .words = "a file with this name already exists"};

    if (call->code == DFS_CLIENT_MAKE && (*result)->status == DFS_EXISTS) {
        call->code = DFS_CLIENT_LOOK;
        call->argument.look = (struct dfs_m_look){.path = dfs_text_of(call->texts[0]), .kind = DFS_KIND_FOLDER};
        return true;
    }
    if (call->code == DFS_CLIENT_LOOK && (*result)->status == DFS_NOT_FOUND)
        *result = &exists;
    return false;
}

uint64_t dfs_start_make_folder(struct dfs *dfs, const char *path, bool parents, const struct dfs_attributes *attributes,
                               dfs_done *done, void *done_ctx)
{
    struct lib_call *call = make_new(dfs, path, NULL, attributes, done, done_ctx);

    call->argument.make.kind = DFS_KIND_FOLDER;
    call->argument.make.in_folder = !parents;
    if (parents)
        call->next = take_what_is_there;
    return lib_call_start(call);
}

uint64_t dfs_start_make_link(struct dfs *dfs, const char *path, const char *target,
                             const struct dfs_attributes *attributes, dfs_done *done, void *done_ctx)
{
    struct lib_call *call = make_new(dfs, path, target, attributes, done, done_ctx);

    call->argument.make.kind = DFS_KIND_LINK;
    if (strlen(target) > DFS_TARGET_BYTES)
        lib_call_refuse(call, DFS_TOO_LARGE, "link target too long: the limit is 1024 bytes");
    return lib_call_start(call);
}

uint64_t dfs_start_make_hard_link(struct dfs *dfs, const char *path, const char *new_path, dfs_done *done,
                                  void *done_ctx)
{
    struct lib_call *call = lib_call_new(dfs, DFS_CLIENT_LINK, path, new_path, done, done_ctx);

    call->omits_head = false; /* it names the existing file, and a caller names the link */
    call->argument.link =
        (struct dfs_m_link){.path = dfs_text_of(call->texts[0]), .to_path = dfs_text_of(call->texts[1])};
    return lib_call_start(call);
}

uint64_t dfs_start_make_special(struct dfs *dfs, const char *path, enum dfs_kind kind,
                                const struct dfs_attributes *attributes, dfs_done *done, void *done_ctx)
{
    struct lib_call *call = lib_call_new(dfs, DFS_CLIENT_MAKE_SPECIAL, path, NULL, done, done_ctx);
    struct dfs_m_make_special make = {.path = dfs_text_of(call->texts[0]), .kind = (uint8_t)kind};
    uint32_t sets;

    if (!lib_take_attributes(attributes, LIB_MODE_FILE, &sets, &make.attributes))
        lib_call_refuse(call, DFS_BAD_USAGE, "dfs_make_special: invalid `attributes`; check their `size` and `mode`");
    if (kind != DFS_KIND_FIFO && kind != DFS_KIND_SOCKET)
        lib_call_refuse(call, DFS_BAD_USAGE, "dfs_make_special: `kind` must be DFS_KIND_FIFO or DFS_KIND_SOCKET");
    call->argument.make_special = make;
    return lib_call_start(call);
}

enum dfs_status dfs_make_folder(struct dfs *dfs, const char *path, bool parents,
                                const struct dfs_attributes *attributes, struct dfs_entry *ret_entry,
                                struct dfs_fault *ret_fault)
{
    struct lib_wait wait;

    if (lib_wait_begin(&wait, dfs))
        (void)dfs_start_make_folder(dfs, path, parents, attributes, lib_wake, &wait);
    return lib_wait_end(&wait, ret_entry, NULL, NULL, ret_fault);
}

enum dfs_status dfs_make_link(struct dfs *dfs, const char *path, const char *target,
                              const struct dfs_attributes *attributes, struct dfs_entry *ret_entry,
                              struct dfs_fault *ret_fault)
{
    struct lib_wait wait;

    if (lib_wait_begin(&wait, dfs))
        (void)dfs_start_make_link(dfs, path, target, attributes, lib_wake, &wait);
    return lib_wait_end(&wait, ret_entry, NULL, NULL, ret_fault);
}

enum dfs_status dfs_make_hard_link(struct dfs *dfs, const char *path, const char *new_path, struct dfs_entry *ret_entry,
                                   struct dfs_fault *ret_fault)
{
    struct lib_wait wait;

    if (lib_wait_begin(&wait, dfs))
        (void)dfs_start_make_hard_link(dfs, path, new_path, lib_wake, &wait);
    return lib_wait_end(&wait, ret_entry, NULL, NULL, ret_fault);
}

enum dfs_status dfs_make_special(struct dfs *dfs, const char *path, enum dfs_kind kind,
                                 const struct dfs_attributes *attributes, struct dfs_entry *ret_entry,
                                 struct dfs_fault *ret_fault)
{
    struct lib_wait wait;

    if (lib_wait_begin(&wait, dfs))
        (void)dfs_start_make_special(dfs, path, kind, attributes, lib_wake, &wait);
    return lib_wait_end(&wait, ret_entry, NULL, NULL, ret_fault);
}

/* Reading a link ----------------------------------------------------------------------------------------------------- */

struct link_wait {
    struct lib_wait wait;
    char *target;
    size_t room;
};

static void take_target(void *ctx, struct dfs_result *result)
{
    const struct link_wait *wait = ctx;
    const char *target = result->entry.target;

    if (result->fault.status == DFS_OK && target == NULL)
        (void)lib_fault(&result->fault, DFS_BAD_REQUEST, "not a symbolic link");
    else if (result->fault.status == DFS_OK && strlen(target) >= wait->room)
        (void)lib_fault(&result->fault, DFS_TOO_LARGE, "the buffer is too small for the link target");
    else if (result->fault.status == DFS_OK)
        memcpy(wait->target, target, strlen(target) + 1);
    lib_wake(ctx, result);
}

enum dfs_status dfs_read_link(struct dfs *dfs, const char *path, char *target, size_t room, struct dfs_fault *ret_fault)
{
    struct link_wait wait = {.room = room};

    wait.target = target;
    if (lib_wait_begin(&wait.wait, dfs))
        (void)dfs_start_stat(dfs, path, 0, take_target, &wait);
    return lib_wait_end(&wait.wait, NULL, NULL, NULL, ret_fault);
}

/* Changes ------------------------------------------------------------------------------------------------------------ */

uint64_t dfs_start_remove_folder(struct dfs *dfs, const char *path, dfs_done *done, void *done_ctx)
{
    struct lib_call *call = lib_call_new(dfs, DFS_CLIENT_UNLINK, path, NULL, done, done_ctx);

    call->argument.unlink =
        (struct dfs_m_unlink){.path = dfs_text_of(call->texts[0]), .kind = DFS_KIND_FOLDER, .in_folder = true};
    return lib_call_start(call);
}

/* A file and a folder may have the same path: then the file is meant. So a folder is looked for when there is no file. */
static bool set_folder_instead(struct lib_call *call, const struct dfs_client_result **result)
{
    struct dfs_m_set_attributes *set = &call->argument.set_attributes;

    if (set->kind == DFS_KIND_FOLDER || (*result)->status != DFS_NOT_FOUND)
        return false;
    set->kind = DFS_KIND_FOLDER;
    return true;
}

uint64_t dfs_start_set_attributes(struct dfs *dfs, const char *path, const struct dfs_attributes *attributes,
                                  dfs_done *done, void *done_ctx)
{
    struct lib_call *call = lib_call_new(dfs, DFS_CLIENT_SET_ATTRIBUTES, path, NULL, done, done_ctx);
    const bool is_folder = lib_call_means_folder(call);
    struct dfs_m_set_attributes set = {.path = dfs_text_of(call->texts[0]),
                                       .kind = is_folder ? DFS_KIND_FOLDER : DFS_KIND_FILE};

    if (attributes == NULL || !lib_take_attributes(attributes, 0, &set.sets, &set.attributes))
        lib_call_refuse(
            call, DFS_BAD_USAGE,
            "dfs_attributes: `size` must be the size of the struct, and `mode` may contain only permission bits");
    call->argument.set_attributes = set;
    call->next = set_folder_instead;
    return lib_call_start(call);
}

uint64_t dfs_start_rename(struct dfs *dfs, const char *path, const char *to_path, bool if_absent, dfs_done *done,
                          void *done_ctx)
{
    struct lib_call *call = lib_call_new(dfs, DFS_CLIENT_RENAME, path, to_path, done, done_ctx);

    call->argument.rename = (struct dfs_m_rename){
        .path = dfs_text_of(call->texts[0]), .to_path = dfs_text_of(call->texts[1]), .if_absent = if_absent};
    return lib_call_start(call);
}

uint64_t dfs_start_exchange(struct dfs *dfs, const char *path, const char *other_path, dfs_done *done, void *done_ctx)
{
    struct lib_call *call = lib_call_new(dfs, DFS_CLIENT_EXCHANGE, path, other_path, done, done_ctx);

    call->argument.exchange =
        (struct dfs_m_exchange){.path = dfs_text_of(call->texts[0]), .to_path = dfs_text_of(call->texts[1])};
    return lib_call_start(call);
}

enum dfs_status dfs_remove_folder(struct dfs *dfs, const char *path, struct dfs_fault *ret_fault)
{
    struct lib_wait wait;

    if (lib_wait_begin(&wait, dfs))
        (void)dfs_start_remove_folder(dfs, path, lib_wake, &wait);
    return lib_wait_end(&wait, NULL, NULL, NULL, ret_fault);
}

enum dfs_status dfs_set_attributes(struct dfs *dfs, const char *path, const struct dfs_attributes *attributes,
                                   struct dfs_entry *ret_entry, struct dfs_fault *ret_fault)
{
    struct lib_wait wait;

    if (lib_wait_begin(&wait, dfs))
        (void)dfs_start_set_attributes(dfs, path, attributes, lib_wake, &wait);
    return lib_wait_end(&wait, ret_entry, NULL, NULL, ret_fault);
}

enum dfs_status dfs_rename(struct dfs *dfs, const char *path, const char *to_path, bool if_absent,
                           struct dfs_fault *ret_fault)
{
    struct lib_wait wait;

    if (lib_wait_begin(&wait, dfs))
        (void)dfs_start_rename(dfs, path, to_path, if_absent, lib_wake, &wait);
    return lib_wait_end(&wait, NULL, NULL, NULL, ret_fault);
}

enum dfs_status dfs_exchange(struct dfs *dfs, const char *path, const char *other_path, struct dfs_fault *ret_fault)
{
    struct lib_wait wait;

    if (lib_wait_begin(&wait, dfs))
        (void)dfs_start_exchange(dfs, path, other_path, lib_wake, &wait);
    return lib_wait_end(&wait, NULL, NULL, NULL, ret_fault);
}

/* Room --------------------------------------------------------------------------------------------------------------- */

uint64_t dfs_start_space(struct dfs *dfs, dfs_done *done, void *done_ctx)
{
    return lib_call_start(lib_call_new(dfs, DFS_CLIENT_SPACE, "", NULL, done, done_ctx));
}

enum dfs_status dfs_space(struct dfs *dfs, struct dfs_space *ret_space, struct dfs_fault *ret_fault)
{
    struct lib_wait wait;
    enum dfs_status status;

    if (lib_wait_begin(&wait, dfs))
        (void)dfs_start_space(dfs, lib_wake, &wait);
    status = lib_wait_end(&wait, NULL, NULL, NULL, ret_fault);
    if (status == DFS_OK && ret_space != NULL)
        *ret_space = wait.result.space;
    return status;
}
