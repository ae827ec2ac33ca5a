/*
 * registry.h - the accounts and signing keys of this server, and its rank.
 *
 * They are read from the disk at the start. A command changes a copy; the copy counts, and the command is answered, when it is on the disk. So an answer
 * is never taken back by a crash. Commands run one at a time, in the order in which they came. A server that follows another one refuses them. Its changes are
 * whole texts of the first server.
 */
#ifndef DFS_CORE_AUTH_REGISTRY_H
#define DFS_CORE_AUTH_REGISTRY_H

#include "core/auth/accounts.h"
#include "core/auth/counters.h"
#include "core/auth/keys.h"
#include "core/auth/rank.h"
#include "core/auth/store.h"
#include "core/auth/token.h"
#include "core/wire/message.h"

/* The files that auth keeps on its disk. Each family has a store of its own. */
enum dfs_auth_family { DFS_AUTH_ACCOUNTS, DFS_AUTH_KEYS, DFS_AUTH_RANK, DFS_AUTH_FAMILY_COUNT };

/* How long a change waits for the metadata leader, before it is written and again after. This covers a failover. */
#define DFS_AUTH_LEADER_WAIT_NS (10 * DFS_SECONDS)

struct dfs_auth_registry {
    const struct dfs_env *env;
    const struct dfs_auth_config *config;
    const struct dfs_auth_clock *clock;
    struct dfs_auth_counters *counters;

    struct dfs_accounts accounts;
    struct dfs_signing_keys keys;
    bool accounts_loaded;
    bool keys_loaded;
    const char *failure;     /* not NULL: accounts or keys cannot be read, and this is why */
    enum dfs_status refused; /* not OK: the directory belongs to another server or cluster */
    char refused_words[DFS_WORDS_BYTES_MAX];
    struct dfs_verifier *verifier; /* of tokens that are to be renewed */
    uint64_t issued_s;             /* the latest clock reading at which a token or credential was issued */
    uint64_t removed_s; /* later than the date of every token of the accounts that this process has removed */

    struct dfs_auth_rank rank;
    bool rank_known;
    bool is_promoting;                   /* rank_next makes this secondary the primary, and is being written */
    uint8_t traced_role;                 /* enum dfs_auth_role */
    dfs_time_ns heard_at;                /* as rank.heard_s, by the monotonic clock */
    char elsewhere[DFS_WORDS_BYTES_MAX]; /* FOLLOWS: where accounts and keys are changed */

    struct dfs_m_auth_order order; /* the metadata leader's last, without its name; all zeros: none yet */
    dfs_time_ns order_at;          /* when it came, or else when the rank was read; monotonic */
    dfs_time_ns lease_until;       /* a managed server serves logins until then; monotonic */
    dfs_time_ns quiet_until;       /* a managed server that has just started waits for an order until then */
    bool is_obeying;               /* a job for it is queued */
    bool is_outranked;             /* that job steps down in any case */
    struct dfs_addr primary;       /* to follow instead of the configured one; port 0: none */
    char primary_name[DFS_HOST_TEXT_BYTES];

    struct dfs_buf_pool pool;
    struct dfs_auth_store accounts_store;
    struct dfs_auth_store keys_store;
    struct dfs_auth_store rank_store;
    struct dfs_list jobs; /* commands that wait for the disk; the first is under way */
    size_t jobs_count;
    struct dfs_accounts accounts_next; /* what the job under way writes */
    struct dfs_signing_keys keys_next;
    struct dfs_auth_rank rank_next;
    size_t texts;                  /* of dfs_auth_registry_write that are not on the disk yet */
    enum dfs_status texts_failure; /* of the newest one that failed; OK: none since the caller has reset it */
    bool cannot_write;             /* the last write failed */
    dfs_time_ns probe_at;          /* from then on, an order makes a managed server rewrite its rank to test the disk */
    dfs_time_ns presence_at;       /* when the directory is listed next; DFS_NEVER: that is under way */
    bool stopping;
    uint64_t stop_command; /* answered when all jobs have ended; 0: none */

    /* Takes over the answer to a change that is on the disk; false: it is given at once. NULL: always. */
    bool (*holds)(void *ctx, uint64_t command);
    /* Whether the quorum of the last order is responding, and has this edition. NULL: it is. */
    bool (*has_quorum)(void *ctx, uint64_t edition);
    void *holds_ctx;
};

/* `audience` is the text of the cluster's id. The caller owns all arguments, and keeps them until the registry is closed. */
void dfs_auth_registry_init(struct dfs_auth_registry *registry, const struct dfs_env *env,
                            const struct dfs_auth_config *config, const struct dfs_auth_clock *clock,
                            struct dfs_auth_counters *counters, const char *audience);
