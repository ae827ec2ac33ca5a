#include "net_real/net_tls_inside.h"

#include "core/base/assert.h"
#include "core/base/mem.h"
#include "net_real/limits.h"
#include "net_real/net_clear.h"
#include "net_real/pem.h"
#include "net_real/ca.h"

#include <errno.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/x509v3.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <time.h>

/* Header, content type and tag of a record, rounded up: RFC 8446, 5.2. */
#define RECORD_OVERHEAD 256
#define RECORD_BYTES_MAX 16384

/* AES-128 first: 3.5 GiB/s of a core against 3.2 and 2.5 for the others. */
#define CIPHERS "TLS_AES_128_GCM_SHA256:TLS_AES_256_GCM_SHA384:TLS_CHACHA20_POLY1305_SHA256"
#define GROUPS "X25519:P-256"
#define URI_PREFIX "urn:dfs:"

static enum dfs_status refuse(char ret_words[DFS_WORDS_BYTES_MAX], const char *what, const char *why)
{
    (void)snprintf(ret_words, DFS_WORDS_BYTES_MAX, "%.180s: %.60s", what, why);
    ERR_clear_error();
    return DFS_BAD_CONFIG;
}

static enum dfs_status refuse_unreadable(char ret_words[DFS_WORDS_BYTES_MAX], const char *what, int error)
{
    char why[64];

    (void)snprintf(why, sizeof why, "cannot be read: %s", strerror(error));
    return refuse(ret_words, what, why);
}

/* The socket below TLS: a BIO of our own ---------------------------------------------------------------------------- */

static struct dfs_tls_stream *stream_of(BIO *bio)
{
    return BIO_get_data(bio);
}

ssize_t dfs_tls_receive(struct dfs_tls_stream *stream, void *bytes, size_t count)
{
    struct iovec parts[2] = {{bytes, count}, {stream->in, stream->in_ahead}};
    struct msghdr message = {.msg_iov = parts, .msg_iovlen = 2};
    const size_t room = count + stream->in_ahead;
    ssize_t got;

    DFS_ASSERT(stream->in_at == stream->in_count);
    if (stream->drained)
        return -1;
    do
        got = stream->in != NULL ? recvmsg(stream->fd, &message, 0) : recv(stream->fd, bytes, count, 0);
    while (got < 0 && errno == EINTR);
    if (got < 0 && (errno == EAGAIN || errno == EWOULDBLOCK)) {
        stream->drained = true;
        return -1;
    }
    if (got < 0)
        stream->error = errno;
    else if (got == 0)
        stream->ended = true;
    else if ((size_t)got < room)
        stream->drained = true;
    stream->in_at = 0;
    stream->in_count = got > 0 && (size_t)got > count ? (size_t)got - count : 0;
    return got > 0 ? got - (ssize_t)stream->in_count : got;
}

static int wire_read(BIO *bio, char *bytes, int count)
{
    struct dfs_tls_stream *stream = stream_of(bio);
    const size_t left = stream->in_count - stream->in_at;
    ssize_t got;

    BIO_clear_retry_flags(bio);
    if (left > 0) {
        got = left < (size_t)count ? (ssize_t)left : count;
        memcpy(bytes, stream->in + stream->in_at, (size_t)got);
        stream->in_at += (size_t)got;
        return (int)got;
    }
    got = dfs_tls_receive(stream, bytes, (size_t)count);
    if (got < 0 && stream->drained)
        BIO_set_retry_read(bio);
    return (int)got;
}

/* Frees the output buffer when the kernel has taken all of it. So only streams that are stalled hold one. */
static void release_out(struct dfs_tls_stream *stream)
{
    if (stream->out != NULL && !stream->is_lent && stream->tls->spare == NULL)
        stream->tls->spare = stream->out;
    else
        dfs_free(stream->out);
    stream->out = NULL;
    stream->out_at = 0;
    stream->out_count = 0;
}

/* Keeps small records, and the rest of a full record that the kernel took in part. They leave with the next full record
 * or with dfs_tls_flush. */
bool dfs_tls_keep(struct dfs_tls_stream *stream, const void *bytes, size_t count)
{
    if (stream->out == NULL && !stream->is_lent) {
        stream->out = stream->tls->spare;
        stream->tls->spare = NULL;
    }
    if (stream->out == NULL)
        stream->out = dfs_alloc(DFS_REAL_OUT_BYTES);
    if (count > DFS_REAL_OUT_BYTES - stream->out_count)
        return false;
    memcpy(stream->out + stream->out_count, bytes, count);
    stream->out_count += count;
    return true;
}

/* A corked socket sends full segments only, each of several records; uncorking it sends the rest. */
static void cork(struct dfs_tls_stream *stream, bool on)
{
    const int value = on;

    if (stream->corked != on)
        (void)setsockopt(stream->fd, IPPROTO_TCP, TCP_CORK, &value, sizeof value);
    stream->corked = on;
}

