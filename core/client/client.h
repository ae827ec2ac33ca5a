/*
 * client.h - the client: login, PUT and GET as machines, and the small requests.
 *
 * A command comes as EV_COMMAND (code, argument) and is answered once, by env.local.answer(command id, struct dfs_client_result). Many commands may run at
 * once. Their blocks share `parallel` and the memory of the pool. A GET finishes its sink with commit only when every byte was verified.
 */
#ifndef DFS_CORE_CLIENT_CLIENT_H
#define DFS_CORE_CLIENT_CLIENT_H

#include "core/base/gate.h"
#include "core/client/bounds.h"
#include "core/env/cluster_map.h"
#include "core/env/others.h"
#include "core/wire/message.h"

/* What a PUT does when the metadata server provides no key for the file. */
enum dfs_client_unsealed { DFS_UNSEALED_STORE, DFS_UNSEALED_WARN, DFS_UNSEALED_REFUSE };

struct dfs_client_config {
    struct dfs_addr auth;
    struct dfs_addr meta;
    char auth_name[DFS_HOST_TEXT_BYTES]; /* how messages call them; "": by their addresses */
    char meta_name[DFS_HOST_TEXT_BYTES];
    struct dfs_others others;      /* further metadata servers */
    struct dfs_others auth_others; /* further auth servers */
    struct dfs_cluster_map map;    /* as the host has stored it */
    uint32_t parallel;             /* blocks in flight */
    uint32_t frame_bytes; /* of BLOCK_DATA, a multiple of DFS_CHUNK_BYTES, or smaller than one chunk in scenarios */
    uint64_t pool_bytes;
    uint64_t kept_bytes;                /* the host may keep so much of what a GET pushed to it, beside pool_bytes */
    dfs_duration_ns request_timeout_ns; /* one request, one block's silence */
    dfs_duration_ns connect_timeout_ns;
    dfs_duration_ns hedge_after_ns; /* after this silence a second server is asked for the block */
    dfs_duration_ns
        give_up_after_ns; /* a command without progress for this time fails with its last error; sooner if it never reached metadata */
    dfs_duration_ns unreached_after_ns; /* the limit for one that never did; 0: 30 s */
    bool is_long_lived;                 /* once any command has succeeded, all wait for give_up_after_ns */
    enum dfs_client_unsealed unsealed;
    uint32_t plan_blocks; /* in the cache of plans */
    /* Called for each RECALL. It must not step the client. NULL: they are ignored. */
    void (*recall)(void *ctx, const struct dfs_m_recall *recall);
    uint16_t protocol_cap; /* for the simulator: negotiates like a release with this protocol; 0: the newest */
    struct dfs_client_bounds bounds;
};

struct dfs_client;

struct dfs_client *dfs_client_new(const struct dfs_client_config *config, const struct dfs_env *env);
void dfs_client_free(struct dfs_client *client);
dfs_time_ns dfs_client_step(struct dfs_client *client, const struct dfs_event *event);

/* EV_COMMAND codes; the argument's type beside each. Strings are copied. */
enum dfs_client_command {
    DFS_CLIENT_LOGIN =
        1, /* dfs_client_login: asks auth; the token is kept and used from then on, and refreshed at half its life */
    DFS_CLIENT_SET_TOKEN, /* dfs_client_token: uses this token, from a profile or a scenario; closes connections that showed another one */
    DFS_CLIENT_PUT,    /* dfs_client_put */
    DFS_CLIENT_GET,    /* dfs_client_get */
    DFS_CLIENT_CANCEL, /* dfs_client_cancel: that command ends with ABORTED; an upload is aborted at metadata */
    DFS_CLIENT_CLOSE,  /* closes all connections; running commands end with ABORTED */
    /* No argument: asks auth for a credential, with which this client logs in for some weeks. It takes the place of the one of SET_TOKEN. */
    DFS_CLIENT_KEEP,
    DFS_CLIENT_PUT_GREW,    /* dfs_client_put_grew; NOT_FOUND: the PUT has ended */
    DFS_CLIENT_TAKE_BACKUP, /* dfs_client_backup */
    DFS_CLIENT_CLONE,       /* dfs_client_clone */
    DFS_CLIENT_ACCESS_KEY,  /* dfs_client_access_key: asks auth, and is answered with ACCESS_KEY_DONE */

