/*
 * vault.h - the bucket `vault`, with versioning and object lock. vault.c sends S3 requests, vault_files.c tries to
 * change the bucket by other means, and judge_vault.c judges the responses. The model of the tree judges each change.
 */
#ifndef DFS_SIM_S3_VAULT_H
#define DFS_SIM_S3_VAULT_H

#include "sim/s3/internal.h"

#define VAULT_PATH SIM_GATEWAY_ROOT "/vault" /* it also begins the directory of hard links to its files */

enum vault_verb {
    VAULT_PUT,
    VAULT_COPY,
    VAULT_GET,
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

struct vault_visit {
    struct sim_exchange exchange;
    struct sim_vault *vault;
    struct sim_s3_dice dice;
    enum vault_verb verb;
    const char *key;               /* or the prefix of a listing */
    struct vault_version *version; /* that it names, or copies; NULL: none */
    bool names_null;
    const char *content; /* that it stores */
    struct sim_node *gateway;

    /* Of a listing. */
    size_t known;          /* the number of versions when it began */
    bool *seen;            /* for each of these */
    const char *after_key; /* of the last entry; NULL: this is the first page */
    const char *after_id;
    bool has_more;
};

struct sim_vault {
    struct sim_s3 *s3;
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
void sim_vault_free(struct sim_vault *vault);
const char *sim_vault_draw_key(struct sim_s3_dice *dice);

/* vault_files.c */
void sim_vault_link(struct sim_vault *vault); /* gives one of its files a hard link outside */
void sim_vault_intrude(struct sim_vault *vault);

/* judge_vault.c: it also notes new versions, and the position of a listing. */
void sim_vault_judge(struct vault_visit *visit);

#endif
