#include "net_real/log_servers.h"

#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define HTTPS "https://"
#define HTTP "http://"
#define HOST_CHARACTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789.-_"

static bool begins_with(const char *text, const char *begin)
{
    return strncmp(text, begin, strlen(begin)) == 0;
}

static bool is_port(const char *text)
{
    const size_t digits = strspn(text, "0123456789");
    const long port = digits > 0 && digits <= 5 ? strtol(text, NULL, 10) : 0;

    return text[digits] == '\0' && port > 0 && port <= UINT16_MAX;
}

/* HOST:PORT or [v6]:PORT. */
static bool is_place(const char *text)
{
    const bool is_v6 = text[0] == '[';
    const size_t host = is_v6 ? 1 + strspn(text + 1, "0123456789abcdefABCDEF:.") + 1 : strspn(text, HOST_CHARACTERS);

    return host > (is_v6 ? 2 : 0) && strlen(text) > host && (!is_v6 || text[host - 1] == ']') && text[host] == ':' &&
           is_port(text + host + 1);
}

static bool is_on_this_host(const char *place)
{
    const bool is_number = place[strspn(place, "0123456789.")] == ':'; /* 127.example.org may be anywhere */

    return (is_number && begins_with(place, "127.")) || begins_with(place, "localhost:") ||
           begins_with(place, "[::1]:");
}

/* NULL: the address is good. */
static const char *fault_of(const char *url)
{
    const bool is_plain = begins_with(url, HTTP);
    const char *place = url + strlen(is_plain ? HTTP : HTTPS);

    if (!is_plain && !begins_with(url, HTTPS))
        return "must begin with " HTTPS;
    if (!is_place(place))
        return "must be an address with a port, such as " HTTPS "10.0.0.1:2379";
    if (is_plain && !is_on_this_host(place))
        return "must begin with " HTTPS "; TLS is required unless the server is on this host";
    return NULL;
}

/* Copies one address. What cannot stand in one becomes "?", so that a message about it is one line. */
static void copy(const char *from, size_t count, char *ret_url)
{
    if (count > strlen(HTTPS) && from[count - 1] == '/')
        count--;
    for (size_t i = 0; i < count; i++)
        if (from[i] > ' ' && from[i] <= '~')
            ret_url[i] = from[i];
        else
            ret_url[i] = '?';
    ret_url[count] = '\0';
}

static enum dfs_status refuse(char *ret_words, const char *url, const char *fault)
{
    (void)snprintf(ret_words, DFS_WORDS_BYTES_MAX, "\"%.100s\" %s", url, fault);
    return DFS_BAD_CONFIG;
}

enum dfs_status dfs_log_servers_read(const char *text, struct dfs_log_servers *ret_servers,
                                     char ret_words[DFS_WORDS_BYTES_MAX])
{
    size_t count;

    ret_servers->count = 0;
    for (const char *at = text; *(at += strspn(at, " ,")) != '\0'; at += count) {
        char *url = ret_servers->urls[ret_servers->count];
        const char *fault;

        count = strcspn(at, " ,");
        if (ret_servers->count == DFS_LOG_SERVERS_MAX || count >= DFS_LOG_SERVER_BYTES) {
            (void)snprintf(ret_words, DFS_WORDS_BYTES_MAX, "must list at most %d servers, each shorter than %d bytes",
                           DFS_LOG_SERVERS_MAX, DFS_LOG_SERVER_BYTES);
            return DFS_BAD_CONFIG;
        }
        copy(at, count, url);
        fault = fault_of(url);
        if (fault != NULL)
            return refuse(ret_words, url, fault);
        for (unsigned i = 0; i < ret_servers->count; i++)
            if (strcmp(url, ret_servers->urls[i]) == 0)
                return refuse(ret_words, url, "is listed twice");
        ret_servers->count++;
    }
    if (ret_servers->count > 0)
        return DFS_OK;
    (void)snprintf(ret_words, DFS_WORDS_BYTES_MAX,
                   "must list at least one server, such as \"" HTTPS "10.0.0.1:2379," HTTPS "10.0.0.2:2379," HTTPS
                   "10.0.0.3:2379\"");
    return DFS_BAD_CONFIG;
}
