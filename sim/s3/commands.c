/*
 * The operator's S3 requests, one at a time in a bucket of their own. A model predicts each response, so these use the
 * options that concurrent requests leave out: dates, part numbers, checksums, directives, and all kinds of listing.
 */
#include "sim/s3/internal.h"

#include "core/base/crc32c.h"
#include "core/base/minmax.h"
#include "sim/model/content.h"
#include "core/base/mac.h"

#include <openssl/evp.h>
#include <string.h>

#define BUCKET "/commands"
#define KEYS 5
#define BUCKETS 4
#define PARTS 3
#define PAGES_MAX 10
#define RETRIES_MAX 10
#define RETRY_NS (100 * DFS_MILLISECONDS)
#define TEXT(...) sim_s3_print(&self->s3->arena, __VA_ARGS__)

static const char *const keys[KEYS] = {"a-+ %", "a-2", "d/1", "d/2", "z&"}; /* in order */
static const char *const part_numbers[PARTS] = {"2", "10", "10000"};

struct blob {
    const char *etag; /* NULL: it does not exist */
    uint8_t *bytes;
    size_t size;
    const char *type;
    bool has_tags;
    uint32_t parts;
    size_t starts[PARTS + 1];
};

struct model {
    struct sim_s3 *s3;
    struct sim_s3_dice dice;
    struct sim_s3_draft draft;
    struct sim_s3_request *last; /* with a copy of its response */
    struct slot {
        const char *path;
        struct blob object;
        const char *upload; /* NULL: none */
        struct blob parts[PARTS];
    } slots[KEYS];
};

static size_t roll(struct model *self, size_t count)
{
    return (size_t)sim_s3_roll(&self->dice, count);
}

/* Prefers the least and the greatest value. */
static size_t roll_edge(struct model *self, size_t count)
{
    const size_t how = roll(self, 3);

    return how < 2 ? how * (count - 1) : roll(self, count);
}

/* Requests --------------------------------------------------------------------------------------------------------- */

static void expect(struct model *self, const char *what, const char *value, const char *expected)
{
    const struct dfs_s3_head *head = &self->last->exchange.head;

    value = value != NULL ? value : "";
    if (strcmp(value, expected) != 0 && self->s3->run->verdict < SIM_FAIL)
        sim_run_violation(self->s3->run, "commands", NULL, "%s %.100s: %s is \"%s\"; expected \"%s\"", head->method,
                          head->target, what, value, expected);
}

static void expect_field(struct model *self, const char *name, const char *expected)
{
    expect(self, name, sim_s3_field(self->last, name), expected);
}

static void keep_response(struct sim_exchange *exchange)
{
    struct sim_s3_request *sent = dfs_container_of(exchange, struct sim_s3_request, exchange);
    struct sim_exchange *kept = &sent[1].exchange;

    sim_s3_visit_end(sent->s3, &sent->operation, exchange);
    *kept = *exchange;
    kept->fields.bytes = dfs_arena_take(&sent->s3->arena, exchange->fields.count + 1, 1);
    kept->bytes = dfs_arena_take(&sent->s3->arena, exchange->count + 1, 1);
    if (exchange->fields.count > 0)
        memcpy(kept->fields.bytes, exchange->fields.bytes, exchange->fields.count);
    if (exchange->count > 0)
        memcpy(kept->bytes, exchange->bytes, exchange->count);
}

static void send_draft(struct model *self, struct sim_node *gateway, struct sim_s3_draft draft)
{
    struct sim_world *world = self->s3->run->world;
    struct sim_s3_request *pair = dfs_arena_take(&self->s3->arena, 2, sizeof *pair);

    draft.now = sim_host_wall(gateway->host);
    pair[0] = (struct sim_s3_request){.s3 = self->s3, .exchange.ended = keep_response, .operation.audit = true};
    sim_s3_visit_begin(self->s3, &pair[0].operation, SIM_OP_S3_OTHER, gateway, draft.path);
    sim_s3_sign(&draft, &pair[0].exchange);
    pair[1] = pair[0];
    self->last = &pair[1];
    sim_gateway_send(gateway, &pair[0].exchange);
    for (unsigned ms = 0; pair[1].exchange.bytes == NULL && ms < 60000; ms++)
        (void)sim_world_run(world, sim_world_now(world) + DFS_MILLISECONDS);
}

