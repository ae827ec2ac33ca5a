/* Commands that core/files has not answered yet, and the errno of each answer. */
#include "apps/mount/handlers/requests.h"

#include "apps/common/log.h"
#include "core/base/mem.h"

#include <errno.h>
#include <string.h>

/* Failures of one kind are logged once in this time at the most, because each request may have one. */
#define COMPLAIN_NS (5 * DFS_SECONDS)

/* The loop sends smaller replies itself, because two wake-ups would cost more than the copy. */
#define HANDOVER_BYTES (UINT64_C(128) << 10)

/* The program learns an errno only, so the log says why, unless the status is part of every day. */
static void complain(struct mount *mount, const struct dfs_files_result *result)
{
    const dfs_time_ns now = mount_host_mono(mount);

    if (mount->complained != 0 && result->status == mount->complaint &&
        now < dfs_time_add(mount->complained, COMPLAIN_NS)) {
        mount->complaints++;
        return;
    }
    if (mount->complaints > 0)
        dfs_log(DFS_LOG_WARNING, "failed", "%s (%llu earlier errors were not logged)", result->words,
                (unsigned long long)mount->complaints);
    else
        dfs_log(DFS_LOG_WARNING, "failed", "%s", result->words);
    mount->complained = now;
    mount->complaint = result->status;
    mount->complaints = 0;
}

int mount_errno(struct mount *mount, const struct dfs_files_result *result)
{
    const int error = dfs_errno(result->status);

    if (mount->phase > MOUNT_SERVING && result->status == DFS_ABORTED)
        return ENOTCONN;                             /* nobody is to try again */
    if (result->denial != DFS_FILES_DENIED_BY_SCOPE) /* an ordinary lack of permission is not logged */
        return result->denial == DFS_FILES_DENIED_NOT_OWNER ? EPERM : EACCES;
    if (result->has_no_handle)
        return ENFILE;
    if (error == EIO || error == ENOSPC || error == EDQUOT || error == EACCES)
        complain(mount, result);
    return error;
}

/* Of a request with a name in it, which is what is too long or no name then. */
static int errno_of_name(struct mount *mount, const struct dfs_files_result *result)
{
    if (result->status == DFS_TOO_LARGE)
        return ENAMETOOLONG;
    return result->status == DFS_BAD_REQUEST ? EILSEQ : mount_errno(mount, result);
}

void mount_reply_status(struct mount_call *call, const struct dfs_files_result *result)
{
    (void)fuse_reply_err(call->request, mount_errno(call->mount, result));
}

void mount_reply_name_status(struct mount_call *call, const struct dfs_files_result *result)
{
    (void)fuse_reply_err(call->request, errno_of_name(call->mount, result));
}

void mount_calls_init(struct mount *mount)
{
    dfs_list_init(&mount->running);
    dfs_list_init(&mount->empty_reads);
    dfs_list_init(&mount->interrupted);
    dfs_list_init(&mount->invalidated);
    dfs_map_init(&mount->calls, offsetof(struct mount_call, id), sizeof(uint64_t), 0);
}

struct mount_call *mount_call_new(struct mount *mount, fuse_req_t request,
                                  void (*reply)(struct mount_call *call, const struct dfs_files_result *result))
{
    struct mount_call *call = dfs_alloc_zero(sizeof *call);

    dfs_list_init(&call->link);
    dfs_list_init(&call->interrupted);
    call->id = atomic_fetch_add(&mount->numbers, 1) + 1;
    call->mount = mount;
    call->request = request;
    call->reply = reply;
    return call;
}

struct mount_call *mount_call_of(fuse_req_t request,
                                 void (*reply)(struct mount_call *call, const struct dfs_files_result *result))
{
    return mount_call_new(fuse_req_userdata(request), request, reply);
}

void mount_call_enlist(struct mount_call *call, enum dfs_files_command code)
{
    call->code = code;
    dfs_map_insert(&call->mount->calls, call);
    dfs_list_push(&call->mount->running, &call->link);
    if (call->request != NULL)
        fuse_req_interrupt_func(call->request, mount_on_interrupt, call);
}

static void set_caller(struct mount *mount, const struct fuse_ctx *caller)
{
    if (caller->uid == mount->caller && (uint32_t)caller->pid == mount->caller_pid)
        return;
    mount->caller = caller->uid;
    mount->caller_pid = (uint32_t)caller->pid;
    mount_host_command(mount, 0, DFS_FILES_SET_CALLER, &(struct dfs_files_caller){mount->caller, mount->caller_pid});
}

void mount_call_start(struct mount_call *call, enum dfs_files_command code, const void *argument)
{
    if (call->request != NULL)
        set_caller(call->mount, fuse_req_ctx(call->request));
    mount_call_enlist(call, code);
    mount_host_command(call->mount, call->id, (uint32_t)code, argument);
}

void mount_call_start_later(struct mount_call *call, enum dfs_files_command code, const void *argument, size_t bytes)
{
    mount_call_enlist(call, code);
    mount_host_post(call->mount, call->id, (uint32_t)code, memcpy(dfs_alloc(bytes), argument, bytes));
}

bool mount_calls_are_writing(const struct mount *mount)
{
    for (const struct dfs_list *at = mount->running.next; at != &mount->running; at = at->next) {
        if (dfs_container_of_const(at, struct mount_call, link)->code == DFS_FILES_WRITE)
            return true;
    }
    return false;
}

