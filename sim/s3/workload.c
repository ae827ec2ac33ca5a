/* Draws the operations. There are few keys, so that requests, mounts and other clients meet. */
#include "sim/s3/internal.h"

#include <string.h>

#define COUNT(array) (sizeof(array) / sizeof((array)[0]))

/* The buckets are created first. */
#define FIRST_OPERATION_NS (100 * DFS_MILLISECONDS)
/* Requests that are meant to race begin within this time. */
#define RACE_NS (10 * DFS_MILLISECONDS)
#define RETRY_NS (500 * DFS_MILLISECONDS)
#define PAGES_APART_NS (30 * DFS_MILLISECONDS)

/* Draws ------------------------------------------------------------------------------------------------------------ */

const char *sim_s3_draw_key(struct sim_s3_dice *dice, const char *bucket)
{
    /* The first ones are also paths of a mix with two folders and two paths. The last ones sort around "f0/". */
    static const char *const keys[] = {"f0/0",    "f0/1",      "f1/0",    "f0/0", "f0/1",         "f1/1",
                                       "f0/f1/0", "f0/link-0", "f1/f0/1", "f0",   "f0+ \xc3\xa9", "f00"};

    return keys[sim_s3_roll(dice, strcmp(bucket, SIM_S3_BRIEF) == 0 ? 1 : COUNT(keys))];
}

const char *sim_s3_draw_object(struct sim_s3 *s3, struct sim_s3_dice *dice, const char *bucket)
{
    struct sim_s3_dice own = sim_s3_dice_from(dice);
    const char *key = sim_s3_draw_key(&own, bucket);

    for (int i = 0; i < 4; i++) {
        if (sim_s3_at(&s3->history, sim_s3_now(&s3->history), sim_s3_path(s3, bucket, key))->file == NULL)
            key = sim_s3_draw_key(&own, bucket);
    }
    return key;
}

static const char *draw_directory(struct sim_s3_dice *dice)
{
    static const char *const keys[] = {"f0/", "f1/", "f0/f1/", "f2/"};

    return keys[sim_s3_roll(dice, COUNT(keys))];
}

uint64_t sim_s3_draw_size(const struct sim_s3 *s3, struct sim_s3_dice *dice)
{
    const struct dfs_spread *size = &s3->words->size;
    const uint64_t drawn = (uint64_t)dfs_spread_at(size, sim_s3_roll(dice, dfs_spread_width(size)));
    const uint64_t choice = sim_s3_roll(dice, 20);

    return choice == 0 ? 0 : choice < 6 ? drawn / 16 : drawn;
}

/* Operations ------------------------------------------------------------------------------------------------------- */

static struct sim_s3_request *put_like(struct sim_s3_request *first)
{
    struct sim_s3_request *put = sim_s3_request_after(first, SIM_S3_PUT);

    put->conditions = first->conditions;
    return put;
}

static const char *path_of(const struct sim_s3_request *request)
{
    return sim_s3_path(request->s3, request->bucket, request->key);
}

static struct sim_s3_request *rival_of(struct sim_s3_request *request)
{
    struct sim_s3_request *rival = sim_s3_request_after(request, SIM_S3_PUT);

    sim_s3_request_fill(rival, sim_s3_chance(&rival->dice, 50) ? 16 : sim_s3_draw_size(request->s3, &rival->dice));
    return rival;
}

/* Sends the request, and often an upload that replaces its object meanwhile. The margin of the race varies widely. */
static void send_with_rival(struct sim_s3_request *request, uint64_t percent)
{
    if (!sim_s3_chance(&request->dice, percent)) {
        sim_s3_send(request);
        return;
    }
    const dfs_duration_ns within_ns = RACE_NS >> sim_s3_roll(&request->dice, 4);

    sim_s3_send(rival_of(request));
    sim_s3_send_later(request, within_ns);
}

static void repeat_put(struct sim_s3_request *first)
{
    if ((first->outcome != SIM_S3_UNCERTAIN && first->status != 503) || sim_s3_chance(&first->dice, 30))
        return;
    struct sim_s3_request *again = put_like(first);

    again->content = first->content;
    again->size = first->size;
    memcpy(again->md5, first->md5, sizeof again->md5);
    sim_s3_send_later(again, RETRY_NS);
}