ssize_t dfs_tls_send_parts(struct dfs_tls_stream *stream, const struct iovec *parts, unsigned count)
{
    const size_t kept = stream->out_count - stream->out_at;
    struct iovec all[4] = {{kept > 0 ? stream->out + stream->out_at : NULL, kept}};
    const struct msghdr message = {.msg_iov = all, .msg_iovlen = count + 1};
    size_t wanted = kept;
    ssize_t sent;

    DFS_ASSERT(count < sizeof all / sizeof all[0]);
    for (unsigned i = 0; i < count; i++) {
        all[i + 1] = parts[i];
        wanted += parts[i].iov_len;
    }
    do
        sent = kept == 0 && count == 1 ? send(stream->fd, parts->iov_base, parts->iov_len, MSG_NOSIGNAL)
                                       : sendmsg(stream->fd, &message, MSG_NOSIGNAL);
    while (sent < 0 && errno == EINTR);
    if (sent < 0 && (errno == EAGAIN || errno == EWOULDBLOCK))
        sent = 0;
    if (sent < 0) {
        stream->error = errno;
        return -1;
    }
    stream->full = (size_t)sent < wanted;
    if ((size_t)sent < kept) {
        stream->out_at += (size_t)sent;
        return 0;
    }
    release_out(stream);
    return sent - (ssize_t)kept;
}

/* Sends the kept bytes and then these. Returns how many of these the kernel did not take; -1: the stream is broken. */
static int send_record(struct dfs_tls_stream *stream, const char *bytes, int count)
{
    const struct iovec record = {(void *)(uintptr_t)bytes, (size_t)count};

    cork(stream, true);
    const ssize_t sent = dfs_tls_send_parts(stream, &record, 1);

    return sent < 0 ? -1 : count - (int)sent;
}

static int wire_write(BIO *bio, const char *bytes, int count)
{
    struct dfs_tls_stream *stream = stream_of(bio);
    int left = count;

    BIO_clear_retry_flags(bio);
    if (count >= RECORD_BYTES_MAX && !stream->full)
        left = send_record(stream, bytes, count);
    if (left < 0)
        return -1;
    if (left > 0 && !dfs_tls_keep(stream, bytes + count - left, (size_t)left)) {
        BIO_set_retry_write(bio);
        return -1;
    }
    return count;
}

static long wire_control(BIO *bio, int command, long number, void *pointer)
{
    (void)number;
    (void)pointer;
    if (command == BIO_CTRL_FLUSH)
        return 1; /* dfs_tls_flush sends it */
    if (command == BIO_CTRL_EOF)
        return stream_of(bio)->ended;
    return 0;
}

static BIO_METHOD *make_wire(void)
{
    BIO_METHOD *wire = BIO_meth_new(BIO_get_new_index() | BIO_TYPE_SOURCE_SINK, "dfs wire");

    DFS_ASSERT(wire != NULL);
    BIO_meth_set_read(wire, wire_read);
    BIO_meth_set_write(wire, wire_write);
    BIO_meth_set_ctrl(wire, wire_control);
    return wire;
}

enum dfs_tls_result dfs_tls_flush(struct dfs_tls_stream *stream)
{
    while (dfs_tls_has_output(stream)) {
        const ssize_t sent =
            send(stream->fd, stream->out + stream->out_at, stream->out_count - stream->out_at, MSG_NOSIGNAL);

        if (sent < 0 && errno == EINTR)
            continue;
        if (sent < 0 && (errno == EAGAIN || errno == EWOULDBLOCK))
            return DFS_TLS_AGAIN;
        if (sent < 0) {
            stream->error = errno;
            return DFS_TLS_BROKEN;
        }
        stream->out_at += (size_t)sent;
    }
    stream->full = false;
    release_out(stream);
    if (stream->stalled) {
        stream->stalled = false;
        return DFS_TLS_AGAIN;
    }
    cork(stream, false);
    return DFS_TLS_DONE;
}

/* Certificates ------------------------------------------------------------------------------------------------------ */

static BIO *open_pem(const struct dfs_tls_pem *pem, char **ret_text)
{
    *ret_text = dfs_pem_load(pem);
    return *ret_text == NULL ? NULL : BIO_new_mem_buf(*ret_text, -1);
}

static const char *name_of(const struct dfs_tls_pem *pem, const char *what)
{
    return pem->text == NULL && pem->path != NULL ? pem->path : what;
}

static bool is_given(const struct dfs_tls_pem *pem)
{
    return pem->text != NULL || pem->path != NULL;
}

/* Reads the next certificate. NULL: there is none, or it is damaged. */
static X509 *next_certificate(BIO *bio, bool *ret_damaged)
{
    X509 *cert;

    ERR_clear_error();
    cert = PEM_read_bio_X509(bio, NULL, dfs_pem_no_pass_phrase, NULL);
    *ret_damaged = cert == NULL && ERR_GET_REASON(ERR_peek_last_error()) != PEM_R_NO_START_LINE;
    ERR_clear_error();
    return cert;
}

/* Names the damaged certificate behind `good` others by its first line. */
static enum dfs_status refuse_damaged(char ret_words[DFS_WORDS_BYTES_MAX], const char *what, const char *text,
                                      unsigned good)
{
    const char *at = text;
    unsigned line = 1;
    char why[64];

    for (unsigned i = 0; at != NULL && i <= good; i++)
        at = strstr(at + (i > 0), "-----BEGIN");
    for (const char *byte = text; at != NULL && byte < at; byte++)
        line += *byte == '\n';
    (void)snprintf(why, sizeof why, "line %u: certificate %u is corrupt", line, good + 1);
    return refuse(ret_words, what, why);
}

