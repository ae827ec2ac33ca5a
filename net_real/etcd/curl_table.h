/*
 * curl_table.h - the functions of libcurl, loaded when a log is opened.
 *
 * libcurl brings thirty other libraries with it. A metadata server whose journal is local does without them.
 */
#ifndef DFS_NET_REAL_ETCD_CURL_TABLE_H
#define DFS_NET_REAL_ETCD_CURL_TABLE_H

#include "core/base/limits.h"
#include "core/base/status.h"

#include <curl/curl.h>

#define DFS_CURL_FUNCTIONS(X) \
    X(global_init) \
    X(version_info) \
    X(slist_append) \
    X(slist_free_all) \
    X(easy_init) \
    X(easy_setopt) \
    X(easy_getinfo) \
    X(easy_strerror) \
    X(easy_cleanup) \
    X(multi_init) \
    X(multi_setopt) \
    X(multi_add_handle) \
    X(multi_remove_handle) \
    X(multi_perform) \
    X(multi_poll) \
    X(multi_wakeup) \
    X(multi_info_read) \
    X(multi_cleanup)

struct dfs_curl {
#define X(name) typeof(&curl_##name) name;
    DFS_CURL_FUNCTIONS(X)
#undef X
};

/* BAD_CONFIG: libcurl is not installed, or lacks something; ret_words says so. It stays loaded until the process ends. */
enum dfs_status dfs_curl_load(struct dfs_curl *ret_curl, char ret_words[DFS_WORDS_BYTES_MAX]);

#endif