static bool is_slow_down(const struct sim_s3_request *request)
{
    if (request->exchange.status != 503)
        return false;
    const char *code = sim_s3_element(request, "Code");

    return code == NULL || strcmp(code, "SlowDown") == 0; /* the response to HEAD has no body, and so no code */
}

/* Sends the draft, and starts a new one. Returns whether the request has succeeded as expected. */
static bool call(struct model *self, const char *method, const char *path, unsigned status)
{
    struct sim_run *run = self->s3->run;
    struct sim_node *gateway = &run->cluster->gateways[roll(self, run->cluster->options.gateways)];
    struct sim_s3_draft draft = self->draft;
    /* A gateway with room for one account answers SlowDown while it applies another account's lifecycle rules. */
    unsigned retries = run->scenario->s3.accounts == 1 ? RETRIES_MAX : 0;

    draft.arena = &self->s3->arena;
    draft.method = method;
    draft.path = path;
    draft.body = draft.body != NULL ? draft.body : (const uint8_t *)"";
    draft.key = sim_access_keys[SIM_KEY_OWNER].key;
    draft.secret = sim_access_keys[SIM_KEY_OWNER].secret;
    self->draft = (struct sim_s3_draft){.encoding = (enum sim_s3_encoding)roll(self, SIM_S3_CHUNKS)};
    for (send_draft(self, gateway, draft); is_slow_down(self->last) && retries > 0; retries--) {
        (void)sim_world_run(run->world, sim_world_now(run->world) + RETRY_NS);
        send_draft(self, gateway, draft);
    }
    expect(self, "the status", TEXT("%u", self->last->exchange.status), TEXT("%u", status));
    return self->last->exchange.status == status && status < 300;
}

static void field(struct model *self, const char *name, const char *value)
{
    sim_s3_pair(&self->draft.fields, name, value);
}

static void query(struct model *self, const char *name, const char *value)
{
    if (value != NULL)
        sim_s3_pair(&self->draft.query, name, value);
}

static const char *md5_of(struct model *self, const void *bytes, size_t count)
{
    uint8_t md5[SIM_MD5_BYTES];
    char digits[2 * SIM_MD5_BYTES + 1];

    sim_s3_md5(bytes, count, md5);
    sim_s3_hex(md5, sizeof md5, digits);
    return TEXT("%s", digits);
}

static const char *crc_of(struct model *self, const struct blob *blob)
{
    const uint32_t crc = dfs_crc32c(0, blob->bytes, blob->size);
    const uint8_t bytes[] = {(uint8_t)(crc >> 24), (uint8_t)(crc >> 16), (uint8_t)(crc >> 8), (uint8_t)crc};
    uint8_t digits[9];

    (void)EVP_EncodeBlock(digits, bytes, sizeof bytes);
    return TEXT("%s", (const char *)digits);
}

static struct blob attach_blob(struct model *self, size_t size)
{
    struct blob blob = {.bytes = dfs_arena_take(&self->s3->arena, size + 1, 1), .size = size};

    sim_content_fill(roll(self, UINT32_MAX), 0, blob.bytes, size);
    blob.etag = md5_of(self, blob.bytes, size);
    self->draft.body = blob.bytes;
    self->draft.body_bytes = size;
    field(self, "x-amz-checksum-crc32c", crc_of(self, &blob));
    return blob;
}

/* Objects ---------------------------------------------------------------------------------------------------------- */

static void put(struct model *self, struct slot *slot)
{
    slot->object = attach_blob(self, 1 + roll(self, 5000));
    slot->object.type = TEXT("text/x-%zu", slot->object.size);
    slot->object.has_tags = true;
    field(self, "content-type", slot->object.type);
    field(self, "x-amz-tagging", "a=1&b=2");
    (void)call(self, "PUT", slot->path, 200);
}

