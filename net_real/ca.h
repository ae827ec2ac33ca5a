/*
 * ca.h - the cluster's certificate authority, node certificates, and self-signed certificates of clients.
 *
 * Keys are P-256 (ES256): one core makes 31,000 signatures a second, and certificates have 600 bytes. A CA is valid
 * from a day before it is made, and so are all certificates that it signs, whenever and by whatever clock it signs them.
 */
#ifndef DFS_NET_REAL_CA_H
#define DFS_NET_REAL_CA_H

#include "core/env/env.h"

/* Validity of a CA. It is longer than the life of the machines, because replacing it means touching every host. */
#define DFS_CA_DAYS (20 * 365)

/* Validity of the certificates of clients, and of those of dfs_ca_issue. */
#define DFS_CERT_DAYS (5 * 365)

/* A certificate and its private key as PEM texts, each ended with a NUL. */
struct dfs_cert {
    char *certificate;
    char *key;
};

/* Wipes the key and frees both. Harmless on a zeroed one. */
void dfs_cert_close(struct dfs_cert *cert);

/*
 * OpenSSL's reason, such as "key values mismatch", after dfs_ca_make, dfs_ca_issue, dfs_ca_sign, dfs_cert_self_signed
 * or dfs_cert_public_key has failed in this thread. Static memory, never NULL.
 */
const char *dfs_ca_reason(void);

/* Makes a new CA. `name` (at most 64 bytes) is for people. INTERNAL: OpenSSL failed, which is not expected. */
enum dfs_status dfs_ca_make(const char *name, struct dfs_cert *ret_ca);

/*
 * Makes the certificate of the node `node` with `role` (auth, meta, data) in `cluster`. It contains
 * URI:urn:dfs:CLUSTER:ROLE:NODE and is valid for servers and clients. It also contains localhost, for tools that
 * compare names.
 *
 * DFS_BAD_CONFIG  `ca` cannot be read or its key does not fit.
 */
enum dfs_status dfs_ca_issue(const struct dfs_cert *ca, enum dfs_role role, const struct dfs_id *cluster,
                             const struct dfs_id *node, struct dfs_cert *ret_cert);

/* The same, valid for `life_s` seconds from now. */
enum dfs_status dfs_ca_issue_for(const struct dfs_cert *ca, enum dfs_role role, const struct dfs_id *cluster,
                                 const struct dfs_id *node, uint64_t life_s, struct dfs_cert *ret_cert);

/*
 * Signs a certificate as dfs_ca_issue does, for a key pair of which only the public half (PEM) is known, valid for `life_s`
 * seconds from now. *ret_certificate is PEM with the certificates between it and the CA, to be freed with dfs_free.
 *
 * DFS_BAD_REQUEST  `public_key` is no key on P-256.
 * DFS_BAD_CONFIG   `ca` cannot be read or its key does not fit.
 */
enum dfs_status dfs_ca_sign(const struct dfs_cert *ca, const char *public_key, enum dfs_role role,
                            const struct dfs_id *cluster, const struct dfs_id *node, uint64_t life_s,
                            char **ret_certificate);

/* The same, and the certificate states `tenure`, unless that is all zeros. */
enum dfs_status dfs_ca_sign_tenure(const struct dfs_cert *ca, const char *public_key, enum dfs_role role,
                                   const struct dfs_id *cluster, const struct dfs_id *node, struct dfs_tenure tenure,
                                   uint64_t life_s, char **ret_certificate);

/* The tenure that an OpenSSL certificate states. If it states none, the tenure began when it was issued. */
struct x509_st;
struct dfs_tenure dfs_cert_tenure(const struct x509_st *x509);

/*
 * As dfs_ca_sign, for a server that its peers know by up to four IP addresses, such as an etcd member. All of its certificates have `id` as
 * their serial number, so that they can be revoked without a record of each.
 */
enum dfs_status dfs_ca_sign_host(const struct dfs_cert *ca, const char *public_key, const char *name,
                                 const struct dfs_id *id, const struct dfs_addr *addrs, size_t addrs_count,
                                 uint64_t life_s, char **ret_certificate);

/* Whether the PEM certificate names this IP address. */
bool dfs_cert_has_address(const char *pem, const struct dfs_addr *addr);

/* Whether the key of the first certificate in `ca_pem` has signed this one. Dates are not checked. */
bool dfs_cert_is_signed_by(const char *pem, const char *ca_pem);

/* Whether the PEM certificate's serial number is this ID. */
bool dfs_cert_has_serial(const char *pem, const struct dfs_id *id);

/* A revocation list of these serial numbers, in DER, to be freed with dfs_free. BAD_CONFIG: `signer` is unusable. */
enum dfs_status dfs_cert_revocation_list(const struct dfs_cert *signer, const struct dfs_id *ids, size_t count,
                                         uint8_t **ret_bytes, size_t *ret_count);

/* The public half of a private key, both PEM, to be freed with dfs_free. NULL: it is no private key. */
char *dfs_cert_public_key(const char *private_key);

/* When the first certificate begins and ends, in seconds since 1970. BAD_CONFIG: there is no certificate. */
enum dfs_status dfs_cert_dates(const char *pem, uint64_t *ret_begin_s, uint64_t *ret_end_s);

struct dfs_cert_life {
    uint64_t begin_s; /* since 1970 */
    uint64_t end_s;
    uint64_t lifetime_s; /* from its issue to its end; from begin_s if it does not state when it was issued */
};

/* Of the first certificate. BAD_CONFIG: there is none. */
enum dfs_status dfs_cert_life(const char *pem, struct dfs_cert_life *ret_life);
bool dfs_cert_is_valid_at(const struct dfs_cert_life *life, uint64_t now_s);

/* Whether to renew it: two thirds of its lifetime are over, or it is not valid. */
bool dfs_cert_is_due_at(const struct dfs_cert_life *life, uint64_t now_s);

/* Makes a client's certificate. It only proves that a client is the same as before. */
enum dfs_status dfs_cert_self_signed(const char *name, struct dfs_cert *ret_cert);

/* Computes the SHA-256 of the first certificate in DER. Tokens are bound to it. BAD_CONFIG: there is no certificate. */
enum dfs_status dfs_cert_fingerprint(const char *pem, uint8_t ret_fingerprint[DFS_FINGERPRINT_BYTES]);

#endif