/* Loads all certificates of the CA text. There are several while the CA is being replaced. */
static enum dfs_status load_ca(const struct dfs_tls_pem *pem, X509_STORE *store, char *ret_words)
{
    const char *what = name_of(pem, "CA certificate");
    char *text;
    BIO *bio = open_pem(pem, &text);
    enum dfs_status status = DFS_OK;
    unsigned count = 0;
    bool damaged = false;
    X509 *cert;

    if (bio == NULL)
        return refuse_unreadable(ret_words, what, errno);
    while ((cert = next_certificate(bio, &damaged)) != NULL) {
        count += X509_STORE_add_cert(store, cert) == 1;
        X509_free(cert);
    }
    if (damaged)
        status = refuse_damaged(ret_words, what, text, count);
    else if (count == 0)
        status = refuse(ret_words, what, "contains no certificate");
    BIO_free(bio);
    dfs_pem_free(text);
    return status;
}

/* The first certificate is the host's, the others are its chain. */
static enum dfs_status load_certificate(const struct dfs_tls_pem *pem, X509 **ret_cert, STACK_OF(X509) * *ret_chain,
                                        char *ret_words)
{
    const char *what = name_of(pem, "certificate");
    enum dfs_status status = DFS_OK;
    char *text;
    BIO *bio = open_pem(pem, &text);
    bool damaged = false;
    X509 *cert;

    if (bio == NULL)
        return refuse_unreadable(ret_words, what, errno);
    *ret_chain = sk_X509_new_null();
    *ret_cert = next_certificate(bio, &damaged);
    while (*ret_cert != NULL && (cert = next_certificate(bio, &damaged)) != NULL)
        sk_X509_push(*ret_chain, cert);
    if (damaged)
        status = refuse_damaged(ret_words, what, text, *ret_cert == NULL ? 0 : 1 + (unsigned)sk_X509_num(*ret_chain));
    else if (*ret_cert == NULL)
        status = refuse(ret_words, what, "contains no certificate");
    BIO_free(bio);
    dfs_pem_free(text);
    return status;
}

static enum dfs_status load_key(const struct dfs_tls_pem *pem, EVP_PKEY **ret_key, char *ret_words)
{
    const char *what = name_of(pem, "private key");
    char *text;
    BIO *bio = open_pem(pem, &text);

    if (bio == NULL)
        return refuse_unreadable(ret_words, what, errno);
    *ret_key = PEM_read_bio_PrivateKey(bio, NULL, dfs_pem_no_pass_phrase, NULL);
    BIO_free(bio);
    dfs_pem_free(text);
    return *ret_key != NULL ? DFS_OK : refuse(ret_words, what, "contains no private key");
}

static bool find_role(const char *text, size_t count, enum dfs_role *ret_role)
{
    for (enum dfs_role role = DFS_ROLE_AUTH; role <= DFS_ROLE_DATA; role++) {
        const char *name = dfs_role_name(role);

        if (strlen(name) == count && memcmp(name, text, count) == 0) {
            *ret_role = role;
            return true;
        }
    }
    return false;
}

struct identity {
    struct dfs_id cluster;
    struct dfs_id node;
    enum dfs_role role;
};

static bool parse_id(const char *text, struct dfs_id *ret_id)
{
    char one[DFS_ID_TEXT_BYTES];

    memcpy(one, text, sizeof one - 1);
    one[sizeof one - 1] = '\0';
    return dfs_id_parse(one, ret_id);
}

/* Reads CLUSTER:ROLE:NODE from `count` bytes. */
static bool parse_identity(const char *text, size_t count, struct identity *ret_identity)
{
    const size_t id_count = DFS_ID_TEXT_BYTES - 1;

    if (count < 2 * id_count + 2 || memchr(text, '\0', count) != NULL)
        return false;
    if (text[id_count] != ':' || text[count - id_count - 1] != ':')
        return false;
    return parse_id(text, &ret_identity->cluster) && parse_id(text + count - id_count, &ret_identity->node) &&
           find_role(text + id_count + 1, count - 2 * id_count - 2, &ret_identity->role);
}

/* true: the certificate has exactly one urn:dfs: name, and it is valid. */
static bool certificate_identity(X509 *cert, struct identity *ret_identity)
{
    GENERAL_NAMES *names = X509_get_ext_d2i(cert, NID_subject_alt_name, NULL, NULL);
    const size_t prefix = strlen(URI_PREFIX);
    unsigned ours = 0;
    bool good = false;

    for (int i = 0; i < sk_GENERAL_NAME_num(names); i++) {
        const GENERAL_NAME *name = sk_GENERAL_NAME_value(names, i);
        const char *text;
        size_t count;

        if (name->type != GEN_URI)
            continue;
        text = (const char *)ASN1_STRING_get0_data(name->d.uniformResourceIdentifier);
        count = (size_t)ASN1_STRING_length(name->d.uniformResourceIdentifier);
        if (count < prefix || memcmp(text, URI_PREFIX, prefix) != 0)
            continue;
        ours++;
        good = parse_identity(text + prefix, count - prefix, ret_identity);
    }
    GENERAL_NAMES_free(names);
    return good && ours == 1;
}

/* true: the identity belongs to this cluster, or this host does not know its cluster's id. */
static bool cluster_fits(const struct dfs_tls *tls, const struct identity *identity)
{
    return dfs_id_is_zero(&tls->cluster) || dfs_id_equal(&tls->cluster, &identity->cluster);
}

