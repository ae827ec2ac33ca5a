/* lifecycle_internal.h - what the files lifecycle*.c share. */
#ifndef DFS_SIM_OPERATOR_LIFECYCLE_INTERNAL_H
#define DFS_SIM_OPERATOR_LIFECYCLE_INTERNAL_H

#include "sim/model/inodes.h"
#include "sim/operator/lifecycle.h"
#include "sim/operator/program.h"

#define LIFE_TOP ".lifecycle"
#define LIFE_PATH_BYTES 64
#define LIFE_FILE_BYTES_MAX SIM_PROGRAM_BYTES_MAX
#define LIFE_NEW_BYTES_MAX 6000 /* of a new file; appends make it longer */
#define LIFE_WRITES_MAX 12      /* of one commit */

/* The name that lies in a subdirectory, which is moved, or replaced by a new one. */
#define LIFE_NESTED (SIM_INODES_NAMES - 1)

/* A program's place is also that of its descriptor in the model. */
enum life_program_place { LIFE_OWNER_MOUNT, LIFE_GUEST_MOUNT, LIFE_OWNER_LIBRARY, LIFE_GUEST_LIBRARY };

struct life_write {
    uint32_t offset; /* not of an append */
    uint32_t bytes;
    uint64_t key; /* sim/model/content.h */
};

struct life_program {
    struct sim_program calls;
    bool is_guest;
    bool is_mount;
    bool writes_behind;
    bool is_posix;
    char root[LIFE_PATH_BYTES];

    /* Its only open file. */
    enum life_use { LIFE_READS, LIFE_APPENDS, LIFE_OVERWRITES } use;
    bool merges; /* every other time that libdfs overwrites */
    uint64_t handle;
    uint32_t name;                             /* under which it was opened */
    struct sim_inode_version opened;           /* with its own committed writes */
    struct life_write writes[LIFE_WRITES_MAX]; /* not committed yet */
    uint32_t writes_count;
    bool may_be_empty; /* a POSIX mount has committed its truncation before the new content */
};

struct sim_lifecycle {
    struct sim_run *run;
    struct sim_console *owner; /* keeps the first mismatch */
    struct sim_console guest;
    struct life_program started[2 * SIM_INODES_DESCRIPTORS]; /* each phase has its own */
    struct life_program *programs;                           /* those of this phase */
    bool has_acls;                                           /* it is the second phase */
    uint64_t draws;
    uint32_t step;

    struct sim_inodes model;
    struct sim_inodes after; /* if the change under way succeeds */
    sim_statuses permitted;  /* for that change */
    char paths[SIM_INODES_NAMES][LIFE_PATH_BYTES];
    struct sim_bytes *contents[SIM_INODES_MAX];
    uint32_t contents_count;
    const struct sim_bytes *reading; /* what the owner is downloading; NULL: nothing */
    struct dfs_w_item item;          /* of its last plan */
    struct dfs_why weakness;         /* how a block of its plans is less protected than it should be; or empty */

    struct dfs_settings settings; /* as they were before the first step */
    struct sim_host *victim;      /* of the fault in force or due; NULL: none */
    enum life_fault { LIFE_CRASH, LIFE_PAUSE, LIFE_PARTITION } fault;
    sim_partition_id partition;
};

/* lifecycle.c ------------------------------------------------------------------------------------------------------ */

uint32_t life_draw(struct sim_lifecycle *life, uint64_t count);

static inline bool life_has_failed(const struct sim_lifecycle *life)
{
    return life->owner->mismatch[0] != '\0';
}

/* Describes the step for messages. */
void life_subject(struct sim_lifecycle *life, const char *format, ...) __attribute__((format(printf, 2, 3)));

/* Draws a name that allows the guest at least `access`, and mostly one that exists, or one that does not. */
uint32_t life_draw_name(struct sim_lifecycle *life, enum sim_access access, bool exists);

struct dfs_w_attributes life_draw_attributes(struct sim_lifecycle *life);

/* A copy of `base` (NULL: nothing) with the writes, as they are stored under the present settings. `life` owns it. */
const struct sim_bytes *life_content(struct sim_lifecycle *life, const struct sim_bytes *base,
                                     const struct life_write *writes, uint32_t count, bool appends);

const struct sim_bytes *life_content_of(struct sim_lifecycle *life, const uint8_t *bytes,
                                        uint32_t count); /* likewise */

