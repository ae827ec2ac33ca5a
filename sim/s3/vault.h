/*
 * vault.h - the bucket `vault`, with versioning and object lock. vault.c sends S3 requests, vault_files.c tries to
 * change the bucket by other means, and judge_vault.c judges the responses. The model of the tree judges each change.
 *
 * The steps of a scenario (steps.h) use a second vault, in which nothing is drawn.
 */
#ifndef DFS_SIM_S3_VAULT_H
#define DFS_SIM_S3_VAULT_H

#include "sim/s3/internal.h"

#define VAULT_PATH SIM_GATEWAY_ROOT "/vault" /* it also begins the directory of hard links to its files */

enum vault_verb {
    VAULT_PUT,
    VAULT_COPY,
    VAULT_GET,
    VAULT_HEAD,
    VAULT_DELETE,
    VAULT_RETAIN,
    VAULT_HOLD,
    VAULT_LIST,
    /* These are unsigned. */
    VAULT_PEEK,
    VAULT_PEEK_AT_FILE,
    /* These are for the bucket. */
    VAULT_CREATE,
    VAULT_VERSIONING,
    VAULT_LOCK,
    VAULT_POLICY,
    VAULT_LIFECYCLE,
};

/* An acknowledged version with an ID. */
struct vault_version {
    const char *key;
    const char *id;
    const char *content; /* NULL: a delete marker */
    bool may_be_gone;    /* a deletion has named it */
};

/* What a request says about locks. */
struct vault_locks {
    const char *mode; /* of the retention; NULL: none */
    uint64_t until_s;
    bool has_hold;
    bool bypasses;
};

struct vault_visit {
    struct sim_exchange exchange;
    struct sim_operation operation;
    struct sim_vault *vault;
    struct sim_s3_dice dice;
    enum vault_verb verb;
    const char *key;               /* or the prefix of a listing */
    struct vault_version *version; /* that it names, or copies; NULL: none */
    bool names_null;
    const char *content; /* that it stores */
    struct vault_locks locks;
    struct sim_node *gateway;
    void (*ended)(struct vault_visit *visit); /* called when it has been judged, before it is counted */
    struct vault_version *created;            /* by its response; NULL: none */

    /* Of a listing. */
    size_t known;          /* the number of versions when it began */
    bool *seen;            /* for each of these */
    const char *after_key; /* of the last entry; NULL: this is the first page */
    const char *after_id;
    bool has_more;
};

struct sim_vault {
    struct sim_s3 *s3;
    const char *bucket;
    struct sim_s3_dice dice;
    struct vault_visit **visits;
    size_t visits_count;
    uint32_t pending;
    struct vault_version **versions;
    size_t versions_count;
    bool was_rolled_back; /* acknowledged changes were lost, so IDs may have been used twice */
};

/* vault.c: adds its listener. NULL: the scenario has no requests for it, which sim_vault_free accepts. */
struct sim_vault *sim_vault_new(struct sim_s3 *s3);
struct sim_vault *sim_vault_new_idle(struct sim_s3 *s3, const char *bucket); /* it sends nothing by itself */
void sim_vault_free(struct sim_vault *vault);
const char *sim_vault_draw_key(struct sim_s3_dice *dice);

/* vault_request.c */
/* A request for the bucket, with the visit's method and credentials. */
struct sim_s3_draft sim_vault_draft(const struct vault_visit *visit);
/* Makes it one for the visit's key, with its version, content and locks. */
void sim_vault_describe_object(struct vault_visit *visit, struct sim_s3_draft *draft);
/* If the gateway is down, the visit ends at once, without a response. */
void sim_vault_send(struct vault_visit *visit, struct sim_s3_draft *draft);

/* vault_files.c */
void sim_vault_link(struct sim_vault *vault); /* gives one of its files a hard link outside */
void sim_vault_intrude(struct sim_vault *vault);

/* judge_vault.c: it also notes new versions, and the position of a listing. */
void sim_vault_judge(struct vault_visit *visit);

#endif
