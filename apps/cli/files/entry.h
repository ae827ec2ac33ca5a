/* entry.h - attributes of files, links and folders of the cluster: as they are shown, and as new ones get them. */
#ifndef DFS_APPS_CLI_ENTRY_H
#define DFS_APPS_CLI_ENTRY_H

#include "apps/cli/cli.h"

/* Of what this user makes: he owns it, and umask takes its bits from `mode`. */
struct dfs_attributes entry_new(uint32_t mode);

/* Unlike entry->kind, this tells FIFOs and sockets from files. */
enum dfs_kind entry_kind(const struct dfs_entry *entry);
const char *entry_kind_name(const struct dfs_entry *entry); /* as in JSON */

/* "drwxr-xr-x"; "-" for an entry of a plain listing, which has no attributes. */
#define ENTRY_MODE_BYTES 12
const char *entry_mode(const struct dfs_entry *entry, char ret_text[ENTRY_MODE_BYTES]);

/* "ann:users" as this host calls them, otherwise with numbers; "-" when nobody has told. */
#define ENTRY_OWNER_BYTES 72
const char *entry_owner(const struct dfs_entry *entry, char ret_text[ENTRY_OWNER_BYTES]);

/* As `dfs ls --json` has it. */
json_t *entry_json(const char *path, const struct dfs_entry *entry);

/* Adds the attributes to an object. An entry of a plain listing has none. */
void entry_add_attributes(json_t *object, const struct dfs_entry *entry);

#endif
