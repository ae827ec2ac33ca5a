/* jws.h for libjwt 1.10 to 2.x. */
#include "core/auth/jws.h"

#include "core/base/assert.h"

#include <jwt.h>
#include <string.h>

char *dfs_jws_sign(const char *kid, const char *claims_json, const char *private_pem)
{
    jwt_t *jwt = NULL;

    DFS_ASSERT(jwt_new(&jwt) == 0);
    DFS_ASSERT(jwt_add_grants_json(jwt, claims_json) == 0 && jwt_add_header(jwt, "kid", kid) == 0);
    DFS_ASSERT(jwt_set_alg(jwt, JWT_ALG_ES256, (const unsigned char *)private_pem, (int)strlen(private_pem)) == 0);
    char *token = jwt_encode_str(jwt); /* libjwt's allocator is malloc */

    jwt_free(jwt);
    return token;
}

bool dfs_jws_verify(const char *token, const char *public_pem)
{
    jwt_t *jwt = NULL;

    if (jwt_decode(&jwt, token, (const unsigned char *)public_pem, (int)strlen(public_pem)) != 0)
        return false;
    /* libjwt verifies with the algorithm that the token names: HS256 with the public key as its secret passes. */
    const bool valid = jwt_get_alg(jwt) == JWT_ALG_ES256;

    jwt_free(jwt);
    return valid;
}
