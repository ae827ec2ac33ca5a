#include "net_real/etcd/call.h"

#include "core/base/assert.h"
#include "core/base/cursor.h"
#include "core/base/mem.h"
#include "net_real/limits.h"
#include "net_real/os.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

/* Codes of gRPC (google.golang.org/grpc/codes) that etcd uses and that mean more than "try again". */
enum {
    GRPC_INVALID_ARGUMENT = 3,
    GRPC_PERMISSION_DENIED = 7,
    GRPC_RESOURCE_EXHAUSTED = 8,
    GRPC_OUT_OF_RANGE = 11,
    GRPC_UNAUTHENTICATED = 16
};

/* Before 8.0.0, the second request on a connection of plain HTTP/2 fails with "Error in the HTTP2 framing layer"
 * (https://github.com/curl/curl/issues/10634). */
#define CURL_KEEPS_PLAIN_HTTP2 0x080000

/* Callbacks of libcurl -------------------------------------------------------------------------------------------------- */

/* There is no function to read from the beginning again. So libcurl cannot repeat a request of which the server may have
 * got a part: it would be done twice, and the second answer would be wrong. */
static size_t on_send(char *room, size_t size, size_t count, void *ctx)
{
    struct dfs_etcd_call *call = ctx;
    const size_t rest = call->request->count - call->sent;
    const size_t taken = rest < size * count ? rest : size * count;

    memcpy(room, call->request->bytes + call->sent, taken);
    call->sent += taken;
    call->heard = dfs_os_mono();
    return taken;
}

static size_t on_body(char *bytes, size_t size, size_t count, void *ctx)
{
    struct dfs_etcd_call *call = ctx;
    const size_t more = size * count;

    call->heard = dfs_os_mono();
    if (more > DFS_ETCD_ANSWER_BYTES_MAX - call->answer_count)
        return 0; /* libcurl ends the call */
    if (call->answer_count + more > call->answer_room) {
        call->answer_room = 2 * (call->answer_count + more);
        call->answer = dfs_realloc_array(call->answer, call->answer_room, 1);
    }
    memcpy(call->answer + call->answer_count, bytes, more);
    call->answer_count += more;
    return more;
}

/* true: the line is "NAME: value"; then *ret_value is the value with the line's end. */
static bool is_header(const char *line, size_t count, const char *name, const char **ret_value, size_t *ret_count)
{
    size_t at = strlen(name);

    if (count <= at || strncasecmp(line, name, at) != 0 || line[at] != ':')
        return false;
    for (at++; at < count && line[at] == ' ';)
        at++;
    *ret_value = line + at;
    *ret_count = count - at;
    return true;
}

/* The result stands in the trailer, or in the header when there is no message. */
static size_t on_header(char *line, size_t size, size_t count, void *ctx)
{
    struct dfs_etcd_call *call = ctx;
    const char *value;
    size_t bytes;

    call->heard = dfs_os_mono();
    if (is_header(line, size * count, "grpc-status", &value, &bytes)) {
        char number[8];

        (void)snprintf(number, sizeof number, "%.*s", (int)bytes, value);
        call->grpc_status = (int)strtol(number, NULL, 10);
    } else if (is_header(line, size * count, "grpc-message", &value, &bytes)) {
        (void)snprintf(call->grpc_words, sizeof call->grpc_words, "%.*s", (int)bytes, value);
        call->grpc_words[strcspn(call->grpc_words, "\r\n")] = '\0';
    }
    return size * count;
}

/* Begin ----------------------------------------------------------------------------------------------------------------- */

void dfs_etcd_calls_prepare(void)
{
    const CURLcode code = curl_global_init(CURL_GLOBAL_DEFAULT);

    DFS_ASSERT(code == CURLE_OK);
}

void dfs_etcd_call_init(struct dfs_etcd_call *call)
{
    *call = (struct dfs_etcd_call){.easy = curl_easy_init()};
    DFS_ASSERT(call->easy != NULL);
    call->headers = curl_slist_append(NULL, "Content-Type: application/grpc");
    call->headers = curl_slist_append(call->headers, "TE: trailers");
    call->headers = curl_slist_append(call->headers, "Expect:");
    /* Only journal_ca is trusted. libcurl would add the CAs of the system. */
    (void)curl_easy_setopt(call->easy, CURLOPT_CAINFO, NULL);
    (void)curl_easy_setopt(call->easy, CURLOPT_CAPATH, NULL);
    (void)curl_easy_setopt(call->easy, CURLOPT_PRIVATE, call);
    (void)curl_easy_setopt(call->easy, CURLOPT_ERRORBUFFER, call->curl_words);
    (void)curl_easy_setopt(call->easy, CURLOPT_NOSIGNAL, 1L);
    (void)curl_easy_setopt(call->easy, CURLOPT_QUICK_EXIT,
                           1L);                            /* do not wait for a name server when a call is given up */
    (void)curl_easy_setopt(call->easy, CURLOPT_PROXY, ""); /* also none of the environment */
    (void)curl_easy_setopt(call->easy, CURLOPT_UPLOAD_BUFFERSIZE, (long)DFS_ETCD_UPLOAD_BYTES);
    (void)curl_easy_setopt(call->easy, CURLOPT_READFUNCTION, on_send);
    (void)curl_easy_setopt(call->easy, CURLOPT_READDATA, call);
    (void)curl_easy_setopt(call->easy, CURLOPT_WRITEFUNCTION, on_body);
    (void)curl_easy_setopt(call->easy, CURLOPT_WRITEDATA, call);
    (void)curl_easy_setopt(call->easy, CURLOPT_HEADERFUNCTION, on_header);
    (void)curl_easy_setopt(call->easy, CURLOPT_HEADERDATA, call);
}