/* Returns an X509_V_ code. `chain`: the certificates between this one and the CA. */
static int verify(X509 *cert, STACK_OF(X509) * chain, X509_STORE *store, int purpose)
{
    X509_STORE_CTX *check = X509_STORE_CTX_new();
    int error = X509_V_ERR_UNSPECIFIED;

    if (check != NULL && X509_STORE_CTX_init(check, store, cert, chain) == 1 &&
        X509_STORE_CTX_set_purpose(check, purpose) == 1 && X509_verify_cert(check) == 1)
        error = X509_V_OK;
    else if (check != NULL)
        error = X509_STORE_CTX_get_error(check);
    X509_STORE_CTX_free(check);
    return error;
}

/* These errors mean that another CA signed the chain. All others (dates, purpose) are defects of a certificate of this
 * CA. */
static bool is_foreign(long verdict)
{
    return verdict == X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT || verdict == X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT_LOCALLY ||
           verdict == X509_V_ERR_DEPTH_ZERO_SELF_SIGNED_CERT || verdict == X509_V_ERR_SELF_SIGNED_CERT_IN_CHAIN ||
           verdict == X509_V_ERR_UNABLE_TO_VERIFY_LEAF_SIGNATURE || verdict == X509_V_ERR_CERT_SIGNATURE_FAILURE;
}

/* Checks the host's own certificate at the start. With a wrong one, every peer would refuse the host. Servers also
 * connect to each other, so it must be good for both sides. */
static enum dfs_status check_own(const struct dfs_tls *tls, X509 *cert, STACK_OF(X509) * chain, X509_STORE *store,
                                 const char *what, char *ret_words)
{
    const int as_server = verify(cert, chain, store, X509_PURPOSE_SSL_SERVER);
    const int as_client = verify(cert, chain, store, X509_PURPOSE_SSL_CLIENT);
    struct identity identity;

    if (as_server == X509_V_OK && as_client == X509_V_ERR_INVALID_PURPOSE)
        return refuse(ret_words, what, "lacks the extended key usage clientAuth");
    if (as_client == X509_V_OK && as_server == X509_V_ERR_INVALID_PURPOSE)
        return refuse(ret_words, what, "lacks the extended key usage serverAuth");
    if (is_foreign(as_server))
        return refuse(ret_words, what, "was not issued by the CA configured as \"ca\"");
    if (as_server != X509_V_OK || as_client != X509_V_OK)
        return refuse(ret_words, what, X509_verify_cert_error_string(as_server != X509_V_OK ? as_server : as_client));
    if (!certificate_identity(cert, &identity))
        return refuse(ret_words, what, "does not identify a dfs server (no URI:urn:dfs:... name)");
    if (!cluster_fits(tls, &identity))
        return refuse(ret_words, what, "is for another cluster");
    if (identity.role != tls->role)
        return refuse(ret_words, what, "is for another kind of server (auth, meta or data)");
    if (!dfs_id_equal(&identity.node, &tls->node))
        return refuse(ret_words, what, "is for a server with another node ID");
    return DFS_OK;
}

/* Contexts ---------------------------------------------------------------------------------------------------------- */

/* Accepts every certificate but remembers the result, which later decides between NODE and CLIENT. */
static int verify_any(X509_STORE_CTX *check, void *ctx)
{
    (void)ctx;
    if (X509_verify_cert(check) != 1 && X509_STORE_CTX_get_error(check) == X509_V_OK)
        X509_STORE_CTX_set_error(check, X509_V_ERR_UNSPECIFIED);
    ERR_clear_error();
    return 1;
}

static struct dfs_tls_stream *stream_of_ssl(const SSL *ssl)
{
    return SSL_get_app_data(ssl);
}

/* A client's check of each certificate of a chain. It changes nothing, and keeps the date for dfs_tls_explain. */
static int note_date(int good, X509_STORE_CTX *check)
{
    struct dfs_tls_stream *stream =
        stream_of_ssl(X509_STORE_CTX_get_ex_data(check, SSL_get_ex_data_X509_STORE_CTX_idx()));
    const X509 *cert = X509_STORE_CTX_get_current_cert(check);
    struct tm tm = {0};

    if (good || cert == NULL)
        return good;
    (void)ASN1_TIME_to_tm(X509_STORE_CTX_get_error(check) == X509_V_ERR_CERT_NOT_YET_VALID ? X509_get0_notBefore(cert)
                                                                                           : X509_get0_notAfter(cert),
                          &tm);
    (void)strftime(stream->refused_date, sizeof stream->refused_date, "%Y-%m-%d %H:%M UTC", &tm);
    return good;
}

struct session {
    struct dfs_tls_key key;
    struct dfs_list link;
    SSL_SESSION *session;
};

static void session_free(struct dfs_tls *tls, struct session *session)
{
    (void)dfs_map_remove(&tls->sessions, &session->key);
    dfs_list_remove(&session->link);
    SSL_SESSION_free(session->session);
    dfs_free(session);
}

static void session_forget(struct dfs_tls *tls, const struct dfs_tls_key *key)
{
    struct session *session = dfs_map_find(&tls->sessions, key);

    if (session != NULL)
        session_free(tls, session);
}

static void sessions_forget(struct dfs_tls *tls)
{
    struct dfs_list *link;

    while ((link = dfs_list_first(&tls->sessions_by_age)) != NULL)
        session_free(tls, dfs_container_of(link, struct session, link));
}

