#include "net_real/net_clear.h"

#include "core/base/assert.h"
#include "core/base/mem.h"
#include "core/base/tag.h"
#include "net_real/limits.h"
#include "net_real/net_tls_inside.h"

#include <string.h>

/* Of TLS. */
#define RECORD_HEADER_BYTES 5
#define RECORD_BYTES_MAX 16384

/* Marks. */
#define INSIDE 1
#define OUTSIDE 2
#define OUTSIDE_BARE 3 /* without tags */

/* One direction. */
struct way {
    struct dfs_key key;
    uint64_t parts;   /* so far: the number of the next tag */
    size_t part;      /* bytes of the part that is under way; 0: none is */
    size_t part_done; /* of them, sent or received */
    uint8_t tag[DFS_TAG_BYTES];
    size_t tag_done;
};

struct dfs_clear {
    struct way out;
    struct way in;
    struct dfs_tagger tagger;
    bool has_marks;
    bool sends_bare;
    uint8_t mark; /* of the bulk that is received; 0: none is */
};

/* Agreement ---------------------------------------------------------------------------------------------------------- */

/* Names as ALPN has them: each after its length, the best first. Their number grows with each change of what is sent: other builds then use TLS for all. */
struct names {
    const char *text;
    unsigned count;
};

static const struct names allowed[] = {
    [DFS_CLEAR_SEALED] = {"\014dfs-sealed-3", 13},
    [DFS_CLEAR_ALL] = {"\013dfs-plain-2\014dfs-sealed-3", 25},
};

static int choose(SSL *ssl, const unsigned char **ret_name, unsigned char *ret_count, const unsigned char *offered,
                  unsigned offered_count, void *ctx)
{
    const struct dfs_tls_stream *stream = SSL_get_app_data(ssl);
    const struct names *names = &allowed[stream->clear_bulk];
    unsigned char *name;

    (void)ctx;
    if (names->count == 0 || SSL_select_next_proto(&name, ret_count, (const unsigned char *)names->text, names->count,
                                                   offered, offered_count) != OPENSSL_NPN_NEGOTIATED)
        return SSL_TLSEXT_ERR_NOACK; /* the handshake goes on without it */
    *ret_name = name;
    return SSL_TLSEXT_ERR_OK;
}

void dfs_clear_serve(SSL_CTX *ctx)
{
    SSL_CTX_set_alpn_select_cb(ctx, choose, NULL);
}

void dfs_clear_offer(struct dfs_tls_stream *stream)
{
    const struct names *names = &allowed[stream->clear_bulk];

    if (names->count > 0)
        DFS_ASSERT(SSL_set_alpn_protos(stream->ssl, (const unsigned char *)names->text, names->count) == 0);
}

static void way_open(struct way *way, SSL *ssl, const char *label)
{
    DFS_ASSERT(
        SSL_export_keying_material(ssl, way->key.bytes, sizeof way->key.bytes, label, strlen(label), NULL, 0, 0) == 1);
}

void dfs_clear_begin(struct dfs_tls_stream *stream)
{
    static const char plain[] = "dfs-plain-2";
    const char *const labels[2] = {"EXPORTER-dfs-clear-client", "EXPORTER-dfs-clear-server"};
    const unsigned char *name;
    unsigned count;

    SSL_get0_alpn_selected(stream->ssl, &name, &count);
    if (count == 0) { /* the peer wants TLS for all */
        SSL_set_read_ahead(stream->ssl, 1);
        stream->in_ahead = 0;
        return;
    }
    stream->clear = dfs_alloc_zero(sizeof *stream->clear);
    /* A server that takes more than was offered gets no more. */
    stream->clear->has_marks =
        stream->clear_bulk != DFS_CLEAR_ALL || count != strlen(plain) || memcmp(name, plain, count) != 0;
    way_open(&stream->clear->out, stream->ssl, labels[stream->server]);
    way_open(&stream->clear->in, stream->ssl, labels[!stream->server]);
}

void dfs_clear_end(struct dfs_tls_stream *stream)
{
    if (stream->clear == NULL)
        return;
    dfs_tagger_close(&stream->clear->tagger);
    dfs_wipe(stream->clear, sizeof *stream->clear);
    dfs_free(stream->clear);
    stream->clear = NULL;
}