void dfs_etcd_call_close(struct dfs_etcd_call *call)
{
    if (call->easy == NULL)
        return;
    DFS_ASSERT(!call->running);
    curl_easy_cleanup(call->easy);
    curl_slist_free_all(call->headers);
    dfs_free(call->answer);
    *call = (struct dfs_etcd_call){0};
}

static struct curl_blob blob_of(char *text)
{
    return (struct curl_blob){.data = text, .len = strlen(text), .flags = CURL_BLOB_COPY};
}

/* A connection is used again only with the certificates with which it was made. So new ones count from the next call on. */
static void set_identity(const struct dfs_etcd_call *call, const struct dfs_etcd_identity *identity)
{
    struct curl_blob ca = blob_of(identity->ca);
    struct curl_blob certificate = blob_of(identity->certificate);
    struct curl_blob key = blob_of(identity->key);

    (void)curl_easy_setopt(call->easy, CURLOPT_CAINFO_BLOB, &ca);
    (void)curl_easy_setopt(call->easy, CURLOPT_SSLCERT_BLOB, &certificate);
    (void)curl_easy_setopt(call->easy, CURLOPT_SSLKEY_BLOB, &key);
}

static void set_grpc(const struct dfs_etcd_call *call, bool is_plain)
{
    const bool is_single = is_plain && curl_version_info(CURLVERSION_NOW)->version_num < CURL_KEEPS_PLAIN_HTTP2;

    (void)curl_easy_setopt(call->easy, CURLOPT_POST, 1L);
    (void)curl_easy_setopt(call->easy, CURLOPT_HTTPHEADER, call->headers);
    (void)curl_easy_setopt(call->easy, CURLOPT_POSTFIELDSIZE_LARGE, (curl_off_t)call->request->count);
    (void)curl_easy_setopt(call->easy, CURLOPT_HTTP_VERSION,
                           is_plain ? (long)CURL_HTTP_VERSION_2_PRIOR_KNOWLEDGE : (long)CURL_HTTP_VERSION_2TLS);
    (void)curl_easy_setopt(call->easy, CURLOPT_FRESH_CONNECT, 0L);
    (void)curl_easy_setopt(call->easy, CURLOPT_FORBID_REUSE, is_single ? 1L : 0L);
}

/* etcd may take every connection of HTTP/2 for gRPC, so a page needs one of its own. */
static void set_page(const struct dfs_etcd_call *call)
{
    (void)curl_easy_setopt(call->easy, CURLOPT_HTTPGET, 1L);
    (void)curl_easy_setopt(call->easy, CURLOPT_HTTPHEADER, NULL);
    (void)curl_easy_setopt(call->easy, CURLOPT_HTTP_VERSION, (long)CURL_HTTP_VERSION_1_1);
    (void)curl_easy_setopt(call->easy, CURLOPT_FRESH_CONNECT, 1L);
    (void)curl_easy_setopt(call->easy, CURLOPT_FORBID_REUSE, 1L);
}

void dfs_etcd_call_begin(struct dfs_etcd_call *call, CURLM *multi, const char *server,
                         const struct dfs_etcd_identity *identity, const struct dfs_etcd_message *request)
{
    const bool is_plain = strncmp(server, "http://", 7) == 0;
    char url[DFS_ETCD_URL_BYTES];
    CURLMcode code;

    DFS_ASSERT(!call->running);
    call->running = true;
    call->heard = dfs_os_mono();
    call->request = request;
    call->sent = 0;
    call->server = server;
    call->answer_count = 0;
    call->grpc_status = -1;
    call->grpc_words[0] = call->curl_words[0] = '\0';
    (void)snprintf(url, sizeof url, "%s/%s", server, request->method);
    (void)curl_easy_setopt(call->easy, CURLOPT_URL, url);
    if (request->bytes != NULL)
        set_grpc(call, is_plain);
    else
        set_page(call);
    if (!is_plain)
        set_identity(call, identity);
    code = curl_multi_add_handle(multi, call->easy);
    DFS_ASSERT(code == CURLM_OK);
}

