/* Turns a request into HTTP, and sends it. */
#include "sim/s3/internal.h"

#include "core/base/mem.h"
#include "sim/model/content.h"

#include <inttypes.h>
#include <string.h>

static const struct {
    const char *operation;
    const char *method;
    bool writes;
} verbs[] = {
#define X(name, operation, method, writes) {operation, method, writes},
    SIM_S3_VERB_MAP(X)
#undef X
};

const char *sim_s3_operation(const struct sim_s3_request *request)
{
    return verbs[request->verb].operation;
}

const char *sim_s3_path(struct sim_s3 *s3, const char *bucket, const char *key)
{
    return sim_s3_print(&s3->arena, SIM_GATEWAY_ROOT "/%s/%s", bucket, key);
}

struct sim_s3_request *sim_s3_request_new(struct sim_s3 *s3, struct sim_s3_dice *dice, enum sim_s3_verb verb,
                                          const char *bucket, const char *key)
{
    struct sim_s3_request *request = dfs_arena_take(&s3->arena, 1, sizeof *request);

    *request = (struct sim_s3_request){
        .s3 = s3, .dice = sim_s3_dice_from(dice), .verb = verb, .bucket = bucket, .key = key, .code = ""};
    return request;
}

struct sim_s3_request *sim_s3_request_after(struct sim_s3_request *earlier, enum sim_s3_verb verb)
{
    struct sim_s3_request *request =
        sim_s3_request_new(earlier->s3, &earlier->dice, verb, earlier->bucket, earlier->key);

    request->access = earlier->access;
    request->upload = earlier->upload;
    if (verb == SIM_S3_COMPLETE)
        request->conditions = earlier->upload->conditions;
    return request;
}

void sim_s3_request_fill(struct sim_s3_request *request, uint64_t size)
{
    uint8_t *content = dfs_arena_take_raw(&request->s3->arena, size + 1, 1);
    uint8_t md5[SIM_MD5_BYTES];

    sim_content_fill(request->dice.key, 0, content, size);
    request->content = content;
    request->size = size;
    sim_s3_md5(content, size, md5);
    sim_s3_hex(md5, sizeof md5, request->md5);
}

/* Scopes ----------------------------------------------------------------------------------------------------------- */

static bool has_prefix(const char *text, const char *prefix)
{
    return strncmp(text, prefix, strlen(prefix)) == 0;
}

/* The scopes of sim_access_keys. */
static bool allows(enum sim_access_key access, const char *path, bool writes)
{
    if (access == SIM_KEY_READER)
        return !writes;
    if (access != SIM_KEY_WRITER)
        return true;
    if (!writes)
        return has_prefix(path, SIM_GATEWAY_ROOT "/" SIM_S3_SHARED "/");
    return has_prefix(path, SIM_GATEWAY_ROOT "/" SIM_S3_SHARED "/f0/") ||
           strcmp(path, SIM_GATEWAY_ROOT "/" SIM_S3_SHARED "/f0") == 0;
}

static bool is_forbidden(const struct sim_s3_request *request)
{
    return !allows(request->access, request->path, verbs[request->verb].writes) ||
           (request->source != NULL && !allows(request->access, request->source, false));
}

/* HTTP ------------------------------------------------------------------------------------------------------------- */

static void set_xml(struct sim_s3_draft *draft, const char *xml)
{
    draft->body = (const uint8_t *)xml;
    draft->body_bytes = strlen(xml);
}

static const char *batch_xml(const struct sim_s3_request *request)
{
    struct dfs_arena *arena = &request->s3->arena;
    const char *xml = "";

    for (size_t i = 0; i < SIM_S3_BATCH_MAX; i++) {
        const char *etag = request->batch_etags[i];

        xml = sim_s3_print(arena, "%s<Object><Key>%s</Key>%s</Object>", xml, request->batch[i],
                           etag != NULL ? sim_s3_print(arena, "<ETag>\"%s\"</ETag>", etag) : "");
    }
    return sim_s3_print(arena, "<Delete>%s</Delete>", xml);
}

