/*
 * site.h - the bucket `site`, with unsigned requests and settings that keep changing. site.c sends the requests, and
 * judge_site.c compares responses and removals with the files of the settings in the history.
 */
#ifndef DFS_SIM_S3_SITE_H
#define DFS_SIM_S3_SITE_H

#include "sim/s3/internal.h"

#define SITE_PATH SIM_GATEWAY_ROOT "/site/"
#define SITE_SETTINGS SIM_GATEWAY_UPLOADS "buckets/user-" SIM_GATEWAY_USER "/site/"
#define SITE_IMPORTED "pub-file" /* begins the keys that mounts write */
#define SITE_BLOCK "publicAccessBlock"
#define SITE_LARGE_BYTES 300

enum site_verb {
    /* These may be unsigned. */
    SITE_GET,
    SITE_LIST,
    SITE_PUT,
    SITE_DELETE,
    SITE_COPY,
    SITE_DELETE_BATCH,
    SITE_PREFLIGHT,
    /* These are the owner's. */
    SITE_UNTAG,
    SITE_GET_SETTING,
    SITE_PUT_SETTING,
    SITE_DELETE_SETTING,
    SITE_CREATE,
    SITE_DESTROY,
};

/* A document, and what it means. */
struct site_document {
    const char *kind;
    const char *text;
    /* Of a policy, by verb: the prefix of the keys. For PREFLIGHT, the origin of a CORS rule. NULL: none. */
    const char *allows[SITE_PREFLIGHT + 1];
    const char *expires; /* the prefix of a lifecycle rule; NULL: none */
    uint64_t days;       /* 0: it has a date in the past */
    bool needs_tag;
    bool needs_size;
    bool refuses_tags; /* a policy without s3:PutObjectTagging */
    bool restricts;    /* a public access block that disables the policy */
};

struct site_visit {
    struct sim_exchange exchange;
    struct sim_operation operation;
    struct sim_site *site;
    struct sim_s3_dice dice;
    enum site_verb verb;
    bool is_signed;
    bool has_tags;                          /* of a PUT */
    const char *key;                        /* or the prefix of a listing, or the origin of a preflight */
    const char *source;                     /* of a copy */
    const struct site_document *document;   /* for the verbs of settings */
    void (*next)(struct site_visit *visit); /* may be NULL */

    struct sim_node *gateway;
    size_t from;         /* the state of the history when it was sent */
    size_t oldest;       /* the first state whose settings may apply to it */
    size_t oldest_block; /* the same for the public access block */
    bool is_decided;     /* it can have no further effect */
    size_t applied;      /* of a request for a setting: the first state that fits its success; 0: none */
};

/* An UNLINK of a lifecycle rule, with the states of the history between its listing and its sending. */
struct site_unlink {
    const char *path;
    uint64_t version; /* 0: any */
    size_t from;
    size_t to;
};

struct sim_site {
    struct sim_s3 *s3;
    struct sim_s3_dice dice;
    const struct site_document *documents; /* the last has no kind */
    struct site_visit **visits;
    size_t visits_count;
    uint32_t pending;
    bool has_succeeded; /* some request */
    struct site_unlink *unlinks;
    size_t unlinks_count;
    size_t listed[SIM_GATEWAYS_MAX]; /* the state when the gateway last listed objects for expiry */
    dfs_wall_ns latest_wall;         /* of any leader that has answered a listing */
};

/* site.c: adds its listener. NULL: the scenario has no requests for it. All functions accept that as `site`. */
struct sim_site *sim_site_new(struct sim_s3 *s3);
void sim_site_free(struct sim_site *site);

/* judge_site.c */
void sim_site_note_sent(struct site_visit *visit); /* sets `from` and the oldest states */
void sim_site_judge_response(struct site_visit *visit);
/* These two return whether the object is the site's. */
bool sim_site_judge_creation(const struct sim_site *site, const struct sim_s3_name *name);
bool sim_site_judge_removal(const struct sim_site *site, const struct sim_s3_name *name);
/* An object that should expire, or the setting of a deleted bucket; NULL: none. */
const char *sim_site_leftover(const struct sim_site *site);

#endif