/* Parts -------------------------------------------------------------------------------------------------------------- */

static void part_begin(struct way *way, size_t left)
{
    way->part = left < DFS_CLEAR_PART_BYTES ? left : DFS_CLEAR_PART_BYTES;
    way->part_done = 0;
    way->tag_done = 0;
}

bool dfs_clear_takes(const struct dfs_tls_stream *stream, bool is_sealed)
{
    return stream->clear != NULL && (is_sealed || !stream->clear->has_marks);
}

bool dfs_clear_mark(const struct dfs_tls_stream *stream, bool is_sealed, bool is_checked, uint8_t *ret_mark)
{
    if (stream->clear == NULL || !stream->clear->has_marks)
        return false;
    stream->clear->sends_bare = is_sealed && is_checked;
    *ret_mark = !is_sealed ? INSIDE : is_checked ? OUTSIDE_BARE : OUTSIDE;
    return true;
}

bool dfs_clear_is_sending(const struct dfs_tls_stream *stream)
{
    return stream->clear != NULL && stream->clear->out.part > 0;
}

/* Puts a short part behind the records that leave next. */
static bool keep_small(struct dfs_tls_stream *stream, const uint8_t *bytes)
{
    struct way *way = &stream->clear->out;

    if (way->part >= DFS_CLEAR_SMALL_BYTES || stream->out_count + way->part + sizeof way->tag > DFS_REAL_OUT_BYTES)
        return false;
    if (!dfs_tls_keep(stream, bytes, way->part) || !dfs_tls_keep(stream, way->tag, sizeof way->tag))
        dfs_unreachable("the connection's output buffer is unexpectedly full");
    way->part = 0;
    return true;
}

static enum dfs_tls_result write_bare(struct dfs_tls_stream *stream, const uint8_t *bytes, size_t count,
                                      size_t *ret_count)
{
    ssize_t sent;

    *ret_count = count;
    if (stream->clear->out.part == 0 && count < DFS_CLEAR_SMALL_BYTES &&
        stream->out_count + count <= DFS_REAL_OUT_BYTES && dfs_tls_keep(stream, bytes, count))
        return DFS_TLS_DONE;
    sent = dfs_tls_send_parts(stream, &(struct iovec){(void *)(uintptr_t)bytes, count}, 1);
    if (sent < 0)
        return DFS_TLS_BROKEN;
    stream->stalled = (size_t)sent < count;
    stream->clear->out.part = count - (size_t)sent; /* as long as it is under way */
    *ret_count = (size_t)sent;
    return DFS_TLS_DONE;
}

enum dfs_tls_result dfs_clear_write(struct dfs_tls_stream *stream, const uint8_t *bytes, size_t count,
                                    size_t *ret_count)
{
    struct way *way = &stream->clear->out;
    ssize_t sent;

    if (stream->clear->sends_bare)
        return write_bare(stream, bytes, count, ret_count);
    *ret_count = 0;
    if (way->part == 0) {
        part_begin(way, count);
        dfs_tag_make(&stream->clear->tagger, &way->key, way->parts++, bytes, way->part, way->tag);
    }
    const size_t left = way->part - way->part_done;

    DFS_ASSERT(left > 0 && left <= count);
    if (left == way->part && keep_small(stream, bytes)) {
        *ret_count = left;
        return DFS_TLS_DONE;
    }
    sent = dfs_tls_send_parts(stream,
                              (const struct iovec[]){{(void *)(uintptr_t)bytes, left}, {way->tag, sizeof way->tag}}, 2);
    if (sent < 0)
        return DFS_TLS_BROKEN;
    stream->stalled = (size_t)sent < left;
    *ret_count = stream->stalled ? (size_t)sent : left;
    way->part_done += *ret_count;
    if (way->part_done == way->part) {
        const size_t tag_sent = (size_t)sent - left;

        way->part = 0;
        if (tag_sent < sizeof way->tag && !dfs_tls_keep(stream, way->tag + tag_sent, sizeof way->tag - tag_sent))
            dfs_unreachable("the connection's output buffer is unexpectedly full");
    }
    return DFS_TLS_DONE;
}

