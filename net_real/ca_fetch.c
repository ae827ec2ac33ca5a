#include "net_real/ca_fetch.h"

#include "core/base/mem.h"

#include <errno.h>
#include <netinet/in.h>
#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/ssl.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/time.h>
#include <unistd.h>

/* For the connection, and again for each answer of the handshake. */
#define WAIT_S 5

/* Connects with a time limit. -1: errno says why not. */
static int connect_to(const struct dfs_addr *server, struct dfs_addr *ret_self)
{
    const struct timeval wait = {.tv_sec = WAIT_S};
    struct sockaddr_in6 addr = {.sin6_family = AF_INET6, .sin6_port = htons(server->port)};
    socklen_t bytes = sizeof addr;
    const int fd = socket(AF_INET6, SOCK_STREAM | SOCK_CLOEXEC, 0);
    const int off = 0;

    memcpy(&addr.sin6_addr, server->ip, sizeof server->ip);
    if (fd < 0)
        return -1;
    (void)setsockopt(fd, IPPROTO_IPV6, IPV6_V6ONLY, &off, sizeof off);
    (void)setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &wait, sizeof wait);
    (void)setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &wait, sizeof wait); /* of connect() too */
    if (connect(fd, (const struct sockaddr *)&addr, sizeof addr) != 0 ||
        getsockname(fd, (struct sockaddr *)&addr, &bytes) != 0) {
        const int error = errno == EINPROGRESS || errno == EAGAIN ? ETIMEDOUT : errno;

        (void)close(fd);
        errno = error;
        return -1;
    }
    memcpy(ret_self->ip, &addr.sin6_addr, sizeof ret_self->ip);
    ret_self->port = 0;
    return fd;
}

static char *pem_of(X509 *x509)
{
    BIO *out = BIO_new(BIO_s_mem());
    char *bytes = NULL;
    char *text = NULL;

    if (out != NULL && PEM_write_bio_X509(out, x509) == 1) {
        const size_t count = (size_t)BIO_get_mem_data(out, &bytes);

        text = dfs_alloc(count + 1);
        memcpy(text, bytes, count);
        text[count] = '\0';
    }
    BIO_free(out);
    return text;
}

/* Returns the certificate with this fingerprint as PEM; NULL: the server does not show it. */
static char *find(SSL *ssl, const uint8_t fingerprint[DFS_FINGERPRINT_BYTES])
{
    STACK_OF(X509) *chain = SSL_get_peer_cert_chain(ssl);

    for (int i = 0; i < sk_X509_num(chain); i++) {
        uint8_t digest[EVP_MAX_MD_SIZE];
        unsigned count = 0;

        if (X509_digest(sk_X509_value(chain, i), EVP_sha256(), digest, &count) == 1 && count == DFS_FINGERPRINT_BYTES &&
            memcmp(digest, fingerprint, count) == 0)
            return pem_of(sk_X509_value(chain, i));
    }
    return NULL;
}

/* The socket blocks, so OpenSSL wants more input only after its timeout. */
static const char *handshake_failure(const SSL *ssl)
{
    if (ssl != NULL && SSL_get_error(ssl, -1) == SSL_ERROR_WANT_READ)
        return "the server accepts connections, but does not respond; check the port number, and that it is not hung";
    return "the server does not use TLS; check the port number";
}

enum dfs_status dfs_ca_fetch(const struct dfs_addr *server, const uint8_t fingerprint[DFS_FINGERPRINT_BYTES],
                             struct dfs_ca_fetched *ret_ca, char ret_words[DFS_WORDS_BYTES_MAX])
{
    const int fd = connect_to(server, &ret_ca->self);
    SSL_CTX *ctx = fd < 0 ? NULL : SSL_CTX_new(TLS_client_method());
    SSL *ssl = ctx == NULL ? NULL : SSL_new(ctx);
    enum dfs_status status = DFS_UNREACHABLE;

    ret_ca->certificate = NULL;
    if (fd < 0) {
        (void)snprintf(ret_words, DFS_WORDS_BYTES_MAX, "%s", strerror(errno));
        return DFS_UNREACHABLE;
    }
    /* The fingerprint is the check. The CA is not known before. */
    if (ssl != NULL)
        SSL_set_verify(ssl, SSL_VERIFY_NONE, NULL);
    if (ssl == NULL || SSL_set_fd(ssl, fd) != 1 || SSL_connect(ssl) != 1) {
        (void)snprintf(ret_words, DFS_WORDS_BYTES_MAX, "%s", handshake_failure(ssl));
    } else {
        ret_ca->certificate = find(ssl, fingerprint);
        status = ret_ca->certificate != NULL ? DFS_OK : DFS_WRONG_CLUSTER;
        (void)snprintf(ret_words, DFS_WORDS_BYTES_MAX,
                       "the server's CA fingerprint does not match; check that this is the right cluster and that "
                       "the fingerprint or token is complete");
        (void)SSL_shutdown(ssl);
    }
    SSL_free(ssl);
    SSL_CTX_free(ctx);
    (void)close(fd);
    ERR_clear_error();
    return status;
}
