/* script_internal.h - shared by the files of the script interpreter. */
#ifndef DFS_SIM_SCRIPT_SCRIPT_INTERNAL_H
#define DFS_SIM_SCRIPT_SCRIPT_INTERNAL_H

#include "core/base/mem.h"
#include "sim/script/script.h"

#include <stdio.h>
#include <string.h>

#define SCRIPT_WORDS_MAX 48
#define SCRIPT_KEY_BYTES 256
#define SCRIPT_DATA_BYTES_MAX (32u << 20)
#define SCRIPT_COUNT(array) (sizeof(array) / sizeof(array)[0])

/* The role of the script's own clients. Those with DFS_ROLE_CLIENT belong to the workload. */
#define SCRIPT_CLIENT DFS_ROLE_NONE

/* Kinds of field that messages do not have. */
enum { SCRIPT_FIELD_STRING = DFS_FIELD_LIST + 1, SCRIPT_FIELD_CHARS, SCRIPT_FIELD_POINTER };

struct script_words {
    char *at[SCRIPT_WORDS_MAX];
    size_t count;
};

struct script_bytes {
    uint8_t *at;
    size_t count;
};

/* A command that was sent to a machine. */
struct script_call {
    struct script_call *next;
    struct sim_node *node;
    uint64_t id;
    uint32_t code;
    bool is_background;
    struct script_bytes data; /* the local file of a PUT or GET */
    const char *fails;        /* fails=read|write|finish: that operation on it returns IO */
    struct dfs_buf *buf;
    json_t *result; /* NULL: not answered yet */
};

struct script_command {
    enum dfs_role role;
    uint32_t code;
    const char *name;
    const struct dfs_layout *argument;
    const char *defaults;
};

struct sim_script {
    struct sim_run *run;
    struct dfs_arena arena; /* lives as long as the script */
    struct dfs_buf_pool pool;
    json_t *saved;  /* NAME.FIELD */
    json_t *result; /* of the current step; all values are strings */
    json_t *logs;   /* by host: a list of lines */
    json_t *sent;   /* by host and message: a count */
    struct script_call *calls;
    struct script_rule *rules;
    struct script_snapshot *snapshots;
    struct sim_log_snapshot *journal;
    struct sim_node *impostor;
    char error[512]; /* "": none */
};

struct script_action {
    const char *name; /* NULL ends a table */
    size_t arguments; /* at least */
    enum { SCRIPT_ANY, SCRIPT_NODE, SCRIPT_UP, SCRIPT_DISK, SCRIPT_JOURNAL } needs;
    void (*run)(struct sim_script *script, struct sim_host *host, const struct script_words *words);
};
extern const struct script_action script_host_actions[], script_disk_actions[], script_record_actions[],
    script_traffic_actions[], script_auth_actions[], script_archive_actions[];

/* words.c */
void script_fail(struct sim_script *script, const char *format, ...) __attribute__((format(printf, 2, 3)));
void *script_alloc(struct sim_script *script, size_t bytes);
char *script_copy(struct sim_script *script, const char *text, size_t count);
const char *script_split(struct sim_script *script, const char *text, struct script_words *ret_words); /* the rest */
struct script_words script_slice(const struct script_words *words, size_t from, size_t to);
const char *script_option(const struct script_words *words, const char *name, const char *otherwise);
bool script_is_number(const char *text, uint64_t *ret_number);
uint64_t script_number(struct sim_script *script, const char *text);
struct sim_host *script_host(struct sim_script *script, const char *name);
void script_bytes_write(struct script_bytes *bytes, size_t offset, const void *from, size_t count);
struct script_bytes script_data_parse(struct sim_script *script, const char *text);
struct script_bytes script_acl_parse(struct sim_script *script, const char *text);
void script_put_acls(json_t *result); /* "acl" and "default_acl", from its "xattrs" */
void script_put_data(json_t *result, struct script_bytes bytes);
void script_put(json_t *result, const char *key, const char *text);
void script_put_number(json_t *result, const char *key, uint64_t number);
void script_add_number(json_t *result, const char *key, uint64_t number);

/* fields.c */
void script_fields_set(struct sim_script *script, const struct dfs_layout *layout, void *value,
                       const struct script_words *words);
void script_fields_get(struct sim_script *script, const struct dfs_layout *layout, const void *value,
                       const char *prefix, json_t *result);

/* tables.c */
bool script_command_find(const struct sim_node *node, const char *name, struct script_command *ret_command);
const struct dfs_layout *script_config_of(const struct sim_node *node);
extern const struct dfs_layout script_files_result, script_auth_result;

/* calls.c */
void script_calls_begin(struct sim_script *script);
void script_client_add(struct sim_script *script, const struct script_words *words);
struct script_call *script_call(struct sim_script *script, struct sim_node *node, const char *name,
                                const struct script_words *words);
void script_await(struct sim_script *script, const struct script_call *call);
void script_sleep(struct sim_script *script, dfs_duration_ns time);

/* disks.c */
const char *script_last_file(struct sim_script *script, struct sim_host *host, const char *pattern); /* or "" */

/* traffic.c */
void script_traffic_begin(struct sim_script *script);
void script_traffic_count(struct sim_script *script, const struct sim_host *host, const char *name);
void script_traffic_heal(struct sim_script *script, const struct sim_host *host);
void script_traffic_end(struct sim_script *script);

#endif