/* End ------------------------------------------------------------------------------------------------------------------- */

/* The server's own answer, as a status with words. */
static void explain_answer(const struct dfs_etcd_call *call, const struct dfs_etcd_identity *identity,
                           struct dfs_etcd_outcome *outcome)
{
    const char *said = call->grpc_words[0] != '\0' ? call->grpc_words : "no reason given";

    outcome->status = DFS_UNAVAILABLE;
    if (call->grpc_status == GRPC_PERMISSION_DENIED || call->grpc_status == GRPC_UNAUTHENTICATED ||
        (call->grpc_status == GRPC_INVALID_ARGUMENT && strstr(said, "user") != NULL)) {
        outcome->status = DFS_DENIED;
        (void)snprintf(outcome->words, sizeof outcome->words,
                       "etcd denies access to the user \"%.64s\" (the client certificate's common name); grant it a "
                       "role with readwrite on the prefix dfs/ (%.60s)",
                       identity != NULL ? identity->user : "", said);
    } else if (call->grpc_status == GRPC_RESOURCE_EXHAUSTED && strstr(said, "space") != NULL) {
        outcome->status = DFS_NO_SPACE;
        (void)snprintf(
            outcome->words, sizeof outcome->words,
            "the etcd database is full; unless dfs-control manages it, run etcdctl compact, etcdctl defrag and etcdctl alarm disarm (%.100s)",
            said);
    } else if (call->grpc_status == GRPC_OUT_OF_RANGE && call->request->names_revision) {
        outcome->status = strstr(said, "compacted") != NULL ? DFS_EXISTS : DFS_NOT_FOUND;
    } else if (strstr(said, "too large") != NULL || strstr(said, "larger than max") != NULL) {
        outcome->status = DFS_TOO_LARGE;
        (void)snprintf(
            outcome->words, sizeof outcome->words,
            "etcd rejected a request of %zu bytes; start etcd with --max-request-bytes 1572864 or more (%.80s)",
            call->request->count, said);
    } else {
        (void)snprintf(outcome->words, sizeof outcome->words, "etcd at %.80s: %.150s", call->server, said);
    }
}

static void explain_silence(const struct dfs_etcd_call *call, CURLcode code, struct dfs_etcd_outcome *outcome)
{
    const char *said = call->curl_words[0] != '\0' ? call->curl_words : curl_easy_strerror(code);

    outcome->status = DFS_UNAVAILABLE;
    outcome->not_sent = call->sent < call->request->count && code != CURLE_OPERATION_TIMEDOUT;
    if (code == CURLE_OK)
        said = "the server at this address is not an etcd server; check \"journal_servers\"";
    else if (code == CURLE_OPERATION_TIMEDOUT)
        said = "timed out waiting for a response";
    (void)snprintf(outcome->words, sizeof outcome->words, "etcd at %.80s: %.150s", call->server, said);
}

void dfs_etcd_call_end(struct dfs_etcd_call *call, CURLM *multi, CURLcode code,
                       const struct dfs_etcd_identity *identity, struct dfs_etcd_outcome *ret_outcome)
{
    long http = 0;

    DFS_ASSERT(call->running);
    if (code ==
        CURLE_OPERATION_TIMEDOUT) /* whoever is silent now may be silent for long: never use this connection again */
        (void)curl_easy_setopt(call->easy, CURLOPT_FORBID_REUSE, 1L);
    (void)curl_easy_getinfo(call->easy, CURLINFO_RESPONSE_CODE, &http);
    (void)curl_multi_remove_handle(multi, call->easy);
    call->running = false;
    *ret_outcome = (struct dfs_etcd_outcome){.status = DFS_OK};
    if (code == CURLE_OK && http == 200 && call->request->bytes == NULL) {
        ret_outcome->bytes = call->answer;
        ret_outcome->count = call->answer_count;
        return;
    }
    if (code != CURLE_OK || http != 200 || call->grpc_status < 0)
        explain_silence(call, code, ret_outcome);
    else if (call->grpc_status > 0)
        explain_answer(call, identity, ret_outcome);
    else if (call->answer_count < DFS_ETCD_HEAD_BYTES || call->answer[0] != 0 ||
             dfs_load_be32(call->answer + 1) != call->answer_count - DFS_ETCD_HEAD_BYTES)
        explain_silence(call, CURLE_OK, ret_outcome);
    if (ret_outcome->status != DFS_OK)
        return;
    ret_outcome->bytes = call->answer + DFS_ETCD_HEAD_BYTES;
    ret_outcome->count = call->answer_count - DFS_ETCD_HEAD_BYTES;
}
