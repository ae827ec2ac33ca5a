/* ACLs as text: u::6,u:7:4,g::4,m::4,o::0. Scripts can write invalid ones too. */
#include "sim/script/script_internal.h"

#include "core/conf/text.h"
#include "core/wire/xattrs.h"

#include <stdlib.h>

#define HEADER_BYTES 4
#define ENTRY_BYTES 8

/* By the bit number of the tag. The second "u" and "g" have an ID. */
static const char letters[] = "uuggmo";

struct script_bytes script_acl_parse(struct sim_script *script, const char *text)
{
    struct script_bytes acl = {0};

    script_bytes_write(&acl, 0, (const uint8_t[HEADER_BYTES]){2}, HEADER_BYTES);
    while (*text != '\0') {
        const char *letter = strchr(letters, text[0]);
        char *end = NULL;
        const uint32_t id = letter != NULL && text[1] == ':' ? (uint32_t)strtoul(text + 2, &end, 10) : 0;

        if (end == NULL || end[0] != ':' || end[1] == '\0') {
            script_fail(script, "expected an ACL entry such as u:7:6, but found \"%s\"", text);
            break;
        }
        const bool is_named = end != text + 2;
        uint8_t entry[ENTRY_BYTES] = {(uint8_t)(1u << (letter - letters + is_named)), 0, (uint8_t)(end[1] - '0')};

        for (size_t i = 0; i < sizeof id; i++)
            entry[4 + i] = is_named ? (uint8_t)(id >> (8 * i)) : UINT8_MAX;
        script_bytes_write(&acl, acl.count, entry, sizeof entry);
        text = end + 2 + (end[2] == ',');
    }
    return acl;
}

static void put_acl(json_t *result, const char *key, struct dfs_text xattrs, const char *name)
{
    struct dfs_conf_text text = {0};
    struct dfs_xattr acl;
    const size_t bytes = dfs_xattrs_find(xattrs, name, &acl) ? acl.value_bytes : 0;

    for (size_t at = HEADER_BYTES; at + ENTRY_BYTES <= bytes; at += ENTRY_BYTES) {
        const uint8_t *entry = acl.value + at;
        size_t bit = 0;
        uint32_t id = 0;

        while (letters[bit + 1] != '\0' && entry[0] >> bit != 1)
            bit++;
        for (size_t i = 0; i < sizeof id; i++)
            id |= (uint32_t)entry[4 + i] << (8 * i);
        dfs_conf_text_add(&text, "%s%c:", at > HEADER_BYTES ? "," : "", letters[bit]);
        if (id != UINT32_MAX)
            dfs_conf_text_add(&text, "%u", (unsigned)id);
        dfs_conf_text_add(&text, ":%u", (unsigned)entry[2]);
    }
    script_put(result, key, text.bytes != NULL ? text.bytes : "");
    dfs_conf_text_close(&text);
}

void script_put_acls(json_t *result)
{
    const char *xattrs = json_string_value(json_object_get(result, "xattrs"));

    if (xattrs == NULL)
        return;
    put_acl(result, "acl", dfs_text_of(xattrs), DFS_XATTR_ACCESS_ACL);
    put_acl(result, "default_acl", dfs_text_of(xattrs), DFS_XATTR_DEFAULT_ACL);
}
