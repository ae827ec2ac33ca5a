#include "apps/mount/replace/save.h"

#include "apps/common/os/file.h"
#include "apps/mount/mount.h"
#include "apps/mount/replace/state.h"
#include "core/base/mem.h"
#include "core/files/handover.h"

#include <commit.h>
#include <string.h>

static void save_process(const struct mount *mount, struct mount_state_writer *out)
{
    struct dfs_conf_text words = {0};

    mount_options_write(mount->options, mount->place, &words);
    mount_state_put(out, "options", words.bytes, words.count);
    dfs_conf_text_close(&words);
    mount_state_put_text(out, "program", mount->replace.program);
    mount_state_put_number(out, "trusts_root_only", dfs_file_trusts_root_only());
    mount_state_put_number(out, "ignores_hangup", mount->ignores_hangup);
    mount_state_put_text(out, "cache", mount->stage.folder);
    mount_state_put_number(out, "cache_lock", (uint64_t)mount->stage.claim);
    mount_state_put_number(out, "cache_bytes", mount->stage.bytes);
    mount_state_put_text(out, "mark", mount->stage.mark);
    mount_state_put_number(out, "is_marked", mount->stage.is_marked);
    mount_state_put_text(out, "version", DFS_VERSION DFS_COMMIT);
    mount_state_put_number(out, "requester", (uint64_t)mount->replace.attempt->connection);
    mount_state_put_number(out, "paused_at", mount->replace.attempt->paused_at);
    mount_state_put_number(out, "longest_pause_ns", mount->replace.attempt->longest_pause_ns);
}

static void save_handlers(const struct mount *mount, struct mount_state_writer *out)
{
    mount_state_put_text(out, "device", mount->device);
    mount_state_put_text(out, "covered", mount->covered);
    mount_state_put_number(out, "commands", mount->numbers);
    mount_state_put_number(out, "caller", mount->caller);
    mount_state_put_number(out, "is_posix", mount->is_posix);
    mount_state_put_number(out, "shows_entries", mount->shows_entries);
    mount_state_put_number(out, "has_seen_direct", mount->has_seen_direct);
    mount_state_put_number(out, "root_entry", mount->root.entry);
    mount_state_put_number(out, "root_mode", mount->root.mode);
    mount_state_put_number(out, "root_uid", mount->root.uid);
    mount_state_put_number(out, "root_gid", mount->root.gid);
}

static void save_kernel(const struct mount *mount, struct mount_state_writer *out)
{
    mount_state_put_number(out, "kernel", (uint64_t)fuse_session_fd(mount->session));
    mount_state_put(out, "init", mount->init.request, mount->init.bytes);
    mount_state_put_number(out, "capabilities", mount->init.capabilities);
    mount_state_put_number(out, "max_write", MOUNT_TRANSFER_BYTES);
    mount_state_put_number(out, "max_background", MOUNT_BACKGROUND);
}

static void save_lock_waits(struct mount *mount, struct mount_state_writer *out)
{
    struct mount_lock_wait *waits = NULL;
    size_t count = 0;

    dfs_list_each(at, &mount->running)
    {
        const struct mount_call *call = dfs_container_of(at, struct mount_call, link);

        DFS_ASSERT(call->is_lock_wait == (call->request != NULL));
        if (!call->is_lock_wait)
            continue;
        waits = dfs_grow_array(waits, count, sizeof *waits);
        waits[count] = (struct mount_lock_wait){.command = call->id, .is_ofd = call->lock.is_ofd};
        memcpy(waits[count++].request, call->lock_request, sizeof call->lock_request);
    }
    mount_state_put(out, "lock_waits", waits, count * sizeof *waits);
    dfs_free(waits);
}

int mount_save(struct mount *mount, int fd)
{
    struct mount_state_writer out = {.fd = fd};
    size_t bytes;
    uint8_t *machine = dfs_files_save(mount->files, &bytes);

    mount_state_put_number(&out, "format", MOUNT_STATE_FORMAT);
    save_process(mount, &out);
    save_handlers(mount, &out);
    save_kernel(mount, &out);
    save_lock_waits(mount, &out);
    mount_login_save(&mount->login, dfs_files_client(mount->files), &out);
    mount_state_put(&out, "machine", machine, bytes);
    dfs_free(machine);
    return out.error;
}