static void put(struct sim_s3_request *request)
{
    sim_s3_request_fill(request, sim_s3_draw_size(request->s3, &request->dice));
    request->next = repeat_put;
    sim_s3_send(request);
}

static void race_conditional_puts(struct sim_s3_request *request)
{
    struct sim_s3 *s3 = request->s3;
    const struct sim_s3_file *file = sim_s3_at(&s3->history, sim_s3_now(&s3->history), path_of(request))->file;

    if (sim_s3_chance(&request->dice, 40))
        request->conditions = sim_s3_draw_conditions(request, path_of(request), false);
    else if (sim_s3_chance(&request->dice, 20) || file == NULL)
        request->conditions.none_match = "*";
    else
        request->conditions.match = file->etag;
    for (uint64_t rivals = sim_s3_roll(&request->dice, 3); rivals > 0; rivals--) {
        struct sim_s3_request *rival = put_like(request);

        sim_s3_request_fill(rival, sim_s3_draw_size(s3, &rival->dice));
        sim_s3_send_later(rival, RACE_NS);
    }
    put(request);
}

static void use_object(struct sim_s3_request *request)
{
    request->key = sim_s3_draw_object(request->s3, &request->dice, request->bucket);
    sim_s3_send(request);
}

static void read_object(struct sim_s3_request *request)
{
    const uint64_t high = (uint64_t)request->s3->words->size.high;

    request->key = sim_s3_draw_object(request->s3, &request->dice, request->bucket);
    request->has_range = request->verb == SIM_S3_GET && sim_s3_chance(&request->dice, 35);
    request->first = sim_s3_roll(&request->dice, high / 4 + 1);
    request->last = request->first + sim_s3_roll(&request->dice, high + 1);
    if (sim_s3_chance(&request->dice, 30))
        request->conditions = sim_s3_draw_conditions(request, path_of(request), true);
    if (request->has_range && sim_s3_chance(&request->dice, 30))
        request->if_range = sim_s3_draw_etag(request, path_of(request));
    send_with_rival(request, 35);
    if (request->flaw == SIM_S3_STALLS) /* the object is replaced while its reader pauses */
        sim_s3_send_later(rival_of(request), RETRY_NS / 5);
}

static void delete_conditionally(struct sim_s3_request *request)
{
    if (sim_s3_chance(&request->dice, 70)) /* there, each removal needs an explanation */
        request->bucket = SIM_S3_PLAIN;
    request->key = sim_s3_draw_object(request->s3, &request->dice, request->bucket);
    request->conditions.match = sim_s3_draw_etag(request, path_of(request));
    send_with_rival(request, 80);
}

static void use_directory(struct sim_s3_request *request)
{
    request->key = draw_directory(&request->dice);
    if (strcmp(request->bucket, SIM_S3_BRIEF) == 0)
        request->bucket = SIM_S3_PLAIN;
    sim_s3_send(request);
}

static void copy(struct sim_s3_request *request)
{
    const char *bucket = sim_s3_chance(&request->dice, 60) ? SIM_S3_SHARED : SIM_S3_PLAIN;

    request->source = sim_s3_path(request->s3, bucket, sim_s3_draw_object(request->s3, &request->dice, bucket));
    request->copies_headers = sim_s3_chance(&request->dice, 50) &&
                              strcmp(request->source, sim_s3_path(request->s3, request->bucket, request->key)) != 0;
    if (sim_s3_chance(&request->dice, 30))
        request->source_conditions = sim_s3_draw_conditions(request, request->source, true);
    if (sim_s3_chance(&request->dice, 30))
        request->conditions = sim_s3_draw_conditions(request, path_of(request), false);
    send_with_rival(request, 25);
}

static void delete_batch(struct sim_s3_request *request)
{
    for (size_t i = 0; i < SIM_S3_BATCH_MAX; i++) {
        const bool is_directory = i == 1 && sim_s3_chance(&request->dice, 30);

        request->key = request->batch[i] =
            is_directory ? draw_directory(&request->dice) : sim_s3_draw_key(&request->dice, request->bucket);
        if (!is_directory && sim_s3_chance(&request->dice, 30))
            request->batch_etags[i] = sim_s3_draw_etag(request, path_of(request));
    }
    request->key = "";
    if (request->access == SIM_KEY_WRITER) /* a batch would be partly forbidden */
        request->access = SIM_KEY_READER;
    sim_s3_send(request);
}

