/*
 * files_rig.h - programs on two hosts that share the files of a whole cluster.
 *
 * Auth, metadata, four data servers and a machine of core/files on each of the two hosts run on net_sim, all in this process and all from one seed.
 * A call gives a command, and steps the world until its answer has come:
 *
 *     static struct files_rig r;
 *     struct host_file f;
 *     files_rig_init(&r, 1);                      the configuration may still be changed
 *     files_rig_start(&r);
 *     host_open(&r.hosts[0], "notes", RIG_CREATES | RIG_WRITES, &f);
 *     host_write(&f, 0, "hello", 5);
 *     host_close(&f);                              FLUSH, then RELEASE
 *
 * The calls are those of programs: they walk along the path and open again what is not current any more, as a kernel does. host_begin gives one command of
 * files.h and returns at once, so that several run together; host_wait waits for one.
 */
#ifndef DFS_TESTS_SUPPORT_FILES_RIG_H
#define DFS_TESTS_SUPPORT_FILES_RIG_H

#include "core/files/files.h"
#include "net_sim/partition.h"
#include "sim/world/cluster.h"

#define RIG_HOSTS 2
#define RIG_DATA 4

/* Virtual time after which a command counts as forgotten: far more than the client needs to give up. */
#define RIG_ANSWER_LIMIT_NS (900 * DFS_SECONDS)

struct files_rig;

struct host_entry {
    char *name;
    uint64_t cookie;
    struct dfs_files_attributes attributes;
};

/* A command, and a copy of its answer. */
struct host_ask {
    struct dfs_list link; /* host->asks */
    struct rig_host *host;
    uint64_t id;
    uint32_t code;
    uint32_t answers;    /* more than one is a failure of the machine */
    bool is_lost;        /* its host went down before the answer */
    uint64_t step;       /* the world's count of events at the answer */
    struct dfs_buf *buf; /* of a WRITE */
    enum dfs_status status;
    char words[512];
    struct dfs_files_attributes attributes;
    uint64_t handle;
    bool keeps_data;
    struct dfs_w_range lock;
    uint32_t pid;
    char *text; /* NULL: none */
    uint64_t count;
    uint8_t *bytes; /* of all pieces */
    size_t bytes_count;
    struct host_entry *entries;
    size_t entries_count;
    uint64_t capacity_bytes;
    uint64_t usable_bytes;
    uint64_t files;
};

struct rig_host {
    struct files_rig *rig;
    struct sim_host *host;
    struct sim_disk *disk; /* of staged data */
    struct dfs_files_config config;
    sim_partition_id cut; /* 0: none */
    struct dfs_list asks;
    uint64_t id_last;
    uint64_t invalidated; /* the last node whose pages the machine asked to drop */
    uint64_t stale_from;  /* and from which offset on */
    /* Is told each range that the machine asks to drop; or NULL. */
    void (*drops)(struct dfs_w_span span);
};

struct files_rig {
    struct sim_world_options world_options;
    struct sim_cluster_options options;
    struct sim_world *world;
    struct sim_cluster *cluster;
    struct rig_host hosts[RIG_HOSTS];
    struct dfs_buf_pool pool; /* of written bytes: the machines must give all back */
    struct dfs_files_config config;
};

/* Configures two mounts for small files: blocks of 1 to 16 KB, and bounds of open files to match. */
void files_rig_init(struct files_rig *r, uint64_t seed);
void files_rig_start(struct files_rig *r); /* both hosts are logged in */
void files_rig_close(struct files_rig *r); /* the machines end with whatever they are doing */

void files_rig_pass(struct files_rig *r, dfs_duration_ns length);
void files_rig_steps(struct files_rig *r, uint64_t count); /* of the world */

/* Ends the process of a host as SIGKILL does, and starts it again with an empty memory. */
void host_crash(struct rig_host *host);
void host_restart(struct rig_host *host);
/* The same for a server, which is up again after `length`. */
void files_rig_server_blinks(struct sim_node *node, dfs_duration_ns length);
/* The host reaches no server, and no server reaches it, for `length`. */
void host_is_cut_off(struct rig_host *host, dfs_duration_ns length);

/* One command of files.h or client.h. Texts of the argument must stay until it has begun; files_rig_steps(1) or any call below begins it. */
struct host_ask *host_begin(struct rig_host *host, uint32_t code, const void *argument, size_t argument_bytes);
void host_wait(struct host_ask *ask);
void host_drop(struct host_ask *ask); /* frees the answer, which must have come */
/* Waits, drops it, and returns how it ended. */
enum dfs_status host_end(struct host_ask *ask);
struct host_ask *host_begin_write(struct rig_host *host, uint64_t handle, uint64_t offset, const void *bytes,
                                  size_t count);
#define RIG_AT_END UINT64_MAX /* as that offset: the write appends */

/* What programs do --------------------------------------------------------------------------------------------------- */

/* A file is also open for reading, unless it is for appending. */
enum rig_how {
    RIG_READS = 0,
    RIG_WRITES = 1,
    RIG_CREATES = 2,
    RIG_EXCLUSIVE = 4,
    RIG_TRUNCATES = 8,
    RIG_APPENDS = 16,
    RIG_MERGES = 32
};

struct host_file {
    struct rig_host *host;
    uint64_t node;
    uint64_t handle;
    bool appends; /* host_write ignores its offset */
};

enum dfs_status host_open(struct rig_host *host, const char *path, unsigned how, struct host_file *ret_file);
enum dfs_status host_write(const struct host_file *file, uint64_t offset, const void *bytes, size_t count);
/* Reads until `count` bytes are there, or the file ends. */
enum dfs_status host_read(const struct host_file *file, uint64_t offset, void *bytes, size_t count, size_t *ret_count);
enum dfs_status host_sync(const struct host_file *file);
enum dfs_status host_flush(const struct host_file *file); /* as the close of a duplicate */
enum dfs_status host_close(const struct host_file *file);
enum dfs_status host_cut(const struct host_file *file, uint64_t size_bytes);
enum dfs_status host_size(const struct host_file *file, uint64_t *ret_bytes);

/* A POSIX lock. Each open file is an owner of its own, and its handle is also its process ID. */
struct host_ask *host_begin_lock(const struct host_file *file, uint8_t type, uint64_t first, uint64_t last, bool waits);
enum dfs_status host_lock(const struct host_file *file, uint8_t type); /* of all bytes, without waiting */

enum dfs_status host_look(struct rig_host *host, const char *path, struct dfs_files_attributes *ret_attributes);
enum dfs_status host_cut_path(struct rig_host *host, const char *path, uint64_t size_bytes);
enum dfs_status host_make_folder(struct rig_host *host, const char *path);
enum dfs_status host_remove(struct rig_host *host, const char *path);
enum dfs_status host_remove_folder(struct rig_host *host, const char *path);
enum dfs_status host_rename(struct rig_host *host, const char *path, const char *to_path);
/* The names in a folder, each with a blank behind it, in the order in which they come. */
enum dfs_status host_list(struct rig_host *host, const char *path, char *names, size_t room);

/* A whole file of text: opens, truncates or creates, writes, closes. The first failure. */
enum dfs_status host_put(struct rig_host *host, const char *path, const char *text);
/* The whole file as text. After a failure the status's name in brackets, as "[NOT_FOUND]". Valid until the next call. */
const char *host_get(struct rig_host *host, const char *path);

#endif