bool mount_calls_delay_writeback(const struct mount *mount, uint64_t node)
{
    unsigned transfers = 0;

    for (const struct dfs_list *at = mount->running.next; at != &mount->running; at = at->next) {
        const struct mount_call *call = dfs_container_of_const(at, struct mount_call, link);

        if (call->written_back == node)
            return true;
        transfers += call->code == DFS_FILES_READ || call->code == DFS_FILES_WRITE || call->code == DFS_FILES_SYNC;
    }
    for (const struct dfs_list *at = mount->empty_reads.next; at != &mount->empty_reads; at = at->next)
        transfers++;
    return transfers >= MOUNT_BACKGROUND;
}

static bool follows_a_read(const struct mount_call *call)
{
    dfs_list_each(at, &call->mount->running)
    {
        const struct mount_call *other = dfs_container_of(at, struct mount_call, link);

        if (other->node == call->node && other->offset < call->offset)
            return true;
    }
    return false;
}

/* After another host has shrunk a file, the kernel takes the new size from the first short read, and fills the others
 * with zeros. So a read beyond the end must not overtake the one that contains it. */
static void answer_empty_reads(struct mount *mount)
{
    dfs_list_each(at, &mount->empty_reads)
    {
        struct mount_call *call = dfs_container_of(at, struct mount_call, link);

        if (!follows_a_read(call)) {
            dfs_list_remove(at);
            (void)fuse_reply_buf(call->request, NULL, 0);
            dfs_free(call);
        }
    }
}

/* The reply to a large read, which an I/O thread copies into the kernel. */
struct handover {
    struct mount_call *call;
    size_t count;
    struct dfs_buf *bufs[MOUNT_PIECES_MAX];
    struct iovec pieces[MOUNT_PIECES_MAX];
};

static void reply_in_thread(void *ctx)
{
    const struct handover *handover = ctx;

    (void)fuse_reply_iov(handover->call->request, handover->pieces, (int)handover->count);
}

static void replied(void *ctx)
{
    struct handover *handover = ctx;
    struct mount *mount = handover->call->mount;

    for (size_t i = 0; i < handover->count; i++)
        dfs_buf_unref(handover->bufs[i]);
    dfs_list_remove(&handover->call->link);
    dfs_free(handover->call);
    dfs_free(handover);
    answer_empty_reads(mount);
}

/* The call counts as running until the kernel has the reply. */
static void hand_over(struct mount_call *call, const struct dfs_files_result *result)
{
    struct handover *handover = dfs_alloc(sizeof *handover);

    handover->call = call;
    handover->count = result->pieces_count;
    for (size_t i = 0; i < handover->count; i++) {
        const struct dfs_files_piece *piece = &result->pieces[i];

        handover->bufs[i] = dfs_buf_ref(piece->buf);
        handover->pieces[i] = (struct iovec){.iov_base = piece->buf->bytes + piece->offset, .iov_len = piece->bytes};
    }
    fuse_req_interrupt_func(call->request, NULL, NULL);
    dfs_list_push(&call->mount->running, &call->link);
    mount_host_offload(call->mount, reply_in_thread, replied, handover);
}

void mount_on_answer(struct mount *mount, uint64_t id, const struct dfs_files_result *result)
{
    struct mount_call *call = dfs_map_remove(&mount->calls, &id);

    if (call == NULL)
        return;
    dfs_list_remove(&call->link);
    dfs_list_remove(&call->interrupted);
    mount_host_answered(mount, result);
    if (result->status == DFS_OK && result->attributes.node == DFS_NODE_ROOT)
        mount->root = result->attributes;
    if (call->node != 0 && result->status == DFS_OK && result->pieces_count == 0) {
        fuse_req_interrupt_func(call->request, NULL, NULL);
        dfs_list_push(&mount->empty_reads, &call->link);
    } else if (result->is_immutable && result->count >= HANDOVER_BYTES && result->pieces_count <= MOUNT_PIECES_MAX &&
               mount_host_has_io_threads(mount)) {
        hand_over(call, result);
    } else {
        call->reply(call, result);
        dfs_free(call);
    }
    answer_empty_reads(mount);
}

void mount_calls_abort(struct mount *mount)
{
    struct dfs_list *link;

    while ((link = dfs_list_pop(&mount->running)) != NULL) {
        struct mount_call *call = dfs_container_of(link, struct mount_call, link);

        (void)dfs_map_remove(&mount->calls, &call->id);
        dfs_list_remove(&call->interrupted);
        if (call->request != NULL)
            (void)fuse_reply_err(call->request, EIO);
        dfs_free(call);
    }
    answer_empty_reads(mount);
}

void mount_send_later(struct mount *mount, enum dfs_files_command code, const void *argument, size_t bytes)
{
    mount_host_post(mount, 0, (uint32_t)code, memcpy(dfs_alloc(bytes), argument, bytes));
}

void mount_forget(struct mount *mount, uint64_t node, uint64_t times)
{
    const struct dfs_files_forget argument = {.node = node, .times = times};

    mount_send_later(mount, DFS_FILES_FORGET, &argument, sizeof argument);
}

void mount_release(struct mount *mount, uint64_t handle)
{
    const struct dfs_files_handle argument = {.handle = handle};

    mount_send_later(mount, DFS_FILES_RELEASE, &argument, sizeof argument);
}
