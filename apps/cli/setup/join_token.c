#include "apps/cli/setup/join_token.h"

#include "apps/common/control/call.h"
#include "apps/common/os/file.h"
#include "core/auth/enroll.h"
#include "core/auth/token.h"
#include "core/base/hex.h"
#include "core/base/mac.h"
#include "core/base/mem.h"
#include "net_real/ca_fetch.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define RETRY_US 500000
#define PEM_FILE_BYTES_MAX (256 * 1024)
#define PEM_BEGIN "-----BEGIN CERTIFICATE-----"

/* Fingerprints ----------------------------------------------------------------------------------------------------- */

static enum dfs_status fingerprint_of_text(const char *text, const char *source, char ret_text[FINGERPRINT_TEXT_BYTES],
                                           struct dfs_why *ret_why)
{
    uint8_t bytes[DFS_FINGERPRINT_BYTES];
    const char *root = text;

    for (const char *at = text; (at = strstr(at, PEM_BEGIN)) != NULL; at++)
        root = at;
    const enum dfs_status status = dfs_cert_fingerprint(root, bytes);

    if (status == DFS_OK)
        dfs_hex_encode(bytes, sizeof bytes, ret_text);
    else
        dfs_why_set(ret_why, "%.300s: no certificate found in the file", source);
    return status;
}

enum dfs_status fingerprint_of_file(const char *file, char ret_text[FINGERPRINT_TEXT_BYTES], struct dfs_why *ret_why)
{
    DFS_OWNED char *text = NULL;
    const enum dfs_status status = dfs_file_read(file, PEM_FILE_BYTES_MAX, &text, NULL, ret_why);

    if (status != DFS_OK)
        return status;
    return fingerprint_of_text(text, file, ret_text, ret_why);
}

enum dfs_status fingerprint_of_ca(const char *ca, char ret_text[FINGERPRINT_TEXT_BYTES], struct dfs_why *ret_why)
{
    if (strstr(ca, PEM_BEGIN) != NULL)
        return fingerprint_of_text(ca, "the profile", ret_text, ret_why);
    return fingerprint_of_file(ca, ret_text, ret_why);
}

bool fingerprint_parse(const char *text, uint8_t ret_fingerprint[DFS_FINGERPRINT_BYTES])
{
    for (size_t i = 0; i < DFS_FINGERPRINT_BYTES; i++, text += 2) {
        text += strspn(text, ":");
        if (!dfs_hex_decode(text, 1, &ret_fingerprint[i]))
            return false;
    }
    return text[strspn(text, ":")] == '\0';
}

/* Tokens ----------------------------------------------------------------------------------------------------------- */

enum dfs_status join_token_make(const char *auth_config, const char *life, const char *fingerprint,
                                const char *replaced, bool has_last_replicas, char ret_token[JOIN_TOKEN_BYTES])
{
    char secret[MAKING_PASSWORD_BYTES];
    char random[MAKING_PASSWORD_BYTES];
    char name[JOIN_TOKEN_NAME_BYTES];
    const char *const arguments[] = {"user",      "add", name,       "--scope",   DFS_SCOPE_JOIN,
                                     "--expires", life,  "--config", auth_config, NULL};
    enum dfs_status rc;

    making_password(secret);
    making_password(random);
    if (replaced != NULL)
        (void)snprintf(name, sizeof name, DFS_REPLACE_PREFIX "%.36s-%.8s%s", replaced, random,
                       has_last_replicas ? JOIN_TOKEN_LAST_REPLICAS : "");
    else
        (void)snprintf(name, sizeof name, "join-%.8s", random);
    rc = making_run("dfs-auth", arguments, secret);
    if (rc == DFS_OK)
        (void)snprintf(ret_token, JOIN_TOKEN_BYTES, "%s.%s.%s", name, secret, fingerprint);
    dfs_wipe(secret, sizeof secret);
    return rc;
}

enum dfs_status join_token_parse(const char *text, struct join_token *ret_token, struct dfs_why *ret_why)
{
    const char *last = strrchr(text, '.');
    const char *first = strchr(text, '.');

    *ret_token = (struct join_token){.name = ""};
    if (first == NULL || first == last || first == text || last == first + 1 ||
        (size_t)(first - text) > DFS_USER_BYTES_MAX || (size_t)(last - first) > DFS_PASSWORD_BYTES_MAX ||
        !fingerprint_parse(last + 1, ret_token->fingerprint)) {
        dfs_why_set(ret_why,
                    "invalid join token: expected NAME.SECRET.FINGERPRINT; create one on the auth server's host with: "
                    "dfs cluster token");
        return DFS_BAD_USAGE;
    }
    memcpy(ret_token->name, text, (size_t)(first - text));
    memcpy(ret_token->secret, first + 1, (size_t)(last - first - 1));
    return DFS_OK;
}

enum dfs_status join_token_check_cluster(const struct join_token *token, const char *config_dir,
                                         struct dfs_why *ret_why)
{
    char text[FINGERPRINT_TEXT_BYTES];
    uint8_t fingerprint[DFS_FINGERPRINT_BYTES];
    char *ca = dfs_path_join(config_dir, "ca.pem");
    const bool differs = fingerprint_of_file(ca, text, NULL) == DFS_OK && fingerprint_parse(text, fingerprint) &&
                         memcmp(fingerprint, token->fingerprint, sizeof fingerprint) != 0;