void dfs_auth_registry_close(struct dfs_auth_registry *registry);

/* Begins to read accounts and keys. */
void dfs_auth_registry_load(struct dfs_auth_registry *registry);
void dfs_auth_registry_on_disk(struct dfs_auth_registry *registry, const struct dfs_disk_done *done);
void dfs_auth_registry_on_command(struct dfs_auth_registry *registry, uint64_t id, uint32_t code, const void *argument);

/* Answers a command, such as a change that `holds` has taken over. `words` NULL: those of the status. */
void dfs_auth_registry_answer(struct dfs_auth_registry *registry, uint64_t command, enum dfs_status status,
                              const char *words);

/* Takes the place that the metadata leader assigns, in reply to a report sent at `asked_at` (monotonic). `is_obeying`
 * is set until the rank is written, or that failed. */
void dfs_auth_registry_obey(struct dfs_auth_registry *registry, const struct dfs_m_auth_order *order,
                            dfs_time_ns asked_at);

/* Refuses changes that have waited too long for the metadata leader, and rewrites files that were deleted. Returns
 * the next deadline, by clock->now. */
dfs_time_ns dfs_auth_registry_step(struct dfs_auth_registry *registry);

/* The edition of the accounts and keys if they are complete, or else 0. */
uint64_t dfs_auth_registry_whole_edition(const struct dfs_auth_registry *registry);

/* This managed primary has had no order for follow_limit, so it may have been replaced long ago. */
bool dfs_auth_registry_is_cut_off(const struct dfs_auth_registry *registry);

/* Replaces a family with one part of a copy from the primary; `texts` and `texts_failure` report the result. After a
 * failure the remaining parts are skipped, so that the rank never describes accounts or keys that were not written. */
void dfs_auth_registry_write(struct dfs_auth_registry *registry, enum dfs_auth_family family,
                             struct dfs_lines *take_text);
void dfs_auth_registry_write_rank(struct dfs_auth_registry *registry, const struct dfs_auth_rank *rank);

/* How new accounts and keys are. */
uint64_t dfs_auth_registry_edition(const struct dfs_auth_registry *registry);

/* All changes that the first server made before these times are here. */
void dfs_auth_registry_heard(struct dfs_auth_registry *registry, dfs_time_ns mono, dfs_wall_ns wall);

/* For how long the first server may have made changes that are not here. 0: this is the first one. DFS_NEVER: there is no whole copy. */
dfs_duration_ns dfs_auth_registry_alone_ns(const struct dfs_auth_registry *registry);

/* Another server was made the first one. This one takes no more changes, notes that on its disk, and ends with the failure SUPERSEDED.
 * A managed one becomes a secondary instead. */
void dfs_auth_registry_replaced(struct dfs_auth_registry *registry);

/* Why this server gives out no public keys now; NULL: it does. A metadata server needs them before it can lead. */
const char *dfs_auth_registry_keys_refusal(const struct dfs_auth_registry *registry);

/* Why this server gives no tokens now; NULL: it does. A managed server also needs a lease for that. */
const char *dfs_auth_registry_refusal(const struct dfs_auth_registry *registry);

/* Accounts and keys are read, and auth is not stopping. Only then may the others be used. */
bool dfs_auth_registry_is_ready(const struct dfs_auth_registry *registry);

/* Seconds of the wall clock. */
static inline uint64_t dfs_auth_registry_now_s(const struct dfs_auth_registry *registry)
{
    return registry->clock->wall / DFS_SECONDS;
}

/* The later of now and `time_s`. A time more than token_leeway ahead came from a wrong clock, and is ignored. */
static inline uint64_t dfs_auth_registry_not_before(const struct dfs_auth_registry *registry, uint64_t time_s)
{
    const uint64_t now_s = dfs_auth_registry_now_s(registry);

    return time_s > now_s && time_s - now_s <= registry->config->token_leeway_ns / DFS_SECONDS ? time_s : now_s;
}

/* Whether tokens that this key signed may still be valid. */
bool dfs_auth_registry_key_is_live(const struct dfs_auth_registry *registry, const struct dfs_signing_key *key);

/* dfs_verifier_check with the keys that are live now. */
enum dfs_status dfs_auth_registry_check_token(struct dfs_auth_registry *registry, const char *token, size_t count,
                                              dfs_duration_ns late, const uint8_t bearer[DFS_FINGERPRINT_BYTES],
                                              struct dfs_claims *ret_claims);

#endif