/* OpenSSL hands over a ticket from a server. Returning 1 keeps the reference. */
static int on_session(SSL *ssl, SSL_SESSION *take_session)
{
    struct dfs_tls_stream *stream = stream_of_ssl(ssl);
    struct dfs_tls *tls = stream->tls;
    struct session *session;

    if (stream->is_lent)
        return 0; /* servers of dfs send their ticket before any frame */
    if (SSL_get_SSL_CTX(ssl) != tls->contexts.client)
        return 0; /* the ticket belongs to certificates that were replaced meanwhile */
    session_forget(tls, &stream->key);
    if (tls->sessions.count >= DFS_TLS_SESSIONS_MAX)
        session_free(tls, dfs_container_of(dfs_list_first(&tls->sessions_by_age), struct session, link));
    session = dfs_alloc_zero(sizeof *session);
    session->key = stream->key;
    session->session = take_session;
    dfs_list_push(&tls->sessions_by_age, &session->link);
    dfs_map_insert(&tls->sessions, session);
    return 1;
}

static SSL_CTX *make_context(bool server, X509_STORE *store, X509 *cert, STACK_OF(X509) * chain, EVP_PKEY *key)
{
    static const unsigned char session_context[] = "dfs";
    SSL_CTX *ctx = SSL_CTX_new(server ? TLS_server_method() : TLS_client_method());
    bool good = ctx != NULL && SSL_CTX_set_min_proto_version(ctx, TLS1_3_VERSION) == 1 &&
                SSL_CTX_set_ciphersuites(ctx, CIPHERS) == 1 && SSL_CTX_set1_groups_list(ctx, GROUPS) == 1;

    DFS_ASSERT(good);
    SSL_CTX_set1_cert_store(ctx, store);
    if (cert != NULL &&
        (SSL_CTX_use_cert_and_key(ctx, cert, key, chain, 1) != 1 || SSL_CTX_check_private_key(ctx) != 1)) {
        SSL_CTX_free(ctx);
        return NULL;
    }
    (void)SSL_CTX_set_options(ctx, SSL_OP_CIPHER_SERVER_PREFERENCE | SSL_OP_NO_COMPRESSION);
    (void)SSL_CTX_set_mode(ctx, SSL_MODE_ENABLE_PARTIAL_WRITE | SSL_MODE_ACCEPT_MOVING_WRITE_BUFFER);
    (void)SSL_CTX_set_max_cert_list(ctx, DFS_TLS_CHAIN_BYTES_MAX);
    (void)SSL_CTX_set_timeout(ctx, DFS_TLS_SESSION_SECONDS);
    SSL_CTX_set_verify(ctx, SSL_VERIFY_PEER, server ? NULL : note_date);
    if (server) {
        dfs_clear_serve(ctx);
        SSL_CTX_set_cert_verify_callback(ctx, verify_any, NULL);
        (void)SSL_CTX_set_session_cache_mode(ctx, SSL_SESS_CACHE_OFF); /* the ticket contains the whole session */
        (void)SSL_CTX_set_session_id_context(ctx, session_context, sizeof session_context - 1);
        /* streams are pooled, so one ticket is enough; it may be used several times */
        (void)SSL_CTX_set_num_tickets(ctx, 1);
    } else {
        (void)SSL_CTX_set_session_cache_mode(ctx, SSL_SESS_CACHE_CLIENT | SSL_SESS_CACHE_NO_INTERNAL);
        SSL_CTX_sess_set_new_cb(ctx, on_session);
    }
    return ctx;
}

struct material {
    X509_STORE *store;
    X509 *cert;
    STACK_OF(X509) * chain;
    EVP_PKEY *key;
};

static void material_close(struct material *material)
{
    X509_STORE_free(material->store);
    X509_free(material->cert);
    sk_X509_pop_free(material->chain, X509_free);
    EVP_PKEY_free(material->key);
}

static enum dfs_status load_material(const struct dfs_tls *tls, const struct dfs_tls_config *config,
                                     struct material *material, char *ret_words)
{
    enum dfs_status status = load_ca(&config->ca, material->store, ret_words);

    /* The cluster's CA may itself be certified by another one, which the file need not have. */
    (void)X509_STORE_set_flags(material->store, X509_V_FLAG_PARTIAL_CHAIN);
    if (status != DFS_OK)
        return status;
    if (!is_given(&config->certificate) && !tls->serves)
        return DFS_OK;
    status = load_certificate(&config->certificate, &material->cert, &material->chain, ret_words);
    if (status == DFS_OK)
        status = load_key(&config->key, &material->key, ret_words);
    if (status == DFS_OK && tls->serves)
        status = check_own(tls, material->cert, material->chain, material->store,
                           name_of(&config->certificate, "certificate"), ret_words);
    return status;
}

enum dfs_status dfs_tls_contexts_read(const struct dfs_tls *tls, const struct dfs_tls_config *config,
                                      struct dfs_tls_contexts *ret_contexts, char ret_words[DFS_WORDS_BYTES_MAX])
{
    struct material material = {.store = X509_STORE_new()};
    enum dfs_status status = load_material(tls, config, &material, ret_words);
    SSL_CTX *client = NULL;
    SSL_CTX *server = NULL;