static const char *parts_xml(const struct sim_s3_upload *upload, struct dfs_arena *arena)
{
    const char *xml = "";

    for (uint32_t i = 0; i < upload->parts_count; i++) {
        if (upload->parts[i].etag != NULL)
            xml = sim_s3_print(arena, "%s<Part><PartNumber>%u</PartNumber><ETag>\"%s\"</ETag></Part>", xml, i + 1,
                               upload->parts[i].etag);
    }
    return sim_s3_print(arena, "<CompleteMultipartUpload>%s</CompleteMultipartUpload>", xml);
}

static void add_listing(struct sim_s3_draft *draft, const struct sim_s3_listing *listing)
{
    sim_s3_pair(&draft->query, "prefix", listing->prefix);
    sim_s3_pair(&draft->query, "max-keys", sim_s3_print(draft->arena, "%u", listing->limit));
    if (listing->delimiter != NULL)
        sim_s3_pair(&draft->query, "delimiter", listing->delimiter);
    if (listing->is_version_2)
        sim_s3_pair(&draft->query, "list-type", "2");
    if (listing->token != NULL)
        sim_s3_pair(&draft->query, "continuation-token", listing->token);
    else if (listing->after[0] != '\0')
        sim_s3_pair(&draft->query, listing->is_version_2 ? "start-after" : "marker", listing->after);
}

/* The number lets the judges find the request that has made a file. */
static void add_marks(struct sim_s3_draft *draft, const struct sim_s3_request *request)
{
    sim_s3_pair(&draft->fields, "x-amz-tagging", sim_s3_print(draft->arena, "write=%" PRIu64, request->number));
    if (!request->copies_headers)
        sim_s3_pair(&draft->fields, "x-amz-meta-write", sim_s3_print(draft->arena, "%" PRIu64, request->number));
    if (request->verb != SIM_S3_COPY)
        return;
    sim_s3_pair(&draft->fields, "x-amz-tagging-directive", "REPLACE");
    sim_s3_pair(&draft->fields, "x-amz-metadata-directive", request->copies_headers ? "COPY" : "REPLACE");
}

static void add_arguments(struct sim_s3_draft *draft, const struct sim_s3_request *request)
{
    const enum sim_s3_verb verb = request->verb;
    struct dfs_arena *arena = draft->arena;

    sim_s3_add_conditions(draft, "", &request->conditions);
    sim_s3_add_conditions(draft, "x-amz-copy-source-", &request->source_conditions);
    if (request->if_range != NULL)
        sim_s3_pair(&draft->fields, "if-range", sim_s3_print(arena, "\"%s\"", request->if_range));
    if (request->has_range)
        sim_s3_pair(&draft->fields, verb == SIM_S3_COPY_PART ? "x-amz-copy-source-range" : "range",
                    sim_s3_print(arena, "bytes=%" PRIu64 "-%" PRIu64, request->first, request->last));
    if (request->source != NULL)
        sim_s3_pair(&draft->fields, "x-amz-copy-source",
                    sim_s3_encode_path(arena, request->source + strlen(SIM_GATEWAY_ROOT)));
    if (verb == SIM_S3_PUT || verb == SIM_S3_COPY || verb == SIM_S3_CREATE_UPLOAD)
        add_marks(draft, request);
    if (verb == SIM_S3_PUT_PART || verb == SIM_S3_COPY_PART)
        sim_s3_pair(&draft->query, "partNumber", sim_s3_print(arena, "%u", request->part + 1));
    if (verb > SIM_S3_CREATE_UPLOAD)
        sim_s3_pair(&draft->query, "uploadId", request->upload->id);
}

