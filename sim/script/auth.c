/* Actions that produce what a faulty or newer auth server would: other content under a valid checksum or signature. */
#include "core/auth/base64url.h"
#include "core/auth/jws.h"
#include "core/auth/keys.h"
#include "core/base/crc32c.h"
#include "sim/script/script_internal.h"

#define EDITED_VERSION 999

/* The newest unedited file of the family, without its checksum line. */
static char *read_original(struct sim_script *script, struct sim_host *host, const char *family)
{
    char name[DFS_FILE_NAME_BYTES_MAX];

    for (int version = EDITED_VERSION - 1; version > 0; version--) {
        (void)snprintf(name, sizeof name, "%s-%d", family, version);
        const struct sim_file *file = sim_disk_find(sim_host_disk(host), SIM_NOW, name);

        if (file == NULL)
            continue;
        const size_t bytes = (size_t)sim_file_bytes(file, SIM_NOW);
        char *text = script_alloc(script, bytes);

        (void)sim_file_read(file, SIM_NOW, 0, text, bytes);
        char *end = strstr(text, "{\"end\"");

        if (end != NULL)
            *end = '\0';
        return text;
    }
    script_fail(script, "no such file");
    return script_alloc(script, 0);
}

static const char *replace_first(struct sim_script *script, const char *text, const char *from, const char *to)
{
    const char *at = strstr(text, from);
    const size_t room = strlen(text) + strlen(to) + 1;
    char *result = script_alloc(script, room);

    if (at == NULL)
        script_fail(script, "the text does not contain %s", from);
    else
        (void)snprintf(result, room, "%.*s%s%s", (int)(at - text), text, to, at + strlen(from));
    return result;
}

/* edit accounts|keys|rank OLD NEW: writes a changed copy as version 999, in place of any earlier edit. */
static void edit(struct sim_script *script, struct sim_host *host, const struct script_words *words)
{
    const char *text = replace_first(script, read_original(script, host, words->at[0]), words->at[1], words->at[2]);
    char name[DFS_FILE_NAME_BYTES_MAX];
    struct dfs_lines lines = {0};

    if (script->error[0] != '\0')
        return;
    dfs_lines_add(&lines, text, strlen(text));
    dfs_lines_add_object(&lines,
                         json_pack("{s:s, s:o, s:o}", "end", words->at[0], "bytes", dfs_line_number(strlen(text)),
                                   "crc32c", dfs_line_number(dfs_crc32c(0, text, strlen(text)))));
    (void)snprintf(name, sizeof name, "%s-%d", words->at[0], EDITED_VERSION);
    if (sim_disk_find(sim_host_disk(host), SIM_NOW, name) != NULL)
        sim_disk_delete(sim_host_disk(host), name);
    sim_disk_put(sim_host_disk(host), name, lines.text, lines.count);
    dfs_lines_close(&lines);
}

/* sign TOKEN OLD NEW -> token: with changed claims, under the host's oldest key. */
static void sign(struct sim_script *script, struct sim_host *host, const struct script_words *words)
{
    const char *dot = strchr(words->at[0], '.');
    char *claims = script_alloc(script, strlen(words->at[0]));
    char *text = read_original(script, host, "keys");
    struct dfs_signing_keys keys = {.count = 0};
    char *token = NULL;

    if (dot != NULL && dfs_base64url_decode(dot + 1, strcspn(dot + 1, "."), (uint8_t *)claims) &&
        dfs_signing_keys_read(text, strlen(text), &keys) == DFS_OK && keys.count > 0)
        token = dfs_jws_sign(keys.all[0].kid, replace_first(script, claims, words->at[1], words->at[2]),
                             keys.all[0].private_pem);
    if (token == NULL)
        script_fail(script, "invalid token, claims or keys");
    script_put(script->result, "token", token);
    dfs_free(token);
    dfs_signing_keys_close(&keys);
}

const struct script_action script_auth_actions[] = {
    {"edit", 3, SCRIPT_DISK, edit},
    {"sign", 3, SCRIPT_DISK, sign},
    {0},
};