/* The headers and the tags are each copied or replaced. */
static void copy(struct model *self, struct slot *slot)
{
    const struct slot *source = &self->slots[1 + roll(self, 3)]; /* these keys need no escapes */
    struct blob object = source->object;
    const bool is_outdated = roll(self, 4) == 0;

    if (source == slot || object.etag == NULL || object.parts > 0)
        return;
    field(self, "x-amz-copy-source", source->path);
    field(self, "x-amz-copy-source-if-match", TEXT("\"%s\"", is_outdated ? "0" : object.etag));
    if (roll(self, 2) == 0) {
        field(self, "x-amz-metadata-directive", "REPLACE");
        field(self, "content-type", object.type = "text/x-copy");
    }
    if (roll(self, 2) == 0) {
        field(self, "x-amz-tagging-directive", "REPLACE");
        object.has_tags = false;
    }
    if (call(self, "PUT", slot->path, is_outdated ? 412 : 200))
        slot->object = object;
}

static void delete_some(struct model *self, struct slot *slot)
{
    const size_t how = slot->object.etag != NULL ? roll(self, 4) : 3;

    if (how == 0)
        query(self, "tagging", "");
    else if (how < 3)
        field(self, "if-match", TEXT("\"%s\"", how == 1 ? "0" : slot->object.etag));
    (void)call(self, "DELETE", slot->path, how == 1 ? 412 : 204);
    slot->object.has_tags &= how != 0;
    slot->object.etag = how < 2 ? slot->object.etag : NULL;
}

static void get(struct model *self, struct slot *slot)
{
    const struct blob *object = &slot->object;

    if (object->etag == NULL) {
        (void)call(self, "GET", slot->path, 404);
        return;
    }
    if (roll(self, 8) == 0) {
        field(self, "range", roll(self, 2) == 0 ? "bytes=-0" : TEXT("bytes=%zu-", object->size));
        (void)call(self, "GET", slot->path, 416);
        return;
    }
    const size_t how = roll(self, object->parts > 1 ? 6 : 3);
    const size_t part = how > 2 ? roll(self, object->parts) : 0;
    const size_t first = how == 0 || how > 2 ? object->starts[part] : roll_edge(self, object->size);
    const size_t size = (how > 2 ? object->starts[part + 1] : object->size) - first;

    if (how == 0)
        field(self, "x-amz-checksum-mode", "ENABLED");
    else if (how < 3)
        field(self, "range",
              how == 1 ? TEXT("bytes=%zu-", first) : TEXT("bytes=-%zu", size + (first == 0 ? roll(self, 2) : 0)));
    else
        query(self, "partNumber", TEXT("%zu", part + 1));
    if (!call(self, "GET", slot->path, how == 0 ? 200 : 206))
        return;
    expect(self, "the body's MD5", md5_of(self, self->last->exchange.bytes, self->last->exchange.count),
           md5_of(self, object->bytes + first, size));
    expect_field(self, "etag", object->etag);
    expect_field(self, "content-type", object->type);
    expect_field(self, "x-amz-tagging-count", object->has_tags ? "2" : "");
    expect_field(self, "x-amz-checksum-crc32c", how == 0 ? crc_of(self, object) : "");
    expect_field(self, "content-range",
                 how == 0 ? "" : TEXT("bytes %zu-%zu/%zu", first, first + size - 1, object->size));
}

/* Each of the four conditions is absent (0), names the present object (1), or an older one (2). RFC 9110, 13.2.2. */
static void get_if(struct model *self, struct slot *slot)
{
    static const char *const names[] = {"if-match", "if-unmodified-since", "if-none-match", "if-modified-since"};
    size_t has[4];

    if (!call(self, "HEAD", slot->path, slot->object.etag != NULL ? 200 : 404))
        return;
    const char *const values[2][2] = {{TEXT("\"0\", \"%s\"", slot->object.etag), "\"0\""},
                                      {sim_s3_field(self->last, "last-modified"), "Sat, 01 Jan 2000 00:00:00 GMT"}};

    for (size_t i = 0; i < 4; i++) {
        has[i] = roll(self, 4) % 3;
        if (has[i] != 0)
            field(self, names[i], values[i % 2][has[i] - 1]);
    }
    (void)call(self, "GET", slot->path,
               has[has[0] != 0 ? 0 : 1] == 2   ? 412
               : has[has[2] != 0 ? 2 : 3] == 1 ? 304
                                               : 200);
}