    if (status == DFS_OK) {
        client = make_context(false, material.store, material.cert, material.chain, material.key);
        if (tls->serves && client != NULL)
            server = make_context(true, material.store, material.cert, material.chain, material.key);
        if (client == NULL || (tls->serves && server == NULL)) {
            SSL_CTX_free(client);
            status = refuse(ret_words, name_of(&config->key, "private key"), "this key does not match the certificate");
        }
    }
    material_close(&material);
    if (status == DFS_OK)
        *ret_contexts = (struct dfs_tls_contexts){.client = client, .server = server};
    return status;
}

void dfs_tls_contexts_free(const struct dfs_tls_contexts *contexts)
{
    SSL_CTX_free(contexts->client);
    SSL_CTX_free(contexts->server);
}

void dfs_tls_use(struct dfs_tls *tls, const struct dfs_tls_contexts *contexts)
{
    sessions_forget(tls);
    dfs_tls_contexts_free(&tls->contexts);
    tls->contexts = *contexts;
}

enum dfs_status dfs_tls_init(struct dfs_tls *tls, const struct dfs_tls_config *config,
                             char ret_words[DFS_WORDS_BYTES_MAX])
{
    *tls = (struct dfs_tls){.role = config->role,
                            .cluster = config->cluster,
                            .node = config->node,
                            .serves = config->serves,
                            .clear_bulk = config->clear_bulk};
    tls->wire = make_wire();
    dfs_map_init(&tls->sessions, offsetof(struct session, key), sizeof(struct dfs_tls_key), 0);
    dfs_list_init(&tls->sessions_by_age);
    return dfs_tls_contexts_read(tls, config, &tls->contexts, ret_words);
}

void dfs_tls_close(struct dfs_tls *tls)
{
    if (tls->wire == NULL)
        return;
    sessions_forget(tls);
    dfs_map_close(&tls->sessions);
    dfs_tls_contexts_free(&tls->contexts);
    BIO_meth_free(tls->wire);
    dfs_free(tls->spare);
    *tls = (struct dfs_tls){0};
}

/* Streams ----------------------------------------------------------------------------------------------------------- */

static void stream_init(struct dfs_tls_stream *stream, struct dfs_tls *tls, int fd, bool server)
{
    BIO *bio = BIO_new(tls->wire);

    *stream = (struct dfs_tls_stream){
        .tls = tls, .fd = fd, .server = server, .awaited = 1, .records_left = DFS_TLS_RECORDS_PER_KEY};
    stream->ssl = SSL_new(server ? tls->contexts.server : tls->contexts.client);
    DFS_ASSERT(bio != NULL && stream->ssl != NULL);
    BIO_set_data(bio, stream);
    BIO_set_init(bio, 1);
    SSL_set_bio(stream->ssl, bio, bio);
    SSL_set_app_data(stream->ssl, stream);
    stream->clear_bulk = tls->clear_bulk;
    if (stream->clear_bulk == DFS_CLEAR_NONE) { /* or else TLS would take bulk bytes for records */
        SSL_set_read_ahead(stream->ssl, 1);
        SSL_set_default_read_buffer_len(stream->ssl, DFS_REAL_READ_AHEAD_BYTES);
    } else {
        stream->in = dfs_alloc(DFS_CLEAR_SMALL_BYTES);
        stream->in_ahead = DFS_CLEAR_AHEAD_BYTES;
    }
}

void dfs_tls_accept(struct dfs_tls_stream *stream, struct dfs_tls *tls, int fd)
{
    stream_init(stream, tls, fd, true);
    SSL_set_accept_state(stream->ssl);
}

static struct dfs_tls_key make_key(const struct dfs_addr *to, enum dfs_role role, const struct dfs_id *node)
{
    struct dfs_tls_key key = {.role = (uint8_t)role, .port = {(uint8_t)(to->port >> 8), (uint8_t)to->port}};

    memcpy(key.ip, to->ip, sizeof key.ip);
    if (node != NULL)
        memcpy(key.node, node->bytes, sizeof key.node);
    return key;
}

void dfs_tls_connect(struct dfs_tls_stream *stream, struct dfs_tls *tls, int fd, const struct dfs_addr *to,
                     enum dfs_role role, const struct dfs_id *node)
{
    struct session *session;

    stream_init(stream, tls, fd, false);
    dfs_clear_offer(stream);
    stream->key = make_key(to, role, node);
    session = dfs_map_find(&tls->sessions, &stream->key);
    if (session != NULL)
        (void)SSL_set_session(stream->ssl, session->session);
    SSL_set_connect_state(stream->ssl);
}

void dfs_tls_stream_close(struct dfs_tls_stream *stream)
{
    if (stream->ssl == NULL)
        return;
    dfs_clear_end(stream);
    SSL_free(stream->ssl);
    stream->ssl = NULL;
    release_out(stream);
    dfs_free(stream->in);
    stream->in = NULL;
}

static enum dfs_tls_result result_of(struct dfs_tls_stream *stream, int rc)
{
    switch (SSL_get_error(stream->ssl, rc)) {
    case SSL_ERROR_WANT_READ:
    case SSL_ERROR_WANT_WRITE: /* the output does not fit; the caller flushes it before it waits */
        return DFS_TLS_AGAIN;
    case SSL_ERROR_ZERO_RETURN:
        return DFS_TLS_ENDED;
    default:
        return DFS_TLS_BROKEN;
    }
}

