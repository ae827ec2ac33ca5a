#include "apps/common/auth/auth_control.h"

#include "core/auth/token.h"
#include "core/base/mac.h"
#include "core/base/mem.h"
#include "core/conf/words.h"

#include <jansson.h>
#include <stdlib.h>
#include <string.h>

/* The default scope of a new account: everything with files, nothing with the cluster itself. */
#define SCOPE_DEFAULT "rw:/"

/* REPLACE is `key rotate --now`. */
enum verb {
    ADD,
    PASSWD,
    SET,
    REMOVE,
    LOGOUT,
    GATEWAY_ADD,
    ACCESS_ADD,
    LIST, /* the verbs before it need a user */
    ROTATE,
    REPLACE,
    PROMOTE,
    ACCESS_REMOVE,
    ACCESS_LIST
};
static const char *const verb_names[] = {"add",         "passwd",        "set",        "remove", "logout",
                                         "gateway_add", "access_add",    "list",       "rotate", "replace",
                                         "promote",     "access_remove", "access_list"};
#define VERBS (sizeof verb_names / sizeof verb_names[0])

struct request {
    uint64_t command; /* 0: free */
    enum verb verb;
    bool listed; /* ADD, PASSWD, SET: the accounts were listed, and the change is under way */
    char *user;
    char *password;
    char *scope;
    uint64_t expires_s; /* ADD */
    char *root;
    char *gateway;
    char *key;
    char *secret;
    dfs_control_done done;
    void *ctx;
};

struct dfs_control {
    struct dfs_real *real;
    uint64_t next;
    struct request requests[DFS_CONTROL_REQUESTS_MAX];
};

static char *copy(const char *text)
{
    const size_t bytes = text == NULL ? 0 : strlen(text) + 1;

    return text == NULL ? NULL : memcpy(dfs_alloc(bytes), text, bytes);
}

static void wipe_free(char *text)
{
    if (text != NULL)
        dfs_wipe(text, strlen(text));
    dfs_free(text);
}

static void clear(struct request *request)
{
    dfs_free(request->user);
    wipe_free(request->password);
    dfs_free(request->scope);
    dfs_free(request->root);
    dfs_free(request->gateway);
    dfs_free(request->key);
    wipe_free(request->secret);
    *request = (struct request){.command = 0};
}

static void say(struct dfs_conf_text *reply, json_t *take_answer)
{
    char *text = json_dumps(take_answer, JSON_COMPACT);

    dfs_conf_text_add(reply, "%s",
                      text != NULL ? text : "{\"ok\":false,\"status\":\"INTERNAL\",\"error\":\"invalid UTF-8\"}");
    free(text);
    json_decref(take_answer);
}

static json_t *entry_new(const struct dfs_auth_user *user)
{
    if (user->key != NULL)
        return json_pack("{s:s, s:s, s:s}", "key", user->key, "user", user->user, "gateway", user->gateway);
    return json_pack("{s:s, s:s, s:I, s:s*}", "user", user->user, "scope", user->scope != NULL ? user->scope : "",
                     "expires_s", (json_int_t)user->expires_s, "root", user->root);
}

static void end(struct request *request, enum dfs_status status, const char *words, const struct dfs_auth_answer *users)
{
    struct dfs_conf_text reply = {0};
    json_t *answer;

    if (status == DFS_OK)
        answer = json_pack("{s:b}", "ok", 1);
    else
        answer = json_pack("{s:b, s:s, s:s}", "ok", 0, "status", dfs_status_name(status), "error",
                           words != NULL ? words : dfs_status_words(status));
    if (status == DFS_OK && users != NULL) {
        json_t *list = json_array();

        for (size_t i = 0; i < users->users_count; i++)
            (void)json_array_append_new(list, entry_new(&users->users[i]));
        (void)json_object_set_new(answer, request->verb == LIST ? "users" : "keys", list);
    }
    say(&reply, answer);
    request->done(request->ctx, &reply);
    dfs_conf_text_close(&reply);
    clear(request);
}

/* Commands ------------------------------------------------------------------------------------------------------------ */

static void release_user(void *argument)
{
    struct dfs_auth_user *user = argument;
    const union {
        const char *lent;
        char *owned;
    } texts[] = {{user->user},    {user->password}, {user->scope}, {user->root},
                 {user->gateway}, {user->key},      {user->secret}};

    for (size_t i = 0; i < sizeof texts / sizeof texts[0]; i++)
        wipe_free(texts[i].owned);
    dfs_free(user);
}

/* Hands a command to the machine. May also be called during a step. */
static void post(struct dfs_control *control, struct request *request, enum dfs_auth_command code)
{
    struct dfs_auth_user *user = dfs_alloc_zero(sizeof *user);

    user->user = copy(request->user);
    user->password = copy(request->password);
    user->scope = copy(request->scope);
    user->expires_s = request->expires_s;
    user->root = copy(request->root);
    user->gateway = copy(request->gateway);
    user->key = copy(request->key);
    user->secret = copy(request->secret);
    dfs_real_post(control->real, request->command, (uint32_t)code, user, release_user);
}

static enum dfs_auth_command first_command(enum verb verb)
{
    switch (verb) {
    case ADD:
    case PASSWD:
    case SET:
    case LIST:
        return DFS_AUTH_USER_LIST;
    case REMOVE:
        return DFS_AUTH_USER_REMOVE;
    case LOGOUT:
        return DFS_AUTH_USER_LOGOUT;
    case REPLACE:
        return DFS_AUTH_KEY_REPLACE;
    case PROMOTE:
        return DFS_AUTH_PROMOTE;
    case GATEWAY_ADD:
        return DFS_AUTH_GATEWAY_ADD;
    case ACCESS_ADD:
        return DFS_AUTH_ACCESS_ADD;
    case ACCESS_REMOVE:
        return DFS_AUTH_ACCESS_REMOVE;
    case ACCESS_LIST:
        return DFS_AUTH_ACCESS_LIST;
    case ROTATE:
        break;
    }
    return DFS_AUTH_KEY_ROTATE;
}

