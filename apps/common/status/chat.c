#include "apps/common/status/chat.h"

#include "core/base/limits.h"
#include "core/base/mem.h"

#include <ctype.h>
#include <fnmatch.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

#define ZERO_WIDTH_SPACE "\u200b"
#define LINE_BYTES_MAX 450

enum service { SERVICE_ANY, SERVICE_ONLY_TEXT, SERVICE_DISCORD, SERVICE_TEAMS, SERVICE_NTFY };

/* Patterns for HOST/PATH; the first match counts. Mattermost and others read "text", and ignore the other keys. */
static const struct {
    const char *host;
    const char *path;
    enum service service;
} services[] = {
    {"hooks.slack.com", "*", SERVICE_ONLY_TEXT},
    {"chat.googleapis.com", "*", SERVICE_ONLY_TEXT}, /* it refuses unknown keys */
    {"*discord*.com", "/api/*webhooks/*/slack*", SERVICE_ONLY_TEXT},
    {"*discord*.com", "/api/*webhooks/*", SERVICE_DISCORD},
    {"*.logic.azure.*", "*", SERVICE_TEAMS},
    {"*.powerplatform.*", "*", SERVICE_TEAMS},
    {"*.webhook.office.com", "*", SERVICE_TEAMS},
    {"ntfy.*", "*", SERVICE_NTFY}, /* it would show the JSON as it is */
};

/* What follows "http://" or "https://"; nullptr: the URL has another scheme. */
static const char *after_scheme(const char *url)
{
    if (strncasecmp(url, "https://", strlen("https://")) != 0 && strncasecmp(url, "http://", strlen("http://")) != 0)
        return nullptr;
    return strchr(url, '/') + 2;
}

enum dfs_status dfs_chat_check_url(const char *url, struct dfs_why *ret_why)
{
    const char *rest = after_scheme(url);
    const char *end = url;

    while (*end > ' ' && *end <= '~')
        end++;
    if (rest == nullptr || strcspn(rest, ":/?#") == 0)
        dfs_why_set(ret_why, "expected a URL such as https://HOST/PATH, or - to read it from standard input");
    else if (*end != '\0')
        dfs_why_set(ret_why, "the URL has a blank or a character that is not ASCII; percent-encode it");
    else if (end - url > DFS_WEBHOOK_BYTES_MAX)
        dfs_why_set(ret_why, "the URL is longer than %d bytes", DFS_WEBHOOK_BYTES_MAX);
    else
        return DFS_OK;
    return DFS_BAD_CONFIG;
}

static enum service service_of(const char *url)
{
    const char *rest = after_scheme(url);
    char authority[DFS_WEBHOOK_BYTES_MAX + 1];

    if (rest == nullptr)
        return SERVICE_ANY;
    const char *path = rest + strcspn(rest, "/?#");

    (void)snprintf(authority, sizeof authority, "%.*s", (int)(path - rest), rest);
    char *host = strrchr(authority, '@') != nullptr ? strrchr(authority, '@') + 1 : authority;

    host[strcspn(host, ":")] = '\0';
    for (size_t i = 0; i < sizeof services / sizeof services[0]; i++)
        if (fnmatch(services[i].host, host, FNM_CASEFOLD) == 0 && fnmatch(services[i].path, path, 0) == 0)
            return services[i].service;
    return SERVICE_ANY;
}

/* The text --------------------------------------------------------------------------------------------------------- */

static const char *text_of(const json_t *object, const char *key)
{
    const char *text = json_string_value(json_object_get(object, key));

    return text != nullptr ? text : "";
}

/* Users choose some names in a problem's text. In a chat, these characters would begin a mention or a link. */
static bool begins_markup(const char *line, const char *at)
{
    return *at == '<' || *at == ']' || (*at == '@' && (at == line || isalnum((unsigned char)at[-1]) == 0));
}

static void add_line(struct dfs_conf_text *text, json_t *take_line)
{
    const char *line = json_string_value(take_line);
    const size_t start = text->count;

    for (const char *at = line; *at != '\0'; at++) {
        const bool begins_character = ((unsigned char)*at & 0xc0) != 0x80;

        if (begins_character && text->count - start >= LINE_BYTES_MAX)
            break;
        dfs_conf_text_add(text, "%c%s", (unsigned char)*at < ' ' ? ' ' : *at,
                          begins_markup(line, at) ? ZERO_WIDTH_SPACE : "");
    }
    dfs_conf_text_add(text, "\n");
    json_decref(take_line);
}