enum dfs_tls_result dfs_tls_handshake(struct dfs_tls_stream *stream)
{
    enum dfs_tls_result result;
    int rc;

    ERR_clear_error();
    rc = SSL_do_handshake(stream->ssl);
    if (rc == 1) {
        stream->resumed = SSL_session_reused(stream->ssl) == 1;
        if (stream->clear_bulk != DFS_CLEAR_NONE)
            dfs_clear_begin(stream);
        return DFS_TLS_DONE;
    }
    result = result_of(stream, rc);
    if (result != DFS_TLS_AGAIN && !stream->server)
        session_forget(stream->tls, &stream->key);
    return result;
}

enum dfs_status dfs_tls_failure(const struct dfs_tls_stream *stream)
{
    return is_foreign(SSL_get_verify_result(stream->ssl)) ? DFS_WRONG_CLUSTER : DFS_UNREACHABLE;
}

/* The check behind a resumed stream is older, so the certificate may have expired since. */
static bool is_in_dates(const X509 *cert)
{
    const time_t now = time(nullptr);
    const int begin = ASN1_TIME_cmp_time_t(X509_get0_notBefore(cert), now); /* -2: malformed */

    return (begin == -1 || begin == 0) && ASN1_TIME_cmp_time_t(X509_get0_notAfter(cert), now) == 1;
}

static uint64_t end_of(const X509 *cert)
{
    struct tm end = {0};

    return ASN1_TIME_to_tm(X509_get0_notAfter(cert), &end) == 1 ? (uint64_t)timegm(&end) : 0;
}

static int ignore_own_dates(int good, X509_STORE_CTX *check)
{
    const int error = X509_STORE_CTX_get_error(check);

    return good || (X509_STORE_CTX_get_error_depth(check) == 0 &&
                    (error == X509_V_ERR_CERT_HAS_EXPIRED || error == X509_V_ERR_CERT_NOT_YET_VALID));
}

/* Whether a client's certificate passes every check other than that of its own dates. */
static bool is_good_but_for_dates(const struct dfs_tls_stream *stream, X509 *cert)
{
    X509_STORE_CTX *check = X509_STORE_CTX_new();
    bool good = check != NULL &&
                X509_STORE_CTX_init(check, SSL_CTX_get_cert_store(SSL_get_SSL_CTX(stream->ssl)), cert,
                                    SSL_get_peer_cert_chain(stream->ssl)) == 1 &&
                X509_STORE_CTX_set_purpose(check, X509_PURPOSE_SSL_CLIENT) == 1;

    if (good) {
        X509_STORE_CTX_set_verify_cb(check, ignore_own_dates);
        good = X509_verify_cert(check) == 1;
    }
    X509_STORE_CTX_free(check);
    return good;
}

static struct dfs_peer peer_of(const struct dfs_tls_stream *stream, X509 *cert, struct identity *ret_identity)
{
    struct dfs_peer peer = {.kind = DFS_PEER_CLIENT};
    unsigned count = 0;
    const int rc = X509_digest(cert, EVP_sha256(), peer.fingerprint, &count);

    DFS_ASSERT(rc == 1 && count == DFS_FINGERPRINT_BYTES);
    peer.expires_s = end_of(cert);
    if (!certificate_identity(cert, ret_identity))
        return peer;
    if (SSL_get_verify_result(stream->ssl) != X509_V_OK) {
        peer.doubt = X509_verify_cert_error_string(SSL_get_verify_result(stream->ssl));
    } else if (!is_in_dates(cert)) {
        peer.doubt = X509_verify_cert_error_string(X509_V_ERR_CERT_HAS_EXPIRED);
    } else if (!cluster_fits(stream->tls, ret_identity)) {
        peer.doubt = "the certificate belongs to another cluster";
    } else {
        peer.kind = DFS_PEER_NODE;
    }
    /* Only an auth server has a use for an identity that has lapsed: it may renew the certificate. */
    if (peer.kind == DFS_PEER_NODE ||
        (stream->server && stream->tls->role == DFS_ROLE_AUTH && cluster_fits(stream->tls, ret_identity) &&
         is_good_but_for_dates(stream, cert))) {
        peer.role = ret_identity->role;
        peer.node = ret_identity->node;
        if (peer.role == DFS_ROLE_DATA)
            peer.tenure = dfs_cert_tenure(cert);
    }
    return peer;
}

enum dfs_status dfs_tls_identify(struct dfs_tls_stream *stream, enum dfs_role role, const struct dfs_id *node,
                                 struct dfs_peer *ret_peer)
{
    X509 *cert = SSL_get0_peer_certificate(stream->ssl);
    struct identity identity = {0};
    enum dfs_status status = DFS_OK;

    *ret_peer = (struct dfs_peer){.kind = DFS_PEER_NONE};
    if (cert != NULL)
        *ret_peer = peer_of(stream, cert, &identity);
    ERR_clear_error();
    if (stream->server)
        return DFS_OK;
    if (cert != NULL && ret_peer->kind != DFS_PEER_NODE && !dfs_id_is_zero(&identity.cluster) &&
        !cluster_fits(stream->tls, &identity))
        status = DFS_WRONG_CLUSTER;
    else if (ret_peer->kind != DFS_PEER_NODE || ret_peer->role != role ||
             (node != NULL && !dfs_id_equal(node, &ret_peer->node)))
        status = DFS_UNREACHABLE;
    if (status != DFS_OK)
        session_forget(stream->tls, &stream->key);
    return status;
}

