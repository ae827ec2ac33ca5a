#include "apps/common/address.h"

#include "net_real/endpoint.h"
#include "net_real/real.h"

#include <arpa/inet.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>

struct parts {
    char host[DFS_ADDRESS_TEXT_BYTES];
    uint16_t port;
};

static enum dfs_status split(const char *text, struct parts *ret_parts, struct dfs_why *ret_why)
{
    const char *colon = strrchr(text, ':');
    const char *host = text;
    size_t count = colon == NULL ? 0 : (size_t)(colon - text);
    char *end = NULL;
    unsigned long port;

    if (count >= 2 && host[0] == '[' && host[count - 1] == ']') {
        host++;
        count -= 2;
    } else if (memchr(host, ':', count) != NULL) {
        count = 0; /* an IPv6 address without brackets: its port cannot be told from the rest */
    }
    if (count == 0 || strlen(text) >= DFS_ADDRESS_TEXT_BYTES) {
        dfs_why_set(ret_why, "invalid address \"%s\": expected HOST:PORT, such as \"127.0.0.1:7401\" or \"[::1]:7401\"",
                    dfs_quote_text(text).text);
        return DFS_BAD_CONFIG;
    }
    port = strtoul(colon + 1, &end, 10);
    if (colon[1] < '0' || colon[1] > '9' || *end != '\0' || port > UINT16_MAX) {
        dfs_why_set(ret_why, "\"%s\": the port must be a number from 0 to 65535", dfs_quote_text(text).text);
        return DFS_BAD_CONFIG;
    }
    memcpy(ret_parts->host, host, count);
    ret_parts->host[count] = '\0';
    ret_parts->port = (uint16_t)port;
    return DFS_OK;
}

enum dfs_status dfs_address_check(const char *text, struct dfs_why *ret_why)
{
    struct parts parts;

    return split(text, &parts, ret_why);
}

enum dfs_status dfs_address_resolve(const char *text, struct dfs_addr *ret_addr, struct dfs_why *ret_why)
{
    struct dfs_addr addrs[DFS_ENDPOINTS_MAX];
    const char *why = NULL;
    struct parts parts;
    enum dfs_status status = split(text, &parts, ret_why);

    if (status != DFS_OK)
        return status;
    if (dfs_endpoint_look_up(parts.host, addrs, &why) == 0) {
        dfs_why_set(ret_why, "\"%s\": %s", dfs_quote_text(parts.host).text, why);
        return DFS_UNREACHABLE;
    }
    *ret_addr = addrs[0];
    ret_addr->port = parts.port;
    return DFS_OK;
}

static bool is_number(const char *host)
{
    uint8_t bytes[sizeof(struct in6_addr)];

    return inet_pton(AF_INET, host, bytes) == 1 || inet_pton(AF_INET6, host, bytes) == 1;
}

enum dfs_status dfs_address_name(const char *text, struct dfs_real *real, const struct dfs_addr *known,
                                 struct dfs_addr *ret_addr, struct dfs_why *ret_why)
{
    struct parts parts;
    const enum dfs_status status = split(text, &parts, ret_why);

    if (status != DFS_OK)
        return status;
    if (is_number(parts.host))
        return dfs_address_resolve(text, ret_addr, ret_why);
    *ret_addr = dfs_real_name(real, parts.host, parts.port, known);
    return DFS_OK;
}

bool dfs_address_is_ipv4(const struct dfs_addr *addr)
{
    static const uint8_t prefix[12] = {[10] = 0xff, [11] = 0xff};

    return memcmp(addr->ip, prefix, sizeof prefix) == 0;
}

void dfs_address_print(const struct dfs_addr *addr, char ret_text[DFS_ADDRESS_TEXT_BYTES])
{
    char host[INET6_ADDRSTRLEN] = "";

    if (dfs_address_is_ipv4(addr)) {
        (void)inet_ntop(AF_INET, addr->ip + 12, host, sizeof host);
        (void)snprintf(ret_text, DFS_ADDRESS_TEXT_BYTES, "%s:%u", host, addr->port);
    } else {
        (void)inet_ntop(AF_INET6, addr->ip, host, sizeof host);
        (void)snprintf(ret_text, DFS_ADDRESS_TEXT_BYTES, "[%s]:%u", host, addr->port);
    }
}

bool dfs_address_is_wildcard(const struct dfs_addr *addr)
{
    static const struct dfs_addr v6;
    static const uint8_t v4[16] = {[10] = 0xff, [11] = 0xff};

    return memcmp(addr->ip, v6.ip, sizeof addr->ip) == 0 || memcmp(addr->ip, v4, sizeof v4) == 0;
}

bool dfs_address_is_loopback(const struct dfs_addr *addr)
{
    static const uint8_t one[16] = {[15] = 1};

    return dfs_address_is_ipv4(addr) ? addr->ip[12] == 127 : memcmp(addr->ip, one, sizeof one) == 0;
}