static void add_problems(struct dfs_conf_text *text, json_t *problems, const char *label)
{
    for (size_t i = 0; i < json_array_size(problems); i++) {
        json_t *problem = json_array_get(problems, i);
        const char *remedy = text_of(problem, "remedy");

        add_line(text, json_sprintf("%s %s: %s", label, text_of(problem, "name"), text_of(problem, "text")));
        if (remedy[0] != '\0' && strcmp(remedy, text_of(json_array_get(problems, i + 1), "remedy")) != 0)
            add_line(text, json_sprintf("Remedy: %s", remedy));
    }
}

/* A notification shows only the first line, so that has the first problem. */
static char *compose(json_t *news)
{
    json_t *next = json_object_get(news, "next");
    struct dfs_conf_text text = {};

    add_problems(&text, json_object_get(news, "began"), "Problem");
    add_problems(&text, json_object_get(news, "ended"), "Ended");
    if (json_array_size(json_object_get(news, "began")) > 0 && json_array_size(next) > 0)
        add_line(&text, json_sprintf("Next failure: %s", json_string_value(json_array_get(next, 0))));
    if (text_of(news, "remark")[0] != '\0')
        add_line(&text, json_string(text_of(news, "remark")));
    dfs_conf_text_add(&text, "(dfs cluster %.8s, sent by %s)", text_of(news, "cluster"), text_of(news, "sender"));
    return dfs_conf_text_take(&text);
}

static char *compose_what_fits(json_t *news)
{
    json_t *began = json_object_get(news, "began");
    json_t *ended = json_object_get(news, "ended");
    char *text = compose(news);

    while (strlen(text) > DFS_CHAT_TEXT_BYTES_MAX && json_array_size(began) + json_array_size(ended) > 1) {
        json_t *last = json_array_size(ended) > 0 ? ended : began;

        (void)json_array_remove(last, json_array_size(last) - 1);
        dfs_free(text);
        text = compose(news);
    }
    return text;
}

/* The forms -------------------------------------------------------------------------------------------------------- */

/* An Adaptive Card has no line breaks within a block. */
static json_t *teams_json(const char *text)
{
    json_t *blocks = json_array();

    for (const char *line = text; *line != '\0'; line += strspn(line, "\n")) {
        const size_t bytes = strcspn(line, "\n");

        (void)json_array_append_new(blocks,
                                    json_pack("{s:s, s:s%, s:b}", "type", "TextBlock", "text", line, bytes, "wrap", 1));
        line += bytes;
    }
    return json_pack("{s:s, s:[{s:s, s:{s:s, s:s, s:o}}]}", "type", "message", "attachments", "contentType",
                     "application/vnd.microsoft.card.adaptive", "content", "type", "AdaptiveCard", "version", "1.2",
                     "body", blocks);
}

static json_t *body_json(enum service service, const char *text, json_t *news)
{
    if (service == SERVICE_DISCORD)
        return json_pack("{s:s, s:{s:[]}}", "content", text, "allowed_mentions", "parse");
    if (service == SERVICE_TEAMS)
        return teams_json(text);
    json_t *body = json_pack("{s:s}", "text", text);

    if (service == SERVICE_ANY)
        (void)json_object_update(body, news);
    return body;
}

static int append(const char *bytes, size_t count, void *text)
{
    dfs_conf_text_add(text, "%.*s", (int)count, bytes);
    return 0;
}

struct dfs_chat_message dfs_chat_message(const char *url, json_t *news)
{
    const enum service service = service_of(url);
    char *text = compose_what_fits(news);

    if (service == SERVICE_NTFY)
        return (struct dfs_chat_message){"text/plain; charset=utf-8", text};
    json_auto_t *json = body_json(service, text, news);
    struct dfs_conf_text body = {};

    (void)json_dump_callback(json, append, &body, JSON_COMPACT);
    dfs_free(text);
    return (struct dfs_chat_message){"application/json; charset=utf-8", dfs_conf_text_take(&body)};
}
