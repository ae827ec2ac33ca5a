#include "core/client/small.h"

#include "core/base/assert.h"
#include "core/base/mem.h"
#include "core/wire/previous.h"
#include "core/wire/value.h"

struct request_kind {
    const char *verb;
    uint32_t reply;
    bool is_once;
};

static const struct request_kind kinds[DFS_MSG_NUMBER_MAX + 1] = {
#define X(number, NAME, name, encodings, description, REPLY, admission, flags, verb) \
    [number] = {verb, DFS_MSG_##REPLY, (DFS_ONCE & (flags)) != 0},
    DFS_REQUEST_MAP(X)
#undef X
};

struct small {
    struct client_command base;
    struct dfs_client *client;
    const struct request_kind *kind;
    struct client_request request;
    uint32_t number;
    void *message;
};

/* The first text of the request, usually its path. It names the request in errors. */
static const char *subject_of(const struct small *small)
{
    const struct dfs_layout *layout = dfs_message_layout(small->number);

    for (size_t i = 0; i < layout->count; i++) {
        const void *at = (const uint8_t *)small->message + layout->fields[i].offset;

        if (layout->fields[i].kind == DFS_FIELD_TEXT)
            return ((const struct dfs_text *)at)->at;
    }
    return "";
}

/* The metadata server applies a change once for each operation id, even if the request is retried. */
static void draw_operation(const struct small *small)
{
    const struct dfs_field *field = &dfs_message_layout(small->number)->fields[0];
    const struct dfs_env *env = &small->client->env;
    struct dfs_id *id = (void *)((uint8_t *)small->message + field->offset);

    DFS_ASSERT(field->kind == DFS_FIELD_ID);
    env->rng->random(env->ctx, DFS_RNG_ID, id->bytes, sizeof id->bytes);
    dfs_id_make_random(id);
}

/* The command --------------------------------------------------------------------------------------------------------------------- */

static struct small *small_of(struct client_command *command)
{
    return dfs_container_of(command, struct small, base);
}

static void small_free(struct small *small)
{
    dfs_client_request_stop(&small->request);
    dfs_free(small->message);
    dfs_free(small);
}

static void end(struct small *small, struct dfs_client_result *result, const char *detail)
{
    char words[CLIENT_WORDS_BYTES];

    result->head_bytes = dfs_client_join(words, small->kind->verb, subject_of(small), detail);
    result->words = words;
    dfs_client_command_end(&small->base, result);
    small_free(small);
}

static void small_fail(struct client_command *command, enum dfs_status status, const char *words)
{
    struct dfs_client_result result = {.status = status};

    end(small_of(command), &result, words);
}

static void small_drop(struct client_command *command)
{
    dfs_client_command_forget(command);
    small_free(small_of(command));
}

static void small_note_wait(struct client_command *command)
{
    dfs_client_request_note_wait(&small_of(command)->request);
}

static const struct client_command_kind small_kind = {
    .name = "request", .fail = small_fail, .note_wait = small_note_wait, .drop = small_drop};

static void small_send(struct client_request *request)
{
    const struct small *small = dfs_container_of(request, struct small, request);

    if (dfs_message_layout(small->number)->encoding != DFS_ENCODING_ONLY)
        *(bool *)small->message = true; /* is_extended */
    dfs_client_request_send(request, small->number, small->message);
}

static void small_answered(struct client_request *request, const struct dfs_incoming *in)
{
    struct small *small = dfs_container_of(request, struct small, request);
    struct dfs_client_result result = {.number = in->number, .message = in->body};
    char detail[CLIENT_WORDS_BYTES] = "done";
    struct client_status answer;
    struct dfs_m_changed with_reason;

    if (dfs_client_is_status(in, &answer)) {
        result = (struct dfs_client_result){
            .status = answer.status, .reason = answer.reason, .retry_after_ns = answer.retry_after_ns};
        dfs_client_say(detail, "%s", answer.words);
    } else if (in->number != small->kind->reply) {
        result = (struct dfs_client_result){.status = DFS_BAD_REQUEST};
        dfs_client_say(detail,
                       "unexpected response from the metadata server; check that the dfs versions are compatible");
    } else if (in->number == DFS_MSG_LOOKED) {
        result.item = &((const struct dfs_m_looked *)in->body)->item;
    } else if (in->number == DFS_MSG_CHANGED || in->number == DFS_MSG_MADE) {
        const struct dfs_m_changed *changed = in->body;
        const struct dfs_m_made *made = in->body;
        const bool is_made = in->number == DFS_MSG_MADE;
        const struct dfs_text words = is_made ? made->words : changed->words;

        result.status = (enum dfs_status)(is_made ? made->status : changed->status);
        if (result.status == DFS_UNAVAILABLE) { /* metadata did not do it now, but may do it later */
            dfs_client_command_error(&small->base, DFS_UNAVAILABLE, dfs_status_words(DFS_UNAVAILABLE));
            dfs_client_request_start_after(request, dfs_client_back_off(&small->client->env, 2));
            return;
        }
        if (is_made && result.status == DFS_OK)
            result.item = &made->item;
        if (dfs_peer_is_previous(small->client->session.version))
            result.reason = dfs_previous_reason(result.status, words);
        else if (is_made)
            result.reason = made->reason;
        else
            result.reason = changed->reason;
        if (!is_made) { /* a caller may keep only the message */
            with_reason = *changed;
            with_reason.reason = result.reason;
            result.message = &with_reason;
        }
        if (words.count > 0 && result.reason != DFS_REASON_PLAIN)
            dfs_client_say(detail, "%.*s", (int)words.count, words.at);
        else
            dfs_client_say(detail, "%s", dfs_status_words(result.status));
    }
    end(small, &result, detail);
}

uint32_t dfs_client_request_of(uint32_t code)
{
    const uint32_t number = code - DFS_CLIENT_REQUESTS;

    return number <= DFS_MSG_NUMBER_MAX && kinds[number].verb != NULL ? number : 0;
}

void dfs_client_small_start(struct dfs_client *client, uint64_t id, uint32_t number, const void *message)
{
    struct small *small = dfs_alloc_zero(sizeof *small);
    char reason[DFS_WORDS_BYTES_MAX];

    dfs_client_command_init(&client->commands, &small->base, &small_kind, id);
    small->client = client;
    small->kind = &kinds[number];
    small->number = number;
    small->message = dfs_message_copy(number, message);
    dfs_client_request_init(&small->request, &client->session, &small->base, small_send, small_answered);
    if (small->kind->is_once)
        draw_operation(small);
    if (dfs_message_is_valid(number, small->message, reason))
        dfs_client_request_start(&small->request);
    else
        small_fail(&small->base, DFS_BAD_REQUEST, reason);
}