/* Uploads ---------------------------------------------------------------------------------------------------------- */

static void upload(struct model *self, struct slot *slot)
{
    if (slot->upload == NULL) {
        query(self, "uploads", "");
        field(self, "content-type", "text/x-parts");
        field(self, "x-amz-checksum-algorithm", "CRC32C");
        field(self, "x-amz-checksum-type", "FULL_OBJECT");
        (void)call(self, "POST", slot->path, 200);
        *slot =
            (struct slot){.path = slot->path, .object = slot->object, .upload = sim_s3_element(self->last, "UploadId")};
    }
    for (size_t i = roll(self, PARTS); i < PARTS; i += 1 + roll(self, 2)) {
        slot->parts[i] =
            attach_blob(self, (size_t)dfs_max(1, (uint64_t)self->s3->words->part_min_bytes - 1) + roll(self, 5));
        query(self, "uploadId", slot->upload);
        query(self, "partNumber", part_numbers[i]);
        (void)call(self, "PUT", slot->path, 200);
    }
}

/* Completes the upload with some of its parts, or aborts it if none was drawn. */
static void complete(struct model *self, struct slot *slot)
{
    const size_t least = (size_t)self->s3->words->part_min_bytes;
    struct blob whole = {.bytes = dfs_arena_take(&self->s3->arena, PARTS, least + 5), .type = "text/x-parts"};
    uint8_t digests[PARTS][SIM_MD5_BYTES];
    const char *xml = "";
    bool is_too_small = false;

    if (slot->upload == NULL)
        return;
    for (const struct blob *part = slot->parts; part < slot->parts + PARTS; part++) {
        if (part->etag == NULL || roll(self, 6) == 0)
            continue;
        is_too_small |= whole.parts > 0 && whole.size - whole.starts[whole.parts - 1] < least;
        xml = TEXT("%s<Part><PartNumber>%s</PartNumber><ETag>%s</ETag></Part>", xml, part_numbers[part - slot->parts],
                   part->etag);
        sim_s3_md5(part->bytes, part->size, digests[whole.parts]);
        memcpy(whole.bytes + whole.size, part->bytes, part->size);
        whole.starts[++whole.parts] = whole.size += part->size;
    }
    query(self, "uploadId", slot->upload);
    slot->upload = is_too_small ? slot->upload : NULL;
    if (whole.parts == 0) {
        (void)call(self, "DELETE", slot->path, 204);
        return;
    }
    xml = TEXT("<CompleteMultipartUpload>%s</CompleteMultipartUpload>", xml);
    self->draft.body = (const uint8_t *)xml;
    self->draft.body_bytes = strlen(xml);
    whole.etag = TEXT("%s-%u", md5_of(self, digests, whole.parts * sizeof digests[0]), whole.parts);
    if (call(self, "POST", slot->path, is_too_small ? 400 : 200))
        slot->object = whole;
}

/* Listings --------------------------------------------------------------------------------------------------------- */

struct paging {
    const char *item;
    const char *limit;
    const char *markers[2][2]; /* a parameter, and the element of the previous page that has its value */
};

/* Sends the draft for each page. `expected` has each item, with a comma after it. */
static void expect_pages(struct model *self, const char *path, const struct paging *paging, const char *expected)
{
    const struct sim_s3_draft draft = self->draft;
    const char *items = "";
    bool has_more = true;

    for (unsigned page = 0; page < PAGES_MAX && has_more; page++) {
        size_t left = 1 + roll(self, 4) % 3;

        self->draft = draft;
        query(self, paging->limit, TEXT("%zu", left));
        for (size_t i = 0; i < 2 && page > 0 && paging->markers[i][0] != NULL; i++)
            query(self, paging->markers[i][0], sim_s3_element(self->last, paging->markers[i][1]));
        if (!call(self, "GET", path, 200))
            return;
        const char *at = (const char *)self->last->exchange.bytes;

        has_more = strstr(at, "<IsTruncated>true") != NULL ||
                   (strcmp(path, "/") == 0 && strstr(at, "<ContinuationToken>") != NULL);
        for (const char *item; left > 0 && (item = sim_s3_element_next(self->last, &at, paging->item)) != NULL; left--)
            items = TEXT("%s%s,", items, item);
    }
    expect(self, "the listing", has_more ? "endless" : items, expected);
}