static void add_operation(struct sim_s3_draft *draft, const struct sim_s3_request *request)
{
    const enum sim_s3_verb verb = request->verb;

    if (verb == SIM_S3_LIST)
        add_listing(draft, &request->listing);
    if (verb == SIM_S3_GET_TAGS || verb == SIM_S3_SET_TAGS)
        sim_s3_pair(&draft->query, "tagging", "");
    if (verb == SIM_S3_CREATE_UPLOAD || verb == SIM_S3_DELETE_BATCH)
        sim_s3_pair(&draft->query, verb == SIM_S3_CREATE_UPLOAD ? "uploads" : "delete", "");
    if (verb == SIM_S3_SET_TAGS)
        set_xml(draft, sim_s3_print(draft->arena,
                                    "<Tagging><TagSet><Tag><Key>write</Key><Value>%" PRIu64
                                    "</Value></Tag></TagSet></Tagging>",
                                    request->number));
    if (verb == SIM_S3_DELETE_BATCH)
        set_xml(draft, batch_xml(request));
    if (verb == SIM_S3_COMPLETE)
        set_xml(draft, parts_xml(request->upload, draft->arena));
}

/* Flaws ------------------------------------------------------------------------------------------------------------ */

static enum sim_s3_flaw draw_flaw(struct sim_s3_request *request, const struct sim_s3_draft *draft)
{
    static const enum sim_s3_flaw of_senders[] = {SIM_S3_STALLS,       SIM_S3_STALLS,       SIM_S3_STOPS_SENDING,
                                                  SIM_S3_WRONG_DIGEST, SIM_S3_WRONG_DIGEST, SIM_S3_LACKS_END,
                                                  SIM_S3_WRONG_SECRET, SIM_S3_STOPS_READING};
    static const enum sim_s3_flaw of_others[] = {SIM_S3_STALLS, SIM_S3_STALLS, SIM_S3_STOPS_READING,
                                                 SIM_S3_WRONG_SECRET};
    const uint64_t choice = sim_s3_roll(&request->dice, 8);

    if (request->avoids_flaws || sim_s3_roll(&request->dice, SIM_PPB_ONE) >= (uint64_t)request->s3->words->flaws_ppb)
        return SIM_S3_SOUND;
    if (draft->body_bytes == 0)
        return of_others[choice / 2];
    return of_senders[choice] == SIM_S3_LACKS_END && draft->encoding < SIM_S3_CHUNKS ? SIM_S3_WRONG_DIGEST
                                                                                     : of_senders[choice];
}

/* A sound client takes at most about 50 ms for a body. */
static struct sim_pace draw_pace(struct sim_s3_dice *dice, size_t bytes)
{
    struct sim_pace pace = {.piece_bytes = 0};

    if (sim_s3_chance(dice, 60))
        pace.piece_bytes = 1 + bytes / 24 + sim_s3_roll(dice, bytes / 4 + 1);
    if (pace.piece_bytes > 0 && sim_s3_chance(dice, 60))
        pace.pause_ns = sim_s3_roll(dice, 2 * DFS_MILLISECONDS);
    if (bytes > 0)
        pace.trouble_at = sim_s3_chance(dice, 30) ? bytes - 1 : sim_s3_roll(dice, bytes);
    return pace;
}

static void set_paces(struct sim_s3_request *request)
{
    struct sim_exchange *exchange = &request->exchange;
    const struct sim_s3_words *words = request->s3->words;
    struct sim_pace *stalled = exchange->body_bytes > 0 ? &exchange->sending : &exchange->reading;

    exchange->sending = draw_pace(&request->dice, exchange->body_bytes);
    exchange->reading = draw_pace(&request->dice, request->verb == SIM_S3_GET ? (size_t)words->size.high / 2 : 200);
    exchange->sending.disconnects = request->flaw == SIM_S3_STOPS_SENDING;
    exchange->reading.disconnects = request->flaw == SIM_S3_STOPS_READING;
    if (request->flaw == SIM_S3_STALLS)
        stalled->stall_ns = 1 + sim_s3_roll(&request->dice, (uint64_t)words->silence_ns * 2);
}