    /* One command for each REQUEST of core/wire/schema.h: DFS_CLIENT_STAT, ... The argument is the struct of the message
     * (NULL: all zeros); the client fills in `operation`. BAD_REQUEST: a field exceeds its limit. */
    DFS_CLIENT_REQUESTS = 100,
#define X(number, NAME, ...) DFS_CLIENT_##NAME = DFS_CLIENT_REQUESTS + (number),
    DFS_REQUEST_MAP(X)
#undef X
};

/* The message that the command sends; 0: it is not one of the requests. */
uint32_t dfs_client_request_of(uint32_t code);

struct dfs_client_login {
    const char *user;
    const char *password;
};
struct dfs_client_token {
    const char *token;  /* "": none */
    uint64_t expires_s; /* 0: not known; no refresh */
    /* With these the client logs in by itself when there is no token, or auth does not renew it. `user` NULL: it cannot. */
    const char *user;
    const char *secret; /* a password, or a credential of KEEP */
    bool is_credential;
    bool is_renewal; /* of the same account and scope, so connections may finish their work with the old token */
    /* Called after the password was refused, with a copy of `source`. It stores the current password, or returns false.
     * It must not block or step the client. NULL: the password never changes. */
    bool (*reread)(const char *source, char ret_password[DFS_PASSWORD_BYTES_MAX + 1]);
    const char *source;
};
struct dfs_client_access_key {
    const char *key; /* "": only the gateway's root */
    uint64_t author; /* as in ACCESS_KEY. If it is not 0, `key` is the bucket */
    bool reads;
    bool writes;
};
/* A part of a composed file: blocks of an older version, or one new block. */
struct dfs_client_part {
    uint64_t version; /* of the path `from`; 0: new */
    uint32_t first;   /* of an older version: blocks first .. first+count-1, as a GET of it would meet them */
    uint32_t count;
    uint64_t length_bytes; /* of all of them; a new block: 1 .. DFS_BLOCK_BYTES_MAX */
    uint32_t crc32c;       /* of all their bytes; a new block: not used */
};
struct dfs_client_put {
    const char *path;
    uint64_t source;     /* for env.local.pull */
    uint64_t size_bytes; /* DFS_SIZE_UNKNOWN: until the source ends */
    enum dfs_ack ack;
    enum dfs_durability durability;
    enum dfs_precondition precondition;
    uint64_t if_version;
    uint32_t block_size_bytes; /* 0: metadata's rule */
    bool
        rereadable; /* the source can be pulled again (a file): a failed block is read anew; otherwise its frames are kept until done */
    bool grows;     /* the source is being written: PUT_GREW tells how much of it is there. Size unknown, rereadable */
    bool in_folder; /* into the folder that is there now */
    uint32_t sets;  /* DFS_SETS_... of `attributes` */
    struct dfs_w_attributes attributes;
    /* The file consists of these parts, DFS_RUNS_PAGE_MAX at the most; copied. The source has the new blocks, one behind the other, and size_bytes is their
     * sum. It is rereadable. NOT_FOUND: a version is gone, so store the whole file. parts_count 0: the source is the file. */
    const struct dfs_client_part *parts;
    uint32_t parts_count;
    const char *from; /* the path of the older versions; NULL: `path` */
    /* An edit of this file, wherever it is, in this session; `path` is then only for messages. Entry 0: none. */
    uint64_t entry;
    uint64_t session;
    struct dfs_w_edit edit;
    bool is_unfinished;     /* as in FINISH */
    struct dfs_id rewrites; /* as in PUT_OPEN_2, like the next two */
    uint8_t separates_links;
    bool fills_reservation;
    bool is_awaited; /* a program waits for this edit, so a small one uses a spare plan (spares.h) */
    /* The source holds only the bytes of these patches, DFS_PATCHES_MAX at most; copied. `edit` describes the rest, and
     * its least_bytes alone make a sparse file. */
    bool is_patch;
    const struct dfs_w_patch *patches;
    uint32_t patches_count;
    const struct dfs_w_source *sources; /* one for each CLONE patch; copied. Then DFS_CLONE_PATCHES_MAX applies */
    uint32_t sources_count;
    bool is_exact; /* as in PUT_OPEN_2 */
    /* As in PUT_OPEN_2; NULL: none. */
    bool is_object;
    bool discards;
    const char *required;
    const char *consumed;
    bool knows_versions;                     /* as in PUT_OPEN_2 */
    const struct dfs_w_property *properties; /* of the new version; copied */
    uint32_t properties_count;
    /* As in PUT_COMMIT_2 and PUT_OPEN_2; copied. */
    const struct dfs_w_exact *exact; /* NULL: none */
    struct dfs_w_past revives;       /* of a CLONE; tick 0: none */
    uint8_t replaces;
};
/*
 * Stores the concatenation of some ranges of other versions in one commit, and is answered as a PUT is. It shares their
 * blocks where the server allows that, and downloads and uploads the rest, which is everything in a cluster without
 * extents. NOT_FOUND: a source is gone. BAD_REQUEST: it is too short. TOO_LARGE: too many separate ranges.
 */
