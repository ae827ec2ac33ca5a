/* ask_auth.h - asks the authorization server one question and waits for the answer, for commands. */
#ifndef DFS_APPS_COMMON_ASK_AUTH_H
#define DFS_APPS_COMMON_ASK_AUTH_H

#include "core/auth/auth_client.h"
#include "core/conf/text.h"
#include "net_real/real.h"

/* Where auth is, and by which certificate this host is known there. */
struct dfs_auth_at {
    const char *servers; /* "auth1:7400", "auth1:7400,auth2:7400" */
    struct dfs_real_pem ca;
    struct dfs_real_pem certificate;
    struct dfs_real_pem key;
    dfs_duration_ns give_up_ns; /* auth is tried for so long; 0: 30 s */
};

/*
 * Sends the message `number` with its struct `body`, and blocks for as long as `at` allows. take(ctx, answer) is called if
 * auth answers with something else than a refusal; the answer is valid during the call.
 *
 * The status is that of auth's answer, or UNREACHABLE, WRONG_CLUSTER, BAD_CONFIG; then ret_why has the reason.
 */
enum dfs_status dfs_ask_auth(const struct dfs_auth_at *at, uint32_t number, const void *body,
                             void (*take)(void *ctx, const struct dfs_auth_client_answer *answer), void *ctx,
                             struct dfs_why *ret_why);

struct dfs_enrolled {
    struct dfs_id cluster;
    struct dfs_id node;
    char *certificate; /* PEM with its chain, to be freed with dfs_free */
};

/* Gets the certificate of a node for this public key (PEM). `token` and `secret` are those of a join token, both "" to
 * renew the certificate of `at`. Errors as above. */
enum dfs_status dfs_enroll(const struct dfs_auth_at *at, const char *token, const char *secret, const char *public_key,
                           struct dfs_enrolled *ret_enrolled, struct dfs_why *ret_why);

#endif
