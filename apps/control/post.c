#include "apps/control/post.h"

#include "core/base/assert.h"

#include <curl/curl.h>
#include <stdio.h>

/* The response may repeat the URL, so it is not kept. */
static size_t discard(char *, size_t size, size_t count, void *)
{
    return size * count;
}

static int on_progress(void *is_cancelled, curl_off_t, curl_off_t, curl_off_t, curl_off_t)
{
    return atomic_load((atomic_bool *)is_cancelled);
}

bool post_message(const char *url, const struct dfs_chat_message *message, atomic_bool *is_cancelled,
                  struct dfs_why *ret_why)
{
    char content_type[64];
    long code = 0;

    (void)snprintf(content_type, sizeof content_type, "Content-Type: %s", message->content_type);
    struct curl_slist *headers = curl_slist_append(nullptr, content_type);
    CURL *curl = curl_easy_init();

    DFS_ASSERT(curl != nullptr && headers != nullptr);
    (void)curl_easy_setopt(curl, CURLOPT_URL, url);
    (void)curl_easy_setopt(curl, CURLOPT_PROTOCOLS_STR, "http,https");
    (void)curl_easy_setopt(curl, CURLOPT_USERAGENT, "dfs-control");
    (void)curl_easy_setopt(curl, CURLOPT_HTTPHEADER, headers);
    (void)curl_easy_setopt(curl, CURLOPT_POSTFIELDS, message->body);
    (void)curl_easy_setopt(curl, CURLOPT_TIMEOUT, (long)POST_TIMEOUT_S);
    (void)curl_easy_setopt(curl, CURLOPT_NOSIGNAL, 1L);
    (void)curl_easy_setopt(curl, CURLOPT_WRITEFUNCTION, discard);
    (void)curl_easy_setopt(curl, CURLOPT_NOPROGRESS, 0L);
    (void)curl_easy_setopt(curl, CURLOPT_XFERINFOFUNCTION, on_progress);
    (void)curl_easy_setopt(curl, CURLOPT_XFERINFODATA, is_cancelled);
    const CURLcode result = curl_easy_perform(curl);

    (void)curl_easy_getinfo(curl, CURLINFO_RESPONSE_CODE, &code);
    curl_easy_cleanup(curl);
    curl_slist_free_all(headers);
    if (result != CURLE_OK)
        dfs_why_set(ret_why, "%s", curl_easy_strerror(result));
    else
        dfs_why_set(ret_why, "HTTP status %ld", code);
    return result == CURLE_OK && code >= 200 && code < 300;
}
