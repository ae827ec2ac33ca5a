#include "apps/control/export.h"

#include "apps/common/daemon/secrets.h"
#include "apps/common/os/file.h"
#include "apps/control/etcd_admin.h"
#include "apps/control/etcd_process.h"
#include "apps/control/etcd_wal.h"
#include "core/meta/journal/shared.h"
#include "net_real/etcd/verbs.h"
#include "net_real/real.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <string.h>
#include <sys/sendfile.h>
#include <sys/wait.h>
#include <unistd.h>

/* Sockets in a private directory, so that no server can write to the copy. etcd requires the form HOST:PORT. */
#define CLIENT_SOCKET "client:0"
#define PEER_URL "unix://peer:0"
#define PATIENCE_NS (300 * DFS_SECONDS)
#define RETRY_US 200000
#define COPY_BYTES ((size_t)1 << 30)

struct job {
    struct control_local local;
    struct control_path data_dir;
    const char *file;
    int fd;
    pid_t etcd; /* 0: not running */
    struct dfs_mac mac;
    struct dfs_etcd_journal journal;
    uint64_t next;
    struct dfs_why *why;
};

static enum dfs_status copy_file(const char *from, const char *to, struct dfs_why *ret_why)
{
    const int in = open(from, O_RDONLY | O_CLOEXEC);

    if (in < 0)
        return dfs_file_failed(from, errno, ret_why);
    const int out = open(to, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    ssize_t count = out < 0 ? -1 : 1;

    while (count > 0)
        count = sendfile(out, in, NULL, COPY_BYTES);
    const enum dfs_status status = count == 0 ? DFS_OK : dfs_file_failed(to, errno, ret_why);

    if (out >= 0)
        (void)close(out);
    (void)close(in);
    return status;
}

/* From the member's directory to the working directory. */
static enum dfs_status copy_directory(const struct job *job, const char *name)
{
    const struct control_path from = control_path(job->data_dir.text, name);
    DIR *names = opendir(from.text);
    const struct dirent *entry;

    if (names == NULL)
        return dfs_file_failed(from.text, errno, job->why);
    enum dfs_status status = dfs_directory_make(name, 0700, job->why);

    while (status == DFS_OK && (entry = readdir(names)) != NULL)
        if (entry->d_name[0] != '.' && strstr(entry->d_name, ".tmp") == NULL)
            status = copy_file(control_path(from.text, entry->d_name).text, control_path(name, entry->d_name).text,
                               job->why);
    (void)closedir(names);
    return status;
}

static enum dfs_status start_copy(struct job *job, const char *scratch)
{
    struct control_etcd etcd;
    enum dfs_status status = control_find_etcd(&etcd, job->why);

    if (status == DFS_OK)
        status = dfs_directory_make(scratch, 0700, job->why);
    if (status == DFS_OK && chdir(scratch) != 0)
        status = dfs_file_failed(scratch, errno, job->why);
    if (status == DFS_OK)
        status = copy_directory(job, "member/snap");
    if (status == DFS_OK)
        status = copy_directory(job, "member/wal");
    if (status == DFS_OK)
        status = etcd_wal_commit_all("member/wal", job->why);
    if (status != DFS_OK)
        return status;
    return etcd_process_spawn(&etcd,
                              json_pack("{s:s, s:s, s:s, s:s, s:s, s:s}", "data-dir", scratch, "force-new-cluster",
                                        "true", "listen-client-urls", "unix://" CLIENT_SOCKET, "advertise-client-urls",
                                        "unix://" CLIENT_SOCKET, "listen-peer-urls", PEER_URL,
                                        "initial-advertise-peer-urls", PEER_URL),
                              &job->etcd, job->why);
}

/* Retries while etcd starts. */
static enum dfs_status read_batches(struct job *job, struct dfs_buf *buf, struct dfs_log_done *ret_done)
{
    const struct dfs_log_op op = {
        .verb = DFS_LOG_READ, .number = job->next, .buf = buf, .length = DFS_FRAME_BULK_BYTES_MAX};
    const dfs_time_ns until = dfs_time_add(dfs_real_mono(), PATIENCE_NS);

