/* auth.h - logins, certificates, access keys, and the roles of auth servers. See core/wire/schema.h. */
#ifndef DFS_CORE_WIRE_SCHEMA_AUTH_H
#define DFS_CORE_WIRE_SCHEMA_AUTH_H

#include "core/wire/schema/parts.h"

/* clang-format off */

#define DFS_FIELDS_M_LOGIN(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    TEXT(S, user, DFS_USER_BYTES_MAX) SECRET(S, password, DFS_PASSWORD_BYTES_MAX)
#define DFS_FIELDS_M_REFRESH(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    SECRET(S, token, DFS_TOKEN_BYTES_MAX)

/* expires_s: seconds since 1970, as in the token */
#define DFS_FIELDS_M_TOKEN(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    DFS_U64(NUM, S, expires_s) TEXT(S, scope, DFS_SCOPE_BYTES_MAX) SECRET(S, token, DFS_TOKEN_BYTES_MAX)

/* A client that has logged in asks for a credential, with which it can log in later without the password. Answered by
 * KEPT. */
#define DFS_FIELDS_M_KEEP(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) SECRET(S, token, DFS_TOKEN_BYTES_MAX)
#define DFS_FIELDS_M_KEPT(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    DFS_U64(NUM, S, expires_s) SECRET(S, credential, DFS_CREDENTIAL_BYTES_MAX)

/* As LOGIN, with the credential in place of the password. Answered by TOKEN. */
#define DFS_FIELDS_M_LOGIN_AGAIN(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    TEXT(S, user, DFS_USER_BYTES_MAX) SECRET(S, credential, DFS_CREDENTIAL_BYTES_MAX)

/* Auth servers negotiate no protocol version. `reserved` says what the sender wants: the keys, */
#define DFS_WANTS_KEYS_2 1
/* an AUTH_REPORT for the metadata leader, */
#define DFS_WANTS_AUTH_REPORT 2
/* or an empty ECHO. */
#define DFS_WANTS_ECHO 3
#define DFS_FIELDS_M_KEYS_GET(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) DFS_U8(NUM, S, reserved)
#define DFS_FIELDS_M_KEYS(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    LIST(S, keys, token_key, DFS_TOKEN_KEYS_MAX)

/* As KEYS, in reply to DFS_WANTS_KEYS_2. release: see core/wire/release.h. serves_s: for how long a secondary still
 * serves logins without its primary; 0: it is the primary. */
#define DFS_FIELDS_M_KEYS_2(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    LIST(S, keys, token_key, DFS_TOKEN_KEYS_MAX) DFS_U32(NUM, S, release) DFS_U64(NUM, S, serves_s)

/* A host asks for the certificate of a data server, for its public key (PEM). user and secret are those of a join
 * token.
 * A node asks with both empty, on a connection with its present certificate, and gets the next one with the same id
 * and role. Answered by ENROLLED, or by STATUS when it is refused. */
#define DFS_FIELDS_M_ENROLL(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    TEXT(S, user, DFS_USER_BYTES_MAX) SECRET(S, secret, DFS_PASSWORD_BYTES_MAX) TEXT(S, public_key, DFS_PEM_BYTES_MAX)

/* certificate: PEM, with the certificates between it and the CA. */
#define DFS_FIELDS_M_ENROLLED(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    ID(S, cluster) ID(S, node) DFS_U64(NUM, S, expires_s) TEXT(S, certificate, DFS_CERTIFICATE_BYTES_MAX)

/* Reports and orders alternate; core/auth/README.md has the protocol, and core/auth/rank.h turns and editions.
 * edition: of the accounts and keys on its disk; 0: it has no complete copy. is_managed: as in its rank on disk.
 * settled: the edition that a primary asks to have recorded. recorded: as in its last order. cannot_write: its last
 * write failed. misses_primary: a secondary has not heard from it for DFS_AUTH_LEASE_NS. An order lets a managed server
 * serve logins for DFS_AUTH_LEASE_NS from when it sent the report. */
#define DFS_AUTH_REPORT_EVERY_NS (2 * DFS_SECONDS)
#define DFS_AUTH_LEASE_NS (5 * DFS_SECONDS)
#define DFS_FIELDS_M_AUTH_REPORT(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    DFS_BOOL(NUM, S, is_primary) DFS_BOOL(NUM, S, is_managed) DFS_U64(NUM, S, turn) DFS_U64(NUM, S, edition) \
    DFS_U64(NUM, S, settled) DFS_U64(NUM, S, recorded) DFS_BOOL(NUM, S, cannot_write) DFS_U64(NUM, S, wall_s) \
    DFS_BOOL(NUM, S, misses_primary)

/* is_primary: the receiver is at `primary`. turn, recorded: as auth_turn and auth_edition in the journal's HOSTS.
 * enforced: at most `recorded`; no managed server serves logins from an older edition.
 * has_wrong_clock: the receiver's tokens and revocations would be misdated, so it must make none.
 * quorum: so many auth servers, including the primary, must store an edition before it is recorded. */
#define DFS_FIELDS_M_AUTH_ORDER(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    DFS_BOOL(NUM, S, is_primary) DFS_BOOL(NUM, S, is_managed) DFS_U64(NUM, S, turn) DFS_U64(NUM, S, recorded) \
    DFS_U64(NUM, S, enforced) DFS_BOOL(NUM, S, has_wrong_clock) ADDR(S, primary) \
    TEXT(S, name, DFS_SERVER_NAME_BYTES_MAX) \
    DFS_U8(NUM, S, quorum)

#define DFS_BUCKET_BYTES_MAX 63

/* token: the gateway's own. An empty key asks only for the root. Answered by ACCESS_KEY_DONE. DENIED: the account is no
 * gateway. NOT_FOUND: there is no such key for this gateway.
 * author: instead of a key, the ID of an account that has one. The reply then has no secret, and its token only the
 * `modes` (r, w or rw) on the bucket. NOT_FOUND also if the account lacks r or w there. */
#define DFS_FIELDS_M_ACCESS_KEY(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    SECRET(S, token, DFS_TOKEN_BYTES_MAX) TEXT(S, key, DFS_ACCESS_KEY_BYTES_MAX) \
    DFS_U64(NUM, S, author) TEXT(S, bucket, DFS_BUCKET_BYTES_MAX) TEXT(S, modes, 2)

/* root: the directory of the gateway's buckets, without a '/' at either end. token: for the key's account, with this
 * scope, and bound to the gateway's certificate. It cannot be renewed. For an empty key, expires_s is the time now, and
 * the account is the gateway's. account_id: differs between accounts that have had the same name. */
#define DFS_FIELDS_M_ACCESS_KEY_DONE(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    TEXT(S, root, DFS_PATH_BYTES_MAX) TEXT(S, account, DFS_USER_BYTES_MAX) SECRET(S, secret, DFS_ACCESS_KEY_BYTES_MAX) \
    TEXT(S, scope, DFS_SCOPE_BYTES_MAX) DFS_U64(NUM, S, expires_s) SECRET(S, token, DFS_TOKEN_BYTES_MAX) \
    DFS_U64(NUM, S, account_id)

/* clang-format on */

#endif