/* Checks either the keys or the common prefixes, in any of the three kinds of listing. */
static void list_objects(struct model *self, struct slot *slot)
{
    static const char *const markers[][2] = {
        {"marker", "NextMarker"}, {"continuation-token", "NextContinuationToken"}, {"key-marker", "NextKeyMarker"}};
    static const char *const delimiters[] = {"/", "-", "-2"};
    const size_t kind = roll(self, 3);
    const char *delimiter = delimiters[roll(self, 3)];
    const bool of_prefixes = roll(self, 2) == 0;
    const struct paging paging = {
        of_prefixes ? "CommonPrefixes" : "Key", "max-keys", {{markers[kind][0], markers[kind][1]}}};
    const char *after = kind == 1 && !of_prefixes ? keys[slot - self->slots] : "";
    const char *expected = "";

    for (size_t i = 0; i < KEYS; i++) {
        const char *cut = strstr(keys[i], delimiter);
        const char *item =
            cut == NULL ? keys[i] : TEXT("<Prefix>%.*s%s</Prefix>", (int)(cut - keys[i]), keys[i], delimiter);

        if (self->slots[i].object.etag != NULL && (cut != NULL) == of_prefixes && strcmp(keys[i], after) > 0 &&
            strstr(expected, item) == NULL)
            expected = TEXT("%s%s,", expected, item);
    }
    query(self, "delimiter", delimiter);
    query(self, "list-type", kind == 1 ? "2" : NULL);
    query(self, "start-after", after[0] != '\0' ? after : NULL);
    query(self, "versions", kind == 2 ? "" : NULL);
    expect_pages(self, BUCKET, &paging, expected);
}

static void list_parts(struct model *self, struct slot *slot)
{
    static const struct paging paging = {"ETag", "max-parts", {{"part-number-marker", "NextPartNumberMarker"}}};
    const char *expected = "";

    if (slot->upload == NULL)
        return;
    for (size_t i = 0; i < PARTS; i++)
        expected = slot->parts[i].etag != NULL ? TEXT("%s%s,", expected, slot->parts[i].etag) : expected;
    query(self, "uploadId", slot->upload);
    expect_pages(self, slot->path, &paging, expected);
}

/* Some keys get a second upload meanwhile, so that a page can end between the two. */
static void list_uploads(struct model *self, struct slot *slot)
{
    static const struct paging paging = {
        "Key", "max-uploads", {{"key-marker", "NextKeyMarker"}, {"upload-id-marker", "NextUploadIdMarker"}}};
    const size_t how = roll(self, 3);
    const char *expected = "";

    query(self, "uploads", "");
    (void)call(self, "POST", slot->path, 200);
    const char *second = sim_s3_element(self->last, "UploadId");

    for (size_t i = 0; i < KEYS; i++) {
        for (int left = (self->slots[i].upload != NULL) + (slot == &self->slots[i]); left > 0; left--)
            expected = how == 0 || (how == 1) == (keys[i][0] == 'd') ? TEXT("%s%s,", expected, keys[i]) : expected;
    }
    query(self, "uploads", "");
    query(self, "prefix", how == 1 ? "d" : NULL);
    query(self, "delimiter", how == 2 ? "/" : NULL);
    expect_pages(self, BUCKET, &paging, expected);
    query(self, "uploadId", second);
    (void)call(self, "DELETE", slot->path, 204);
}

/* Descriptions ----------------------------------------------------------------------------------------------------- */

/* The directory may have keys, and then outlives its own. */
static void describe_directory(struct model *self, struct slot *slot)
{
    for (size_t left = 1 + roll(self, 2); left > 0; left--) {
        const char *value = roll(self, 2) == 0 ? slot->path : "";

        if (value[0] != '\0')
            field(self, "x-amz-meta-note", value);
        (void)call(self, "PUT", BUCKET "//d/", 200);
        (void)call(self, "HEAD", BUCKET "/d/", 200);
        expect_field(self, "x-amz-meta-note", value);
    }
    (void)call(self, "DELETE", BUCKET "/d/", 204);
}