    if (differs)
        dfs_why_set(ret_why, "this host belongs to another cluster: %s does not match the token", ca);
    dfs_free(ca);
    return differs ? DFS_WRONG_CLUSTER : DFS_OK;
}

/* Addresses -------------------------------------------------------------------------------------------------------- */

enum dfs_status cluster_address(const char *typed, unsigned step, char ret_text[DFS_ADDRESS_TEXT_BYTES],
                                struct dfs_why *ret_why)
{
    const char *colon = strrchr(typed, ':');
    const bool has_port = colon != NULL && (strchr(typed, ':') == colon || typed[0] == '[') && colon[1] != '\0' &&
                          strspn(colon + 1, "0123456789") == strlen(colon + 1);
    const bool is_bare_v6 = !has_port && colon != NULL && typed[0] != '[';
    const size_t host = has_port ? (size_t)(colon - typed) : strlen(typed);
    const unsigned long port = strtoul(has_port ? colon + 1 : DFS_PORT_AUTH, NULL, 10) + step;
    const int count = snprintf(ret_text, DFS_ADDRESS_TEXT_BYTES, "%s%.*s%s:%lu", is_bare_v6 ? "[" : "",
                               (int)(host < DFS_ADDRESS_TEXT_BYTES ? host : DFS_ADDRESS_TEXT_BYTES), typed,
                               is_bare_v6 ? "]" : "", port);

    if (count < 0 || count >= DFS_ADDRESS_TEXT_BYTES) {
        dfs_why_set(ret_why, "the host name is too long");
        return DFS_BAD_USAGE;
    }
    return dfs_address_check(ret_text, ret_why) == DFS_OK ? DFS_OK : DFS_BAD_USAGE;
}

enum dfs_status cluster_addresses(const char *typed, unsigned step, char ret_text[DFS_ADDRESS_LIST_BYTES],
                                  struct dfs_why *ret_why)
{
    struct dfs_address_list list;
    size_t bytes = 0;

    for (const char *at = typed; at != NULL;) {
        const char *comma = strchr(at, ',');
        char one[DFS_ADDRESS_TEXT_BYTES];
        char address[DFS_ADDRESS_TEXT_BYTES];

        (void)snprintf(one, sizeof one, "%.*s", comma != NULL ? (int)(comma - at) : (int)strlen(at), at);
        if (cluster_address(one, step, address, ret_why) != DFS_OK)
            return DFS_BAD_USAGE;
        if (bytes + strlen(address) + 2 > DFS_ADDRESS_LIST_BYTES) {
            dfs_why_set(ret_why, "the list of hosts is too long");
            return DFS_BAD_USAGE;
        }
        bytes +=
            (size_t)snprintf(ret_text + bytes, DFS_ADDRESS_LIST_BYTES - bytes, "%s%s", bytes > 0 ? "," : "", address);
        at = comma != NULL ? comma + 1 : NULL;
    }
    return dfs_address_list_read(ret_text, &list, ret_why) == DFS_OK ? DFS_OK : DFS_BAD_USAGE;
}

enum dfs_status cluster_ca(const char *servers, const uint8_t fingerprint[DFS_FINGERPRINT_BYTES],
                           struct dfs_ca_fetched *ret_ca, struct dfs_why *ret_why)
{
    struct dfs_address_list list;
    enum dfs_status status = dfs_address_list_read(servers, &list, ret_why);

    for (uint32_t i = 0; i < list.count && (i == 0 || status != DFS_OK); i++) {
        char words[DFS_WORDS_BYTES_MAX] = "";
        struct dfs_addr addr;

        status = dfs_address_resolve(list.at[i], &addr, ret_why);
        if (status == DFS_OK && (status = dfs_ca_fetch(&addr, fingerprint, ret_ca, words)) != DFS_OK)
            dfs_why_set(ret_why, "auth server %.100s: %s", list.at[i], words);
    }
    return status;
}

enum dfs_status join_token_find_agent(const struct join_token *token, const char *host, const char *advice,
                                      struct dfs_addr *ret_agent, struct dfs_ca_fetched *ca, struct dfs_why *ret_why)
{
    const dfs_time_ns began = dfs_real_mono();
    char words[DFS_WORDS_BYTES_MAX] = "";
    char text[DFS_ADDRESS_TEXT_BYTES];
    enum dfs_status status = cluster_address(host, 0, text, ret_why);

    if (status != DFS_OK || (status = dfs_address_resolve(text, ret_agent, ret_why)) != DFS_OK)
        return status;
    ret_agent->port = (uint16_t)(ret_agent->port - CONTROL_PORT_AGENT);
    dfs_free(ca->certificate);
    ca->certificate = nullptr;
    /* An agent that was idle starts to listen just after its first token was created. */
    while ((status = dfs_ca_fetch(ret_agent, token->fingerprint, ca, words)) == DFS_UNREACHABLE &&
           dfs_real_mono() - began < CONTROL_CALL_NS)
        (void)usleep(RETRY_US);
    if (status == DFS_WRONG_CLUSTER)
        dfs_why_set(ret_why, "%.200s belongs to another cluster than the token", host);
    else if (status != DFS_OK)
        dfs_why_set(ret_why, "%.200s: %s; check that %s, and that port %u is open", host, words, advice,
                    ret_agent->port);
    return status;
}