/* Predicts a change. life_outcome then judges its status, and returns whether it has happened. */
void life_predict(struct sim_lifecycle *life, const struct sim_inodes_change *change);
bool life_outcome(struct sim_lifecycle *life, enum dfs_status status);

/* The directory of a name, or its zone at the top. */
struct dfs_text life_directory(const struct sim_lifecycle *life, uint32_t name);
const char *life_zone(enum sim_access access);

/* lifecycle_commands.c: steps with the command-line client. */
void life_put(struct sim_lifecycle *life);
void life_link(struct sim_lifecycle *life);
void life_rename(struct sim_lifecycle *life);
void life_remove(struct sim_lifecycle *life);
void life_restore(struct sim_lifecycle *life);
void life_purge(struct sim_lifecycle *life);
void life_annotate(struct sim_lifecycle *life);
void life_move_directory(struct sim_lifecycle *life);
void life_set_quota(struct sim_lifecycle *life);
void life_command(struct sim_lifecycle *life, struct sim_inodes_change change); /* on existing names */
void life_put_at(struct sim_lifecycle *life, uint32_t name, bool is_guest);
void life_change_trashed(struct sim_lifecycle *life, enum sim_inodes_verb verb, uint32_t trashed); /* draws who */
void life_purge_at(struct sim_lifecycle *life, uint32_t trashed);
void life_make_room(struct sim_lifecycle *life); /* in the model's trash, for two more versions */

/* lifecycle_clones.c */
void life_clone(struct sim_lifecycle *life);

/* lifecycle_programs.c: steps of mounts and libdfs. */
void life_programs_start(struct sim_lifecycle *life, const struct dfs_client_token tokens[2]);
void life_programs_stop(struct sim_lifecycle *life);
void life_use_file(struct sim_lifecycle *life);
void life_store_file(struct sim_lifecycle *life);
void life_copy_file(struct sim_lifecycle *life);
void life_new_directory(struct sim_lifecycle *life);
void life_store_unnamed(struct sim_lifecycle *life);
uint64_t life_look_up(struct sim_lifecycle *life, struct life_program *program, uint32_t name); /* 0: no such file */
/* Makes the change through a mount of its account. false: none can express it, and nothing was done. */
bool life_try_mount(struct sim_lifecycle *life, const struct sim_inodes_change *change);
/* Closes the program's file and opens a random one. false: it has uncommitted writes, or the name does not exist. */
bool life_reopen(struct sim_lifecycle *life, struct life_program *program);
void life_read_open(struct sim_lifecycle *life, struct life_program *program); /* unless it only appends */

/* lifecycle_sequences.c: several changes to one inode in a row. */
void life_revert_linked(struct sim_lifecycle *life);
void life_replace_open(struct sim_lifecycle *life);

/* lifecycle_xattrs.c */
void life_set_xattr(struct sim_lifecycle *life);
void life_set_default_acl(struct sim_lifecycle *life);
void life_change_cached_xattrs(struct sim_lifecycle *life);
void life_read_xattrs(struct sim_lifecycle *life, uint32_t name);
struct dfs_xattr life_xattr_of(const struct sim_inodes_change *change);
enum dfs_status life_send_xattr(struct sim_console *console, struct dfs_text path, const struct dfs_xattr *xattr,
                                bool removes);

/* lifecycle_survey.c: questions, whose replies are judged. */
void life_ask(struct sim_lifecycle *life, uint32_t name); /* one random request */
void life_survey(struct sim_lifecycle *life);             /* lists the versions of all names */
void life_read(struct sim_lifecycle *life, uint32_t name);
void life_read_any(struct sim_lifecycle *life);
void life_read_trashed(struct sim_lifecycle *life, uint32_t trashed);
bool life_guest_reads(struct sim_lifecycle *life, uint32_t trashed); /* tries by ID, and returns whether it could */
void life_read_all(struct sim_lifecycle *life);
void life_on_plan(struct sim_run *run, void *state, const struct sim_seen *seen, unsigned when);

/* lifecycle_faults.c */
void life_set(struct sim_lifecycle *life, enum dfs_setting setting, int64_t value);
void life_change_setting(struct sim_lifecycle *life);
void life_settings_restore(struct sim_lifecycle *life);
void life_fault_arm(struct sim_lifecycle *life); /* it begins during the next step, and ends by itself */
void life_fault_await(struct sim_lifecycle *life);

#endif