static void copy_with_checksum(struct model *self, struct slot *slot)
{
    const struct blob *object = &slot->object;
    uint8_t digest[32];
    char text[64];

    field(self, "x-amz-copy-source", sim_s3_encode_path(&self->s3->arena, slot->path));
    field(self, "x-amz-checksum-algorithm", "SHA256");
    if (!call(self, "PUT", BUCKET "x/copy", object->etag != NULL ? 200 : 404))
        return;
    dfs_sha256(object->bytes, object->size, digest);
    (void)EVP_EncodeBlock((unsigned char *)text, digest, sizeof digest);
    query(self, "attributes", "");
    field(self, "x-amz-object-attributes", "ETag,Checksum,ObjectParts,ObjectSize,StorageClass");
    (void)call(self, "GET", BUCKET "x/copy", 200);
    expect(self, "the checksum", sim_s3_element(self->last, "ChecksumSHA256"), text);
    expect(self, "the size", sim_s3_element(self->last, "ObjectSize"), TEXT("%zu", object->size));
    expect(self, "the first part", sim_s3_element(self->last, "Size"),
           object->parts > 0 ? TEXT("%zu", object->starts[1]) : "");
}

static void use_defaults(struct model *self, struct slot *slot)
{
    const bool is_bucket = roll(self, 2) == 0;
    const char *path = is_bucket ? BUCKET : slot->path;

    query(self, "acl", "");
    if (call(self, "GET", path, is_bucket || slot->object.etag != NULL ? 200 : 404)) {
        self->draft.body = self->last->exchange.bytes;
        self->draft.body_bytes = self->last->exchange.count;
        query(self, "acl", "");
        (void)call(self, "PUT", path, 200);
    }
    query(self, "website", "");
    (void)call(self, "DELETE", BUCKET, 204);
    query(self, is_bucket ? "website" : "logging", "");
    (void)call(self, "GET", BUCKET, is_bucket ? 404 : 200);
}

void sim_s3_commands(struct sim_s3 *s3, uint32_t count)
{
    static void (*const commands[])(struct model *, struct slot *) = {put,
                                                                      put,
                                                                      copy,
                                                                      copy,
                                                                      list_objects,
                                                                      list_objects,
                                                                      delete_some,
                                                                      get,
                                                                      get,
                                                                      get,
                                                                      get_if,
                                                                      upload,
                                                                      upload,
                                                                      complete,
                                                                      complete,
                                                                      list_parts,
                                                                      list_uploads,
                                                                      describe_directory,
                                                                      copy_with_checksum,
                                                                      use_defaults};
    static const struct paging buckets = {"Name", "max-buckets", {{"continuation-token", "ContinuationToken"}}};
    struct sim_world *world = s3->run->world;
    struct model *self = &(struct model){.s3 = s3, .dice.key = sim_world_draw(world, "s3-commands", 0)};
    const dfs_time_ns end =
        sim_world_now(world) + (dfs_duration_ns)s3->words->upload_keep_ns / 2; /* before any sweep */

    s3->history.is_unwatched = true;
    for (size_t i = 0; i < KEYS; i++)
        self->slots[i].path = TEXT(BUCKET "/%s", keys[i]);
    for (int i = 0; i < BUCKETS; i++)
        (void)call(self, "PUT", TEXT(BUCKET "%.*s", i, "xyz"), 200);
    (void)call(self, "HEAD", BUCKET, 200);
    query(self, "prefix", "commands");
    expect_pages(self, "/", &buckets, "commands,commandsx,commandsxy,commandsxyz,");
    for (; count > 0 && s3->run->verdict < SIM_FAIL && sim_world_now(world) < end; count--) {
        struct slot *slot = &self->slots[roll(self, KEYS)];

        commands[roll(self, sizeof commands / sizeof commands[0])](self, slot);
    }
}
