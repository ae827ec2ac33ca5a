/*
 * limit.c - what this machine can do at most: the data path of dfs without anything else.
 *
 *     limit put|get DIR MIB plain|tls [sync]
 *
 * put: a client sends blocks to a first process, that one to a second, and so on; each of the three checks and writes them.
 * get: the same three processes each send a third of the blocks to the client, which checks them. One thread a process,
 * blocking calls on loopback, frames with a CRC32C.
 */
#include <errno.h>
#include <fcntl.h>
#include <isa-l.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <openssl/ssl.h>
#include <signal.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#define NODES 3
#define FRAME_BYTES ((size_t)256 * 1024)
#define BLOCK_BYTES ((size_t)4 * 1024 * 1024)

#define CHECK(condition) \
    do { \
        if (!(condition)) { \
            (void)fprintf(stderr, "limit: %s: %s\n", #condition, strerror(errno)); \
            kill(0, SIGKILL); /* the others would wait for this one */ \
        } \
    } while (0)

struct frame {
    uint8_t bytes[FRAME_BYTES];
    uint32_t crc;
};

struct channel {
    int fd;
    SSL *ssl; /* NULL: plain */
};

static const char *directory;
static size_t blocks;
static bool with_tls;
static bool with_sync;
static struct frame frame;

/* Both ends know the key, so that no certificate is needed. Only the handshake differs from that of dfs. */
static unsigned client_key(SSL *ssl, const char *hint, char *identity, unsigned identity_max, unsigned char *key,
                           unsigned key_max)
{
    (void)ssl;
    (void)hint;
    (void)snprintf(identity, identity_max, "limit");
    memset(key, 7, key_max < 32 ? key_max : 32);
    return 32;
}

static unsigned server_key(SSL *ssl, const char *identity, unsigned char *key, unsigned key_max)
{
    (void)ssl;
    (void)identity;
    memset(key, 7, key_max < 32 ? key_max : 32);
    return 32;
}

static struct channel channel_open(int fd, bool is_server)
{
    struct channel channel = {.fd = fd};

    if (with_tls) {
        SSL_CTX *context = SSL_CTX_new(TLS_method());

        CHECK(SSL_CTX_set_min_proto_version(context, TLS1_3_VERSION) == 1);
        CHECK(SSL_CTX_set_ciphersuites(context, "TLS_AES_128_GCM_SHA256") == 1);
        SSL_CTX_set_psk_client_callback(context, client_key);
        SSL_CTX_set_psk_server_callback(context, server_key);
        SSL_CTX_set_read_ahead(context, 1);
        SSL_CTX_set_default_read_buffer_len(context, 64 * 1024);
        channel.ssl = SSL_new(context);
        CHECK(SSL_set_fd(channel.ssl, fd) == 1);
        CHECK((is_server ? SSL_accept(channel.ssl) : SSL_connect(channel.ssl)) == 1);
    }
    return channel;
}

static void send_all(struct channel *channel, const void *bytes, size_t length)
{
    for (size_t at = 0, count = 0; at < length; at += count) {
        if (channel->ssl != NULL) {
            CHECK(SSL_write_ex(channel->ssl, (const uint8_t *)bytes + at, length - at, &count) == 1);
        } else {
            const ssize_t sent = send(channel->fd, (const uint8_t *)bytes + at, length - at, MSG_NOSIGNAL);

            CHECK(sent > 0);
            count = (size_t)sent;
        }
    }
}

static void receive_all(struct channel *channel, void *bytes, size_t length)
{
    for (size_t at = 0, count = 0; at < length; at += count) {
        if (channel->ssl != NULL) {
            CHECK(SSL_read_ex(channel->ssl, (uint8_t *)bytes + at, length - at, &count) == 1);
        } else {
            const ssize_t received = recv(channel->fd, (uint8_t *)bytes + at, length - at, MSG_WAITALL);

            CHECK(received > 0);
            count = (size_t)received;
        }
    }
}

/* crc32_iscsi takes a pointer that is not const, but only reads. */
static uint32_t crc_of(struct frame *of)
{
    return crc32_iscsi(of->bytes, (int)FRAME_BYTES, 0);
}

static int block_open(size_t node, size_t block, int flags)
{
    char path[4096];
    int fd;

    (void)snprintf(path, sizeof path, "%s/%zu.%zu", directory, node, block);
    fd = open(path, flags | O_CLOEXEC, 0600);
    CHECK(fd >= 0);
    return fd;
}

/* `next`: NULL for the last one. */
static void node_put(size_t node, struct channel *from, struct channel *next)
{
    for (size_t block = 0; block < blocks; block++) {
        const int fd = block_open(node, block, O_CREAT | O_TRUNC | O_WRONLY);

        (void)posix_fallocate(fd, 0, BLOCK_BYTES); /* makes the writes cheaper */
        for (size_t at = 0; at < BLOCK_BYTES; at += FRAME_BYTES) {
            receive_all(from, &frame, sizeof frame);
            if (next != NULL)
                send_all(next, &frame, sizeof frame);
            CHECK(crc_of(&frame) == frame.crc);
            CHECK(write(fd, frame.bytes, FRAME_BYTES) == (ssize_t)FRAME_BYTES);
        }
        CHECK(!with_sync || fdatasync(fd) == 0);
        (void)close(fd);
    }
}

/* Needs no answers: the processes end when they have written all. */
static void client_put(struct channel *first)
{
    CHECK(getentropy(frame.bytes, 256) == 0);
    for (size_t at = 0; at < blocks * BLOCK_BYTES; at += FRAME_BYTES) {
        frame.crc = crc_of(&frame);
        send_all(first, &frame, sizeof frame);
    }
}

static void node_get(size_t node, struct channel *client)
{
    for (size_t block = node; block < blocks; block += NODES) {
        const int fd = block_open(node, block, O_RDONLY);

        for (size_t at = 0; at < BLOCK_BYTES; at += FRAME_BYTES) {
            CHECK(read(fd, frame.bytes, FRAME_BYTES) == (ssize_t)FRAME_BYTES);
            frame.crc = crc_of(&frame);
            send_all(client, &frame, sizeof frame);
        }
        (void)close(fd);
    }
}

/* Takes whole frames in turn from the nodes that have some left. */
static void client_get(struct channel nodes[NODES])
{
    for (size_t block = 0; block < blocks; block += NODES) {
        for (size_t at = 0; at < BLOCK_BYTES; at += FRAME_BYTES) {
            for (size_t node = 0; node < NODES && block + node < blocks; node++) {
                receive_all(&nodes[node], &frame, sizeof frame);
                CHECK(crc_of(&frame) == frame.crc);
            }
        }
    }
}

/* Two ends of a TCP connection on loopback. */
static void connect_pair(int ends[2])
{
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    socklen_t length = sizeof address;
    const int listener = socket(AF_INET, SOCK_STREAM, 0);

    CHECK(bind(listener, (struct sockaddr *)&address, sizeof address) == 0 && listen(listener, 1) == 0);
    CHECK(getsockname(listener, (struct sockaddr *)&address, &length) == 0);
    ends[0] = socket(AF_INET, SOCK_STREAM, 0);
    for (size_t i = 0; i < 2; i++) /* as dfs does within one host: pacing would cost a third of the time */
        CHECK(setsockopt(i == 0 ? ends[0] : listener, IPPROTO_TCP, TCP_CONGESTION, "reno", 4) == 0);
    CHECK(connect(ends[0], (struct sockaddr *)&address, sizeof address) == 0);
    ends[1] = accept(listener, NULL, NULL);
    CHECK(ends[1] >= 0);
    (void)close(listener);
}

int main(int argc, char **argv)
{
    struct channel up[NODES];
    int pairs[NODES][2]; /* [0]: the side of the client, or with put of the node before */
    int status;

    if (argc < 5) {
        (void)fprintf(stderr, "usage: limit put|get DIR MIB plain|tls [sync]\n");
        return 2;
    }
    CHECK(setpgid(0, 0) == 0 || getpgrp() == getpid());
    const bool is_put = strcmp(argv[1], "put") == 0;

    directory = argv[2];
    blocks = strtoul(argv[3], NULL, 10) * 1024 * 1024 / BLOCK_BYTES;
    with_tls = strcmp(argv[4], "tls") == 0;
    with_sync = argc > 5;
    for (size_t i = 0; i < NODES; i++)
        connect_pair(pairs[i]);
    for (size_t i = 0; i < NODES; i++) {
        if (fork() == 0) {
            struct channel from = channel_open(pairs[i][1], true);
            struct channel next = {.fd = -1};

            if (is_put && i + 1 < NODES)
                next = channel_open(pairs[i + 1][0], false);
            if (is_put)
                node_put(i, &from, i + 1 < NODES ? &next : NULL);
            else
                node_get(i, &from);
            _exit(0);
        }
    }
    for (size_t i = 0; i < (is_put ? 1 : NODES); i++)
        up[i] = channel_open(pairs[i][0], false);
    if (is_put)
        client_put(&up[0]);
    else
        client_get(up);
    for (size_t i = 0; i < NODES; i++)
        CHECK(wait(&status) > 0 && status == 0);
    return 0;
}