/* `date` is that of the certificate which the check refused, "" if it was not a matter of dates. */
static void explain_verdict(long verdict, const char *date, char *ret_why, size_t count)
{
    if (verdict == X509_V_ERR_CERT_HAS_EXPIRED)
        (void)snprintf(ret_why, count, "the peer's certificate or the CA certificate expired on %s", date);
    else if (verdict == X509_V_ERR_CERT_NOT_YET_VALID)
        (void)snprintf(ret_why, count, "the peer's certificate is not valid before %s; check the clocks", date);
    else if (is_foreign(verdict))
        (void)snprintf(ret_why, count,
                       "the peer's certificate was issued by an unknown CA; the peer may belong to another cluster, "
                       "or the local CA file is outdated");
    else
        (void)snprintf(ret_why, count, "the peer's certificate: %s", X509_verify_cert_error_string(verdict));
}

/* The certificate was verified, but it is not that of the server which was asked for. */
static void explain_identity(const struct dfs_tls *tls, X509 *cert, enum dfs_role role, char *ret_why, size_t count)
{
    struct identity identity = {0};

    if (!is_in_dates(cert))
        (void)snprintf(ret_why, count, "the peer's certificate has expired");
    else if (!certificate_identity(cert, &identity))
        (void)snprintf(ret_why, count, "the peer's certificate is not a dfs server certificate");
    else if (!cluster_fits(tls, &identity))
        (void)snprintf(ret_why, count, "the peer's certificate belongs to another cluster");
    else if (identity.role != role)
        (void)snprintf(ret_why, count, "the peer's certificate has the role \"%s\", not \"%s\"",
                       dfs_role_name(identity.role), dfs_role_name(role));
    else
        (void)snprintf(ret_why, count, "the peer's certificate belongs to a different server of this cluster");
}

bool dfs_tls_explain(const struct dfs_tls_stream *stream, enum dfs_role role, char *ret_why, size_t count)
{
    const long verdict = SSL_get_verify_result(stream->ssl);
    X509 *cert = SSL_get0_peer_certificate(stream->ssl); /* NULL: it was refused, or there was none */
    const bool refused = !stream->server && (verdict != X509_V_OK || cert != NULL) && stream->error == 0;

    if (refused && verdict != X509_V_OK)
        explain_verdict(verdict, stream->refused_date, ret_why, count);
    else if (refused)
        explain_identity(stream->tls, cert, role, ret_why, count);
    else if (stream->error != 0)
        (void)snprintf(ret_why, count, "%s", strerror(stream->error));
    else
        (void)snprintf(ret_why, count, "TLS 1.3 handshake failed; the peer may not be a dfs %s",
                       stream->server ? "client" : "server");
    ERR_clear_error();
    return refused;
}

enum dfs_tls_result dfs_tls_read(struct dfs_tls_stream *stream, uint8_t *bytes, size_t count, size_t *ret_count)
{
    ERR_clear_error();
    if (SSL_read_ex(stream->ssl, bytes, count, ret_count) == 1)
        return DFS_TLS_DONE;
    *ret_count = 0;
    return result_of(stream, 0);
}

void dfs_tls_await(struct dfs_tls_stream *stream, size_t rest)
{
    /* Up to DFS_REAL_READ_AHEAD_BYTES of the rest may be in TLS already. The kernel also counts the overhead of
     * records, so its count reaches this number. */
    const size_t outside = rest > DFS_REAL_READ_AHEAD_BYTES ? rest - DFS_REAL_READ_AHEAD_BYTES : 0;
    int bytes = 1;

    if (outside >= DFS_REAL_AWAIT_BYTES_MIN)
        bytes = outside < DFS_REAL_AWAIT_BYTES_MAX ? (int)outside : DFS_REAL_AWAIT_BYTES_MAX;
    if (bytes == stream->awaited)
        return;
    (void)setsockopt(stream->fd, SOL_SOCKET, SO_RCVLOWAT, &bytes, sizeof bytes);
    stream->awaited = bytes;
}

size_t dfs_tls_room(const struct dfs_tls_stream *stream)
{
    const size_t free_bytes = DFS_REAL_OUT_BYTES - stream->out_count;

    if (stream->full)
        return 0;
    return free_bytes >= RECORD_BYTES_MAX + 2 * RECORD_OVERHEAD ? RECORD_BYTES_MAX : 0;
}

enum dfs_tls_result dfs_tls_write(struct dfs_tls_stream *stream, const uint8_t *bytes, size_t count)
{
    size_t written = 0;

    DFS_ASSERT(count > 0 && count <= dfs_tls_room(stream));
    ERR_clear_error();
    if (--stream->records_left == 0) {
        stream->records_left = DFS_TLS_RECORDS_PER_KEY;
        (void)SSL_key_update(stream->ssl, SSL_KEY_UPDATE_NOT_REQUESTED);
    }
    if (SSL_write_ex(stream->ssl, bytes, count, &written) != 1 || written != count)
        return DFS_TLS_BROKEN;
    return DFS_TLS_DONE;
}

void dfs_tls_finish(struct dfs_tls_stream *stream)
{
    if (dfs_clear_is_sending(stream)) /* the peer would take it for bulk */
        return;
    ERR_clear_error();
    (void)SSL_shutdown(stream->ssl);
    ERR_clear_error();
}