static void next_page(struct sim_s3_request *page)
{
    if (page->outcome != SIM_S3_ACCEPTED || !page->listing.is_truncated)
        return;
    struct sim_s3_request *request = sim_s3_request_after(page, SIM_S3_LIST);

    request->listing = page->listing;
    request->next = next_page;
    sim_s3_send_later(request, PAGES_APART_NS);
}

void sim_s3_list(struct sim_s3_request *request, const char *prefix)
{
    static const char *const delimiters[] = {NULL, NULL, NULL, NULL, "/", "/", "/", "0", "1", "0/", "+"};

    request->key = "";
    request->listing = (struct sim_s3_listing){.prefix = prefix, .after = "", .limit = 1000};
    request->listing.is_version_2 = sim_s3_chance(&request->dice, 60);
    if (request->closed == NULL) {
        request->listing.delimiter = delimiters[sim_s3_roll(&request->dice, COUNT(delimiters))];
        request->listing.limit = 1 + (uint32_t)sim_s3_roll(&request->dice, 6);
    }
    request->next = next_page;
    sim_s3_send(request);
}

static void list(struct sim_s3_request *request)
{
    static const char *const prefixes[] = {"", "", "", "f", "f0", "f0/", "f1/", "f0/f"};

    sim_s3_list(request, prefixes[sim_s3_roll(&request->dice, COUNT(prefixes))]);
}

static void create_until_done(struct sim_s3_request *earlier)
{
    if (earlier->verb == SIM_S3_CREATE_BUCKET && earlier->outcome == SIM_S3_ACCEPTED)
        return;
    struct sim_s3_request *creation = sim_s3_request_after(earlier, SIM_S3_CREATE_BUCKET);

    creation->access = SIM_KEY_OWNER;
    creation->next = create_until_done;
    sim_s3_send_later(creation, 4 * RETRY_NS);
}

/* A write is under way while its bucket is deleted. */
static void race_bucket_deletion(struct sim_s3_request *emptying)
{
    struct sim_s3_request *deletion = sim_s3_request_after(emptying, SIM_S3_DELETE_BUCKET);
    struct sim_s3_request *rival = put_like(emptying);

    deletion->key = "";
    deletion->next = create_until_done;
    sim_s3_request_fill(rival, sim_s3_draw_size(rival->s3, &rival->dice));
    sim_s3_send_later(deletion, RACE_NS);
    sim_s3_send_later(rival, RACE_NS);
}

static void delete_bucket(struct sim_s3_request *request)
{
    request->bucket = SIM_S3_BRIEF;
    request->key = sim_s3_draw_key(&request->dice, SIM_S3_BRIEF);
    request->next = race_bucket_deletion;
    sim_s3_send(request);
}

static const struct {
    uint32_t weight;
    enum sim_s3_verb verb; /* of the first request */
    void (*begin)(struct sim_s3_request *request);
} operations[] = {
    {17, SIM_S3_PUT, put},
    {8, SIM_S3_PUT, race_conditional_puts},
    {18, SIM_S3_GET, read_object},
    {4, SIM_S3_HEAD, read_object},
    {3, SIM_S3_DELETE, sim_s3_send},
    {5, SIM_S3_DELETE, delete_conditionally},
    {2, SIM_S3_DELETE_BATCH, delete_batch},
    {3, SIM_S3_PUT, use_directory},
    {2, SIM_S3_HEAD, use_directory},
    {3, SIM_S3_DELETE, use_directory},
    {10, SIM_S3_LIST, list},
    {6, SIM_S3_COPY, copy},
    {3, SIM_S3_SET_TAGS, use_object},
    {2, SIM_S3_GET_TAGS, use_object},
    {10, SIM_S3_CREATE_UPLOAD, sim_s3_upload_begin},
    {4, SIM_S3_DELETE, delete_bucket},
};
#define WEIGHTS 100

/* About one request in ten is outside its scope. */
static enum sim_access_key draw_access(struct sim_s3_dice *dice, const char *bucket, const char *key)
{
    const bool suits_writer = strcmp(bucket, SIM_S3_SHARED) == 0 && strncmp(key, "f0/", strlen("f0/")) == 0;
    const uint64_t choice = sim_s3_roll(dice, 100);