/* Sending ---------------------------------------------------------------------------------------------------------- */

struct sim_node *sim_s3_gateway_from(const struct sim_s3 *s3, uint64_t first)
{
    const struct sim_cluster *cluster = s3->run->cluster;
    const uint32_t count = cluster->options.gateways;
    uint64_t at = first;

    while (at < first + count - 1 && !sim_host_is_up(cluster->gateways[at % count].host))
        at++;
    return &cluster->gateways[at % count];
}

static void build(struct sim_s3_request *request)
{
    struct dfs_arena *arena = &request->s3->arena;
    struct sim_s3_draft draft = {
        .arena = arena,
        .method = verbs[request->verb].method,
        .path = sim_s3_print(arena, "/%s%s%s", request->bucket, request->key[0] != '\0' ? "/" : "", request->key),
        .body = request->content != NULL ? request->content : (const uint8_t *)"",
        .body_bytes = request->size,
        .key = sim_access_keys[request->access].key,
        .secret = sim_access_keys[request->access].secret,
        .now = sim_host_wall(request->gateway->host)};

    draft.encoding =
        (enum sim_s3_encoding)sim_s3_roll(&request->dice, request->content != NULL ? SIM_S3_FORM : SIM_S3_CHUNKS);
    if (request->verb == SIM_S3_PUT && request->content != NULL && !sim_s3_has_conditions(&request->conditions) &&
        request->key[strlen(request->key) - 1] != '/' && sim_s3_chance(&request->dice, 30))
        draft.encoding = SIM_S3_FORM;
    draft.chunk_bytes = 1 + request->size / 8 + sim_s3_roll(&request->dice, request->size + 1);
    add_operation(&draft, request);
    add_arguments(&draft, request);
    request->flaw = draw_flaw(request, &draft);
    draft.has_wrong_digest = request->flaw == SIM_S3_WRONG_DIGEST;
    draft.lacks_end = request->flaw == SIM_S3_LACKS_END;
    if (request->flaw == SIM_S3_WRONG_SECRET)
        draft.secret = sim_access_keys[(request->access + 1) % SIM_KEY_COUNT].secret;
    sim_s3_sign(&draft, &request->exchange);
    set_paces(request);
}

void sim_s3_send(struct sim_s3_request *request)
{
    struct sim_s3 *s3 = request->s3;

    s3->requests = dfs_grow_array(s3->requests, s3->requests_count, sizeof(struct sim_s3_request *));
    s3->requests[s3->requests_count++] = request;
    request->number = s3->requests_count;
    request->gateway = sim_s3_gateway_from(s3, 1 + sim_s3_roll(&request->dice, (uint64_t)s3->words->gateways));
    request->path = sim_s3_path(s3, request->bucket, request->key);
    request->bucket_path = sim_s3_path(s3, request->bucket, "");
    request->is_forbidden = is_forbidden(request);
    request->sent_at = sim_world_now(s3->run->world);
    request->from = sim_s3_now(&s3->history);
    request->exchange.ended = sim_s3_on_response;
    if (!sim_host_is_up(request->gateway->host)) {
        sim_s3_operation_begin(request);
        sim_s3_on_response(&request->exchange);
        return;
    }
    build(request);
    sim_s3_operation_begin(request);
    sim_gateway_send(request->gateway, &request->exchange);
}

static void send_now(void *arg, struct sim_world *world)
{
    struct sim_s3_request *request = arg;

    (void)world;
    if (!request->s3->run->over)
        sim_s3_send(request);
}

void sim_s3_send_later(struct sim_s3_request *request, dfs_duration_ns longest)
{
    struct sim_world *world = request->s3->run->world;

    sim_world_call(world, sim_world_now(world) + sim_s3_roll(&request->dice, longest + 1), send_now, request);
}