/* NULL: there is no such user. */
static const char *scope_of(const struct dfs_auth_answer *answer, const char *user)
{
    for (size_t i = 0; i < answer->users_count; i++)
        if (strcmp(answer->users[i].user, user) == 0)
            return answer->users[i].scope;
    return NULL;
}

void dfs_control_answer(struct dfs_control *control, uint64_t command, const struct dfs_auth_answer *answer)
{
    struct request *request = NULL;

    for (size_t i = 0; i < DFS_CONTROL_REQUESTS_MAX; i++)
        if (control->requests[i].command == command)
            request = &control->requests[i];
    if (request == NULL)
        return;
    if (answer->status != DFS_OK) {
        end(request, answer->status, answer->words, NULL);
    } else if (request->verb <= SET && !request->listed) {
        const char *scope = scope_of(answer, request->user);

        if (request->verb == ADD && scope != NULL)
            end(request, DFS_EXISTS,
                "the user already exists; to change the password, run: dfs-auth user passwd NAME; "
                "to change the scope: dfs-auth user set NAME --scope SCOPE",
                NULL);
        else if (request->verb != ADD && scope == NULL)
            end(request, DFS_NOT_FOUND, "no such user; create one with: dfs-auth user add NAME", NULL);
        else if (request->verb == SET &&
                 (strcmp(scope, DFS_SCOPE_JOIN) == 0 || strcmp(request->scope, DFS_SCOPE_JOIN) == 0))
            end(request, DFS_REFUSED, "a join token cannot become an account, nor an account a join token", NULL);
        else {
            request->listed = true;
            post(control, request, DFS_AUTH_USER_SET);
        }
    } else {
        end(request, DFS_OK, NULL, request->verb == LIST || request->verb == ACCESS_LIST ? answer : NULL);
    }
}

static bool read_request(json_t *line, struct request *request, const char **ret_words)
{
    const char *name = json_object_iter_key(json_object_iter(line));
    json_t *value = json_object_iter_value(json_object_iter(line));

    *ret_words = "expected one command per line: add, passwd, set, remove, logout, list, rotate, replace, promote, "
                 "gateway_add, access_add, access_remove or access_list";
    if (name == NULL || json_object_size(line) != 1 || !json_is_object(value))
        return false;
    for (request->verb = ADD; (size_t)request->verb < VERBS && strcmp(name, verb_names[request->verb]) != 0;)
        request->verb++;
    if ((size_t)request->verb == VERBS)
        return false;
    request->user = copy(json_string_value(json_object_get(value, "user")));
    request->password = copy(json_string_value(json_object_get(value, "password")));
    request->scope = copy(json_string_value(json_object_get(value, "scope")));
    request->expires_s = (uint64_t)json_integer_value(json_object_get(value, "expires_s"));
    request->root = copy(json_string_value(json_object_get(value, "root")));
    request->gateway = copy(json_string_value(json_object_get(value, "gateway")));
    request->key = copy(json_string_value(json_object_get(value, "key")));
    request->secret = copy(json_string_value(json_object_get(value, "secret")));
    *ret_words = "missing user name";
    if (request->verb < LIST && request->user == NULL)
        return false;
    *ret_words = "missing password";
    if ((request->verb == ADD || request->verb == PASSWD || request->verb == GATEWAY_ADD) && request->password == NULL)
        return false;
    *ret_words = "set requires a scope, and accepts no password";
    if (request->verb == SET && (request->scope == NULL || request->password != NULL))
        return false;
    if (request->verb == ADD && request->scope == NULL)
        request->scope = copy(SCOPE_DEFAULT);
    return true;
}

void dfs_control_do(struct dfs_control *control, const char *line, dfs_control_done done, void *ctx)
{
    struct request refused = {.done = done, .ctx = ctx};
    struct request *request = NULL;
    const char *words = NULL;
    json_t *json;

    for (size_t i = 0; i < DFS_CONTROL_REQUESTS_MAX && request == NULL; i++)
        if (control->requests[i].command == 0)
            request = &control->requests[i];
    if (request == NULL) {
        end(&refused, DFS_UNAVAILABLE, "too many requests are in progress; retry later", NULL);
        return;
    }
    *request = (struct request){.done = done, .ctx = ctx};
    json = json_loads(line, JSON_REJECT_DUPLICATES, NULL);
    if (read_request(json, request, &words)) {
        request->command = control->next++;
        post(control, request, first_command(request->verb));
    } else {
        end(request, DFS_BAD_REQUEST, words, NULL);
    }
    json_decref(json);
}

struct dfs_control *dfs_control_new(struct dfs_real *real, uint64_t first)
{
    struct dfs_control *control = dfs_alloc_zero(sizeof *control);

    control->real = real;
    control->next = first;
    return control;
}

void dfs_control_free(struct dfs_control *control)
{
    if (control == NULL)
        return;
    for (size_t i = 0; i < DFS_CONTROL_REQUESTS_MAX; i++)
        if (control->requests[i].command != 0)
            end(&control->requests[i], DFS_ABORTED,
                "the auth server stopped before the request completed; start it and retry", NULL);
    dfs_free(control);
}