struct dfs_client_clone {
    /* The target and its conditions. The clone fills in the source, the size and the patches. `from` names the sources
     * in messages. With is_patch, the ranges go to `offset` of what `edit` describes; REFUSED without extents. */
    struct dfs_client_put put;
    uint64_t offset;
    const struct dfs_w_source *sources; /* DFS_CLONE_PATCHES_MAX at most; copied */
    uint32_t sources_count;
    bool
        shares_all; /* also blocks that a range uses only in part, whose other bytes the target's readers can then get */
};
/* More of the source of a PUT is there. Each whole block is sent. */
struct dfs_client_put_grew {
    uint64_t command;
    uint64_t bytes; /* all that is there */
    bool is_whole;  /* that is the file, with these attributes */
    uint32_t sets;
    struct dfs_w_attributes attributes;
    struct dfs_w_edit edit;
    bool is_unfinished;
    const struct dfs_w_property *properties; /* with is_whole; copied */
    uint32_t properties_count;
};
/* All but the first need `file`. They use cached plans, so the result's item may be stale, and read exact ranges. */
enum dfs_get_use {
    DFS_GET_DOWNLOAD,
    DFS_GET_OPEN_FILE,
    DFS_GET_AHEAD, /* one block at a time is exempt from `parallel`, so the caller must limit these */
    DFS_GET_PLAN,  /* only caches the plan, and pushes nothing */
    /* For a pull of a PUT, whose blocks may hold all slots and reservations. It needs neither, and uses `kept_bytes`. */
    DFS_GET_FOR_PUT,
};
struct dfs_client_get {
    const char *path;
    uint64_t version; /* 0: newest */
    uint64_t sink;    /* for env.local.push */
    uint64_t first;   /* range, inclusive; last DFS_SIZE_UNKNOWN: to the end */
    uint64_t last;
    bool ordered;     /* pushes in ascending order (standard output) */
    bool skips_holes; /* not with `ordered`: what is never pushed reads as zeros. The last byte is always pushed */
    /* This one, wherever it is now, also in the trash; zeros: what is at the path. */
    struct dfs_id file;
    enum dfs_get_use use;
    struct dfs_id prefer; /* a block that this data server has is read only from there; zeros: none */
};
/*
 * Pushes a backup of the metadata (core/wire/backup.h) in ascending order, and always finishes the sink. The sink has
 * to verify it (core/meta/journal/archive.h). Once the sink is committed, the result has the BACKUP_END, even if the
 * server then fails to record it. NOT_FOUND: the server has restarted or failed over, so start over with a new sink.
 */
struct dfs_client_backup {
    uint64_t sink;
    const enum dfs_backup_place *place; /* read once the sink is committed; NULL: DFS_BACKUP_ELSEWHERE */
};
struct dfs_client_cancel {
    uint64_t command;
};