/* Says what may be read ahead of the next `count` bytes of a bulk: if more of it follows, which is read in place, only the bytes between the two. */
static void look_ahead(struct dfs_tls_stream *stream, size_t count, size_t room, size_t between)
{
    if (room > count)
        stream->in_ahead = between;
    else /* other frames follow; after a short one, short ones are likely */
        stream->in_ahead = room < DFS_CLEAR_SMALL_BYTES ? DFS_CLEAR_SMALL_BYTES : DFS_CLEAR_AHEAD_BYTES;
}

/* Takes what was read ahead. */
static size_t take(struct dfs_tls_stream *stream, uint8_t *bytes, size_t wanted)
{
    const size_t there = stream->in_count - stream->in_at;
    const size_t count = there < wanted ? there : wanted;

    if (count > 0)
        memcpy(bytes, stream->in + stream->in_at, count);
    stream->in_at += count;
    return count;
}

static enum dfs_tls_result read_part(struct dfs_tls_stream *stream, uint8_t *bytes, size_t room, size_t *ret_count)
{
    struct way *way = &stream->clear->in;

    if (way->part == 0)
        part_begin(way, room);
    DFS_ASSERT(way->part <= room);
    look_ahead(stream, way->part, room, sizeof way->tag);
    for (;;) {
        way->part_done += take(stream, bytes + way->part_done, way->part - way->part_done);
        if (way->part_done == way->part)
            way->tag_done += take(stream, way->tag + way->tag_done, sizeof way->tag - way->tag_done);
        *ret_count = way->part_done;
        if (way->tag_done == sizeof way->tag)
            break;
        const ssize_t got = dfs_tls_receive(stream, bytes + way->part_done, way->part - way->part_done);

        if (got < 0 && stream->drained)
            return DFS_TLS_AGAIN;
        if (got < 0 || stream->ended)
            return DFS_TLS_BROKEN;
        way->part_done += (size_t)got;
    }
    way->part = 0;
    if (!dfs_tag_check(&stream->clear->tagger, &way->key, way->parts++, bytes, way->part_done, way->tag))
        return DFS_TLS_BROKEN;
    return DFS_TLS_DONE;
}

static enum dfs_tls_result read_bare(struct dfs_tls_stream *stream, uint8_t *bytes, size_t room, size_t *ret_count)
{
    ssize_t got;

    look_ahead(stream, room, room, 0);
    *ret_count = take(stream, bytes, room);
    if (*ret_count > 0)
        return DFS_TLS_DONE;
    got = dfs_tls_receive(stream, bytes, room);
    if (got < 0 && stream->drained)
        return DFS_TLS_AGAIN;
    if (got < 0 || stream->ended)
        return DFS_TLS_BROKEN;
    *ret_count = (size_t)got + take(stream, bytes + got, room - (size_t)got);
    return *ret_count > 0 ? DFS_TLS_DONE : DFS_TLS_AGAIN;
}

enum dfs_tls_result dfs_clear_read(struct dfs_tls_stream *stream, uint8_t *bytes, size_t room, size_t *ret_count)
{
    struct dfs_clear *clear = stream->clear;
    enum dfs_tls_result result = DFS_TLS_DONE;

    if (clear->has_marks && clear->mark == 0) {
        result = dfs_tls_read(stream, &clear->mark, 1, ret_count);
        *ret_count = 0;
        if (result != DFS_TLS_DONE)
            return result;
        if (clear->mark != INSIDE && clear->mark != OUTSIDE && clear->mark != OUTSIDE_BARE)
            return DFS_TLS_BROKEN;
    }
    if (clear->mark == INSIDE) {
        look_ahead(stream, RECORD_BYTES_MAX, room, RECORD_HEADER_BYTES);
        result = dfs_tls_read(stream, bytes, room, ret_count);
    } else if (clear->mark == OUTSIDE_BARE) {
        result = read_bare(stream, bytes, room, ret_count);
    } else {
        result = read_part(stream, bytes, room, ret_count);
    }
    if (result == DFS_TLS_DONE && *ret_count == room)
        clear->mark = 0;
    return result;
}