    for (;;) {
        struct dfs_etcd_verb *verb = dfs_etcd_verb_new(&op);

        etcd_admin_run_verb(CLIENT_SOCKET, &job->journal, verb);
        *ret_done = (struct dfs_log_done){
            .status = verb->done.status, .first = verb->done.first, .last = verb->done.last, .count = verb->done.count};
        dfs_why_set(job->why, "cannot read a copy of %s: %s", job->data_dir.text, verb->words);
        dfs_etcd_verb_free(verb);
        if (ret_done->status != DFS_UNAVAILABLE || dfs_real_mono() >= until)
            return ret_done->status;
        if (waitpid(job->etcd, NULL, WNOHANG) == job->etcd) {
            job->etcd = 0;
            dfs_why_set(job->why, "etcd cannot start from a copy of %s", job->data_dir.text);
            return DFS_STORE_LOST;
        }
        (void)usleep(RETRY_US);
    }
}

static enum dfs_status write_batches(struct job *job, const uint8_t *bytes, size_t count)
{
    for (size_t at = 0, length; at < count; at += length) {
        struct meta_batch batch;

        if (!meta_shared_parse(bytes + at, count - at, &batch, &length) || batch.number < job->next ||
            !meta_shared_is_authentic(&job->mac, bytes + at, length)) {
            dfs_why_set(job->why, "batch %llu in %s is damaged, or was not written by a metadata server",
                        (unsigned long long)job->next, job->data_dir.text);
            return DFS_STORE_LOST;
        }
        const int error = dfs_file_write_all(job->fd, bytes + at, meta_batch_room(batch.bytes));

        if (error != 0)
            return dfs_file_failed(job->file, error, job->why);
        job->next = batch.number + 1;
    }
    return DFS_OK;
}

static enum dfs_status write_journal(struct job *job)
{
    struct dfs_log_done done = {.last = 1};
    struct dfs_buf_pool pool;
    enum dfs_status status = DFS_OK;

    dfs_buf_pool_init(&pool, (size_t)2 * DFS_FRAME_BULK_BYTES_MAX);
    struct dfs_buf *buf = dfs_buf_new(&pool, DFS_FRAME_BULK_BYTES_MAX);

    dfs_etcd_journal_init(&job->journal, &job->local.meta.cluster);
    for (job->next = 1; status == DFS_OK && job->next <= done.last;) {
        status = read_batches(job, buf, &done);
        if (status == DFS_OK && done.count > 0)
            status = write_batches(job, buf->bytes, done.count);
        else /* it was trimmed, or is the empty batch with which a journal begins */
            job->next = done.first > job->next ? done.first : job->next + 1;
    }
    dfs_buf_unref(buf);
    dfs_buf_pool_close(&pool);
    return status;
}

static enum dfs_status export_member(struct job *job)
{
    const struct control_path scratch = control_path(job->local.etcd_dir.text, "export");
    struct dfs_key root;
    struct dfs_key key;
    enum dfs_status status = dfs_root_secret_read(job->local.meta.root_secret, &root, job->why);

    if (status != DFS_OK)
        return status;
    meta_shared_key(&root, &key);
    dfs_mac_init(&job->mac, &key);
    dfs_wipe(&root, sizeof root);
    dfs_wipe(&key, sizeof key);
    etcd_process_remove_data(scratch.text);
    status = start_copy(job, scratch.text);
    if (status == DFS_OK)
        status = write_journal(job);
    if (job->etcd != 0 && kill(job->etcd, SIGKILL) == 0)
        (void)waitpid(job->etcd, NULL, 0);
    etcd_process_remove_data(scratch.text);
    dfs_mac_close(&job->mac);
    return status;
}

enum dfs_status export_journal(const char *directory, const char *file, struct dfs_why *ret_why)
{
    struct job job = {.file = file, .why = ret_why};
    struct control_hosts hosts;
    enum dfs_status status = control_local_read(directory, &job.local, ret_why);

    if (status != DFS_OK)
        return status;
    if (job.local.is_witness) {
        dfs_why_set(ret_why, "a witness cannot verify the journal; run this on another control host");
        return DFS_REFUSED;
    }
    job.fd = open(file, O_WRONLY | O_CREAT | O_TRUNC | O_NOFOLLOW | O_CLOEXEC, 0600);
    if (job.fd < 0)
        return dfs_file_failed(file, errno, ret_why);
    control_cached_hosts(directory, &hosts);
    job.data_dir = etcd_process_data_dir(&job.local, hosts.flags / CONTROL_GENERATION);
    if (etcd_process_has_data(job.data_dir.text))
        status = export_member(&job);
    if (close(job.fd) != 0 && status == DFS_OK)
        status = dfs_file_failed(file, errno, ret_why);
    return status;
}