/* Valid during env.local.answer only. `message` is the answer's decoded struct where there is one. */
struct dfs_client_result {
    enum dfs_status status;
    const char *words; /* what, where, what to do; never NULL */
    size_t head_bytes; /* of the verb and path with which `words` begin; a printer that shows its own skips them */
    enum dfs_reason reason;
    dfs_duration_ns retry_after_ns;
    /* DFS_MSG_... of `message`: PUT_DONE, GET_PLAN (its figures), TOKEN, KEPT, or what metadata answers to the command's request; 0: none. */
    uint32_t number;
    const void *message;
    /* PUT, GET, LOOK and changes of names: what is at the path now. Of a GET it has no texts. NULL: metadata did not say it. */
    const struct dfs_w_item *item;
    uint64_t bytes;        /* PUT, GET: of the file, or range */
    uint64_t copied_bytes; /* CLONE: those that were not shared */
    bool may_be_committed; /* a PUT has failed after it sent its commit, which may have taken effect or still may */
    uint16_t protocol;     /* of the latest connection to a metadata server; 0: there has been none */
};

/* Progress of a running PUT, GET or CLONE, for a progress bar; false when no such command runs. */
bool dfs_client_progress(const struct dfs_client *client, uint64_t id, uint64_t *ret_done_bytes,
                         uint64_t *ret_total_bytes);

/* How much of its source a running PUT has stored, from the beginning on. Those bytes are asked for again only if metadata or servers lose them. Returns whether
 * more is on its way; false also when no such PUT runs. */
bool dfs_client_put_stored(struct dfs_client *client, uint64_t id, uint64_t *ret_bytes);
/* The source has given stored bytes away. The PUT does not begin again any more: if metadata forgets it, it goes on with the blocks that are stored. */
void dfs_client_put_gave(struct dfs_client *client, uint64_t id);

/* Whether a running PUT syncs its blocks, by request or by the cluster's setting. false while that is not known. */
bool dfs_client_put_is_sync(const struct dfs_client *client, uint64_t id);

/* When a PUT last failed with NO_SPACE, or 0 if that was more than DFS_CLIENT_FULL_NS ago. Until then, the edits of a
 * long-lived client do not wait for space again. */
#define DFS_CLIENT_FULL_NS (600 * DFS_SECONDS)
dfs_time_ns dfs_client_full_at(const struct dfs_client *client);

/* The file ID of a running PUT or CLONE. false: it has none yet, or no such PUT runs. */
bool dfs_client_put_file(const struct dfs_client *client, uint64_t id, struct dfs_id *ret_file);

/* What a running GET reads, without texts. NULL: no such command runs, or it is not known yet, or metadata did not say it. */
const struct dfs_w_item *dfs_client_item(const struct dfs_client *client, uint64_t id);

/* While this is set, and once any command has succeeded, none gives up for lack of progress. It does not step the
 * client. */
void dfs_client_set_hard(struct dfs_client *client, bool is_hard);

/* The blocks of this version are being replaced. It does not step the client. */
void dfs_client_forget_plans(struct dfs_client *client, const struct dfs_id *file);

/* The token that is in use, "": none, and when it ends in seconds since 1970; 0: not known. */
const char *dfs_client_token(const struct dfs_client *client, uint64_t *ret_expires_s);

/* A SET_TOKEN with which another client would continue this one's login. The texts are valid until the next step. */
struct dfs_client_token dfs_client_credentials(const struct dfs_client *client);

/* Why the client is retrying, for people who wait: the auth or metadata server has never responded, or a command has
 * made no progress since its last error. NULL: no reason is known. */
const char *dfs_client_trouble(const struct dfs_client *client);

/* A number that grows whenever a command begins, makes progress or ends. While it stays the same, the client waits. */
uint64_t dfs_client_advances(const struct dfs_client *client);

/* Names the server that has yet to respond, also if nothing has failed. Returns `ret_words`, or NULL if the
 * client waits for no server, but perhaps for a local file. */
const char *dfs_client_awaited(const struct dfs_client *client, char ret_words[DFS_WORDS_BYTES_MAX]);

/* With DFS_UNSEALED_WARN: the warning, once any file was sent unencrypted; otherwise NULL. It is also traced as a note,
 * each time that encryption stops. */
const char *dfs_client_warning(const struct dfs_client *client);

/* Commands that run now. */
size_t dfs_client_running(const struct dfs_client *client);

/* The machines of this role, with the paths that each may take; the end is NULL. For tools. */
extern const struct dfs_gate *const dfs_client_gates[];

#endif