    if (choice < 18)
        return choice < 6 ? SIM_KEY_READER : SIM_KEY_SPARE;
    return choice < (suits_writer ? 50 : 25) ? SIM_KEY_WRITER : SIM_KEY_OWNER;
}

static void begin_operation(struct sim_s3 *s3, struct sim_s3_dice *dice)
{
    const uint64_t place = sim_s3_roll(dice, 20);
    const char *bucket = place < 12 ? SIM_S3_SHARED : place < 19 ? SIM_S3_PLAIN : SIM_S3_BRIEF;
    const char *key = sim_s3_draw_key(dice, bucket);
    size_t kind = 0;

    for (uint64_t rest = sim_s3_roll(dice, WEIGHTS); rest >= operations[kind].weight; kind++)
        rest -= operations[kind].weight;
    struct sim_s3_request *request = sim_s3_request_new(s3, dice, operations[kind].verb, bucket, key);

    request->access = draw_access(dice, bucket, key);
    operations[kind].begin(request);
}

/* Schedule --------------------------------------------------------------------------------------------------------- */

static struct sim_s3_dice dice_of(const struct sim_s3 *s3, const char *stream, uint64_t number)
{
    return (struct sim_s3_dice){.key = sim_world_draw(s3->run->world, stream, number)};
}

static void on_operation(void *arg, struct sim_world *world)
{
    struct sim_s3 *s3 = arg;
    struct sim_s3_dice dice = dice_of(s3, "s3-operation", s3->operations++);

    (void)world;
    if (!s3->run->over)
        begin_operation(s3, &dice);
}

static void on_program(void *arg, struct sim_world *world)
{
    struct sim_s3 *s3 = arg;
    struct sim_s3_dice dice = dice_of(s3, "s3-program", s3->programs++);

    (void)world;
    if (!s3->run->over)
        sim_s3_program_begin(s3, &dice);
}

/* They come in bursts, so that they overlap. */
static void schedule(struct sim_s3 *s3, const char *stream, int64_t count, void (*call)(void *, struct sim_world *))
{
    const uint64_t bursts = (uint64_t)s3->words->requests / 3 + 1;
    struct sim_s3_dice dice = dice_of(s3, stream, UINT64_MAX);

    for (int64_t i = 0; i < count; i++) {
        const uint64_t burst = sim_world_draw(s3->run->world, "s3-burst", sim_s3_roll(&dice, bursts));
        const dfs_time_ns at = FIRST_OPERATION_NS + sim_below(burst, (uint64_t)s3->run->scenario->duration_ns) +
                               sim_s3_roll(&dice, 5 * RACE_NS);

        sim_world_call(s3->run->world, sim_run_world_time(s3->run, at), call, s3);
    }
}

static void remove_key(void *arg, struct sim_world *world)
{
    const struct sim_run *run = arg;

    if (run->over || run->cluster->key_removed_at != 0)
        return;
    (void)sim_host_command(run->cluster->auth_primary->host, SIM_AUTH_REMOVE_KEY_COMMAND, DFS_AUTH_ACCESS_REMOVE,
                           &sim_access_keys[SIM_KEY_SPARE], sizeof sim_access_keys[0]);
    sim_world_call(world, sim_world_now(world) + DFS_SECONDS, remove_key, arg);
}

void sim_s3_workload_begin(struct sim_s3 *s3)
{
    static const char *const buckets[] = {SIM_S3_SHARED, SIM_S3_PLAIN, SIM_S3_BRIEF};
    struct sim_s3_dice dice = dice_of(s3, "s3-buckets", 0);
    struct sim_run *run = s3->run;
    const bool uses_buckets = s3->words->requests > 0 || (s3->words->programs > 0 && run->cluster->options.mounts > 0);

    for (size_t i = 0; i < COUNT(buckets) && uses_buckets; i++) {
        struct sim_s3_request *creation = sim_s3_request_new(s3, &dice, SIM_S3_CREATE_BUCKET, buckets[i], "");

        creation->avoids_flaws = true;
        creation->next = create_until_done;
        sim_s3_send(creation);
    }
    schedule(s3, "s3-operation", s3->words->requests, on_operation);
    if (run->cluster->options.mounts > 0)
        schedule(s3, "s3-program", s3->words->programs, on_program);
    if (s3->words->remove_key_ns > 0)
        sim_world_call(run->world, sim_run_world_time(run, (dfs_time_ns)s3->words->remove_key_ns), remove_key, run);
}
