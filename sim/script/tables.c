/* The commands and configurations of the machines, described like messages. Add a field when a script needs it. */
#include "sim/script/script_internal.h"

#define FIELD(member, kind_) \
    {.name = #member, \
     .kind = (kind_), \
     .offset = offsetof(TYPE, member), \
     .width = sizeof(typeof(((TYPE *)NULL)->member))}
#define NUM(member) FIELD(member, DFS_FIELD_NUM)
#define ID(member) FIELD(member, DFS_FIELD_ID)
#define KEY(member) FIELD(member, DFS_FIELD_KEY)
#define ADDR(member) FIELD(member, DFS_FIELD_ADDR)
#define STRING(member) FIELD(member, SCRIPT_FIELD_STRING)
#define CHARS(member) FIELD(member, SCRIPT_FIELD_CHARS)
#define TEXT(member) FIELD(member, DFS_FIELD_TEXT)
#define NAMED(member, layout) \
    {.name = #member, .kind = DFS_FIELD_PART, .offset = offsetof(TYPE, member), .part = &(layout)}
#define PART(member, layout) {.name = "", .kind = DFS_FIELD_PART, .offset = offsetof(TYPE, member), .part = &(layout)}

/* Layouts have counts of 32 bits, so this names the low half of a size_t. */
#define LOW_HALF(member) \
    (offsetof(TYPE, member) + (__BYTE_ORDER__ == __ORDER_BIG_ENDIAN__ ? sizeof((TYPE *)NULL)->member - 4 : 0))
#define LIST(member, layout) \
    {.name = #member, \
     .kind = DFS_FIELD_LIST, \
     .offset = offsetof(TYPE, member), \
     .count_offset = LOW_HALF(member##_count), \
     .max = UINT16_MAX, \
     .part = &(layout)}
#define POINTER(member, layout) \
    {.name = #member, .kind = SCRIPT_FIELD_POINTER, .offset = offsetof(TYPE, member), .part = &(layout)}
#define LAYOUT(...) \
    {.fields = (const struct dfs_field[]){__VA_ARGS__}, \
     .count = SCRIPT_COUNT(((const struct dfs_field[]){__VA_ARGS__})), \
     .bytes = sizeof(TYPE)}

#define TYPE struct dfs_files_name
static const struct dfs_layout files_name = LAYOUT(NUM(parent), STRING(name));
#undef TYPE
#define TYPE struct dfs_files_node
static const struct dfs_layout files_node = LAYOUT(NUM(node));
#undef TYPE
#define TYPE struct dfs_files_handle
static const struct dfs_layout files_handle = LAYOUT(NUM(handle), NUM(owner));
#undef TYPE
#define TYPE struct dfs_files_forget
static const struct dfs_layout files_forget = LAYOUT(NUM(node), NUM(times));
#undef TYPE
#define TYPE struct dfs_files_access
static const struct dfs_layout files_access =
    LAYOUT(NUM(reads), NUM(writes), NUM(appends), NUM(truncates), NUM(is_unprivileged), NUM(merges));
#undef TYPE
#define TYPE struct dfs_files_make
static const struct dfs_layout files_make =
    LAYOUT(NUM(parent), STRING(name), NUM(mode), NUM(umask), NUM(uid), NUM(gid), STRING(target), NUM(kind),
           NUM(exclusive), NUM(is_unnamed), PART(access, files_access));
#undef TYPE
#define TYPE struct dfs_files_set
static const struct dfs_layout files_set =
    LAYOUT(NUM(node), NUM(handle), NUM(sets), NUM(size_bytes), NUM(only_extends), NAMED(zeros, dfs_layout_span),
           PART(attributes, dfs_layout_attributes));
#undef TYPE
#define TYPE struct dfs_files_rename
static const struct dfs_layout files_rename =
    LAYOUT(NUM(parent), STRING(name), NUM(to_parent), STRING(to_name), NUM(if_absent), NUM(exchanges));
#undef TYPE
#define TYPE struct dfs_files_link
static const struct dfs_layout files_link = LAYOUT(NUM(node), NUM(to_parent), STRING(to_name));
#undef TYPE
#define TYPE struct dfs_files_seek
static const struct dfs_layout files_seek = LAYOUT(NUM(handle), NUM(offset), NUM(wants_hole));
#undef TYPE
#define TYPE struct dfs_files_copy
static const struct dfs_layout files_copy =
    LAYOUT(NUM(handle), NUM(offset), NUM(from_handle), NUM(from_offset), NUM(bytes));
#undef TYPE
#define TYPE struct dfs_files_get_xattrs
static const struct dfs_layout files_get_xattrs = LAYOUT(NUM(node), NUM(class));
#undef TYPE
#define TYPE struct dfs_files_xattr
/* The value is `data`. */
static const struct dfs_layout files_xattr = LAYOUT(NUM(node), NUM(action), STRING(name), NUM(is_unprivileged));
#undef TYPE
#define TYPE struct dfs_files_open
static const struct dfs_layout files_open = LAYOUT(NUM(node), PART(access, files_access));
#undef TYPE
#define TYPE struct dfs_files_lock
static const struct dfs_layout files_lock =
    LAYOUT(NUM(handle), NUM(owner), NUM(pid), NUM(waits), NUM(is_ofd), PART(range, dfs_layout_range));
#undef TYPE
#define TYPE struct dfs_files_read
static const struct dfs_layout files_read = LAYOUT(NUM(handle), NUM(offset), NUM(bytes));
#undef TYPE
#define TYPE struct dfs_files_write
static const struct dfs_layout files_write =
    LAYOUT(NUM(handle), NUM(offset), NUM(appends), NUM(is_mapped), NUM(is_unprivileged));
#undef TYPE
#define TYPE struct dfs_files_read_folder
static const struct dfs_layout files_read_folder = LAYOUT(NUM(handle), NUM(cookie), NUM(most), NUM(looks));
#undef TYPE
#define TYPE struct dfs_files_caller
static const struct dfs_layout files_caller = LAYOUT(NUM(uid), NUM(pid));
#undef TYPE
#define TYPE struct dfs_files_interrupt
static const struct dfs_layout files_interrupt = LAYOUT(NUM(command), NUM(is_fatal));
#undef TYPE
#define TYPE struct dfs_files_attributes
static const struct dfs_layout files_attributes =
    LAYOUT(NUM(node), NUM(entry), NUM(kind), NUM(mode), NUM(uid), NUM(gid), NUM(size_bytes), NUM(modified_ns),
           NUM(changed_ns), NUM(keep_ns), NUM(name_keep_ns), NUM(is_removed), NUM(links), NUM(data_bytes));
#undef TYPE
#define TYPE struct dfs_files_entry
static const struct dfs_layout files_entry = LAYOUT(STRING(name), NUM(cookie), PART(attributes, files_attributes));
#undef TYPE
#define TYPE struct dfs_files_result
const struct dfs_layout script_files_result =
    LAYOUT(NUM(status), STRING(words), PART(attributes, files_attributes), NUM(handle), NUM(keeps_data), NUM(is_direct),
           NUM(is_presumed), NUM(has_no_handle), NUM(is_posix), PART(lock, dfs_layout_range), NUM(pid), STRING(text),
           NUM(count), LIST(entries, files_entry), NUM(capacity_bytes), NUM(usable_bytes), NUM(files), TEXT(xattrs));
#undef TYPE
#define TYPE struct dfs_client_login
static const struct dfs_layout client_login = LAYOUT(STRING(user), STRING(password));
#undef TYPE
#define TYPE struct dfs_client_token
static const struct dfs_layout client_token =
    LAYOUT(STRING(token), NUM(expires_s), STRING(user), STRING(secret), NUM(is_credential), NUM(is_renewal));
#undef TYPE
#define TYPE struct dfs_client_backup
static const struct dfs_layout client_backup = LAYOUT(NUM(sink));
#undef TYPE
#define TYPE struct dfs_client_access_key
static const struct dfs_layout client_access_key = LAYOUT(STRING(key));
#undef TYPE
#define TYPE struct dfs_client_part
static const struct dfs_layout client_part =
    LAYOUT(NUM(version), NUM(first), NUM(count), NUM(length_bytes), NUM(crc32c));
#undef TYPE
#define TYPE struct dfs_client_put
static const struct dfs_layout client_put =
    LAYOUT(STRING(path), NUM(size_bytes), NUM(ack), NUM(durability), NUM(precondition), NUM(if_version),
           NUM(block_size_bytes), NUM(rereadable), NUM(in_folder), LIST(parts, client_part), STRING(from), NUM(grows),
           NUM(entry), NUM(session), NAMED(edit, dfs_layout_edit), NUM(is_patch), LIST(patches, dfs_layout_patch),
           NUM(is_object), NUM(knows_versions), NUM(sets), NAMED(attributes, dfs_layout_attributes),
           POINTER(exact, dfs_layout_exact), NAMED(revives, dfs_layout_past), NUM(replaces), STRING(consumed));
#undef TYPE
#define TYPE struct dfs_client_clone
static const struct dfs_layout client_clone =
    LAYOUT(PART(put, client_put), NUM(offset), LIST(sources, dfs_layout_source), NUM(shares_all));
#undef TYPE
#define TYPE struct dfs_client_put_grew
static const struct dfs_layout client_put_grew = LAYOUT(NUM(command), NUM(bytes), NUM(is_whole));
#undef TYPE
#define TYPE struct dfs_client_get
static const struct dfs_layout client_get =
    LAYOUT(STRING(path), NUM(version), NUM(first), NUM(last), NUM(ordered), NUM(skips_holes), ID(file), ID(prefer));
#undef TYPE
#define TYPE struct dfs_client_cancel
static const struct dfs_layout client_cancel = LAYOUT(NUM(command));
#undef TYPE
#define TYPE struct dfs_auth_user
static const struct dfs_layout auth_user = LAYOUT(STRING(user), STRING(password), STRING(scope), NUM(expires_s),
                                                  STRING(root), STRING(gateway), STRING(key), STRING(secret));
#undef TYPE
#define TYPE struct dfs_auth_answer
const struct dfs_layout script_auth_result = LAYOUT(NUM(status), STRING(words), LIST(users, auth_user));
#undef TYPE
#define TYPE struct dfs_client_config
static const struct dfs_layout client_config =
    LAYOUT(ADDR(auth), ADDR(meta), NUM(parallel), NUM(frame_bytes), NUM(pool_bytes), NUM(request_timeout_ns),
           NUM(hedge_after_ns), NUM(give_up_after_ns), NUM(is_long_lived), NUM(unsealed), NUM(protocol_cap),
           NUM(bounds.nodes), NUM(bounds.excluded), NUM(bounds.waste));
#undef TYPE
#define TYPE struct dfs_files_config
/* The client comes last, because it has a bounds.nodes too. */
static const struct dfs_layout files_config = LAYOUT(
    STRING(root), NUM(durability), NUM(outage), NUM(stage_bytes), NUM(memory_bytes), NUM(keep_ns),
    NUM(has_writeback_cache), NUM(bounds.handles), NUM(bounds.nodes), NUM(bounds.memory_file), NUM(bounds.stream),
    NUM(bounds.whole), NUM(bounds.fill), NUM(bounds.patches), NUM(bounds.compact), NUM(bounds.read_whole),
    NUM(bounds.folder_page), NUM(bounds.plans), NUM(bounds.ahead_files), NUM(bounds.behind), NUM(bounds.burst),
    NUM(adopts_write_behind), NUM(bounds.repeat_pins), NUM(bounds.clone), NUM(cached_names), NUM(writes_behind),
    NUM(is_posix), NUM(adopts_mode), NUM(predecessor), NUM(has_acls), NUM(squashes_root), PART(client, client_config));
#undef TYPE
#define TYPE struct dfs_auth_config
static const struct dfs_layout auth_config = LAYOUT(
    ID(cluster), CHARS(issuer), NUM(login_lifetime_ns), NUM(login_rate), NUM(conns_max), NUM(fresh_store), NUM(follows),
    ADDR(follow), NUM(follow_limit_ns), NUM(token_lifetime_ns), NUM(bounds.rate_entries), NUM(bounds.store_piece));
#undef TYPE
#define TYPE struct dfs_meta_config
static const struct dfs_layout meta_config =
    LAYOUT(ID(cluster), KEY(root), NUM(replication), NUM(trash_keep_ns), NUM(maintenance_ns), NUM(repair_grace_ns),
           NUM(journal_move), NUM(force), NUM(seals), NUM(has_clear_bulk), NUM(conns_max), NUM(data_secrets_count),
           NUM(data_secrets[0].number), KEY(data_secrets[0].key), NUM(data_secrets[1].number), KEY(data_secrets[1].key),
           NUM(lost_secrets_count), NUM(lost_secrets[0].number), NUM(initial_features), NUM(bounds.page_items),
           NUM(bounds.fragments), NUM(bounds.fsck_blocks), CHARS(name));
#undef TYPE
#define TYPE struct dfs_data_secret
static const struct dfs_layout data_secret = LAYOUT(NUM(number), KEY(key));
#undef TYPE
#define TYPE struct dfs_meta_host
static const struct dfs_layout meta_host =
    LAYOUT(NUM(missing_key), NUM(unreached_member.port), NUM(obstacle.kind), CHARS(obstacle.words));
#undef TYPE
#define TYPE struct dfs_obstacle
static const struct dfs_layout obstacle = LAYOUT(NUM(kind), CHARS(words));
#undef TYPE
#define TYPE struct dfs_data_config
static const struct dfs_layout data_config =
    LAYOUT(ID(cluster), CHARS(name), CHARS(zone), CHARS(host), NUM(filesystem), NUM(capacity_bytes), NUM(conns_max),
           NUM(accept_older_journal), NUM(pool_bytes), NUM(frame_bytes), CHARS(issuer), CHARS(path), CHARS(device),
           NUM(is_on_system_disk));
#undef TYPE
static const struct dfs_layout none = {.fields = (const struct dfs_field[1]){{0}}};

#define AUTH(NAME, layout) {DFS_ROLE_AUTH, DFS_AUTH_##NAME, #NAME, &(layout), ""}
#define CLIENT(NAME, layout, defaults) {SCRIPT_CLIENT, DFS_CLIENT_##NAME, #NAME, &(layout), defaults}
#define FILES(NAME, layout, defaults) {SCRIPT_CLIENT, DFS_FILES_##NAME, #NAME, &(layout), defaults}

static const struct script_command commands[] = {
    AUTH(RELOAD, none),
    AUTH(SET_OBSTACLE, obstacle),
    AUTH(USER_LIST, none),
    AUTH(KEY_ROTATE, none),
    AUTH(KEY_REPLACE, none),
    AUTH(PROMOTE, none),
    AUTH(STOP, none),
    AUTH(USER_SET, auth_user),
    AUTH(USER_REMOVE, auth_user),
    AUTH(USER_LOGOUT, auth_user),
    AUTH(GATEWAY_ADD, auth_user),
    AUTH(ACCESS_ADD, auth_user),
    AUTH(ACCESS_REMOVE, auth_user),
    AUTH(ACCESS_LIST, none),
    {DFS_ROLE_META, DFS_META_STOP, "STOP", &none, ""},
    {DFS_ROLE_META, DFS_META_CHECKPOINT, "CHECKPOINT", &none, ""},
    {DFS_ROLE_META, DFS_META_BRAKE_RELEASE, "BRAKE_RELEASE", &none, ""},
    {DFS_ROLE_META, DFS_META_ADD_SECRET, "ADD_SECRET", &data_secret, ""},
    {DFS_ROLE_META, DFS_META_SET_HOST, "SET_HOST", &meta_host, ""},
    {DFS_ROLE_DATA, DFS_DATA_LEAVE, "LEAVE", &none, ""},
    {DFS_ROLE_DATA, DFS_DATA_RECONNECT, "RECONNECT", &none, ""},
    {DFS_ROLE_DATA, DFS_DATA_SET_OBSTACLE, "SET_OBSTACLE", &obstacle, ""},
    CLIENT(LOGIN, client_login, "user= password="),
    CLIENT(SET_TOKEN, client_token, "token="),
    CLIENT(PUT, client_put, "path= rereadable=1"),
    CLIENT(PUT_GREW, client_put_grew, ""),
    CLIENT(GET, client_get, "path= last=-1"),
    CLIENT(TAKE_BACKUP, client_backup, ""),
    CLIENT(CLONE, client_clone, "path="),
    CLIENT(CANCEL, client_cancel, ""),
    CLIENT(CLOSE, none, ""),
    CLIENT(KEEP, none, ""),
    CLIENT(ACCESS_KEY, client_access_key, "key="),
    FILES(LOOKUP, files_name, "parent=1 name="),
    FILES(FORGET, files_forget, "times=1"),
    FILES(GET_ATTRIBUTES, files_node, ""),
    FILES(SET_ATTRIBUTES, files_set, ""),
    FILES(READ_LINK, files_node, ""),
    FILES(MAKE_FOLDER, files_make, "parent=1 name= mode=0755"),
    FILES(MAKE_LINK, files_make, "parent=1 name= target="),
    FILES(REMOVE, files_name, "parent=1 name="),
    FILES(REMOVE_FOLDER, files_name, "parent=1 name="),
    FILES(RENAME, files_rename, "parent=1 name= to_parent=1 to_name="),
    FILES(CREATE, files_make, "parent=1 name= mode=0644 reads=1 writes=1"),
    FILES(OPEN, files_open, "reads=1"),
    FILES(READ, files_read, "bytes=1MB"),
    FILES(WRITE, files_write, ""),
    FILES(FLUSH, files_handle, "owner=1"),
    FILES(SYNC, files_handle, ""),
    FILES(RELEASE, files_handle, ""),
    FILES(OPEN_FOLDER, files_node, ""),
    FILES(READ_FOLDER, files_read_folder, "most=100"),
    FILES(SPACE, none, ""),
    FILES(INTERRUPT, files_interrupt, ""),
    FILES(SET_CALLER, files_caller, ""),
    FILES(LOCK, files_lock, "owner=1 type=2 last=-1"),
    FILES(TEST_LOCK, files_lock, "owner=1 type=2 last=-1"),
    FILES(MAKE_SPECIAL, files_make, "parent=1 name= mode=0644 kind=4"),
    FILES(LINK, files_link, "to_parent=1 to_name="),
    FILES(SEEK, files_seek, ""),
    FILES(COPY, files_copy, ""),
    FILES(GET_XATTRS, files_get_xattrs, ""),
    FILES(SET_XATTR, files_xattr, "name="),
    FILES(ADOPT_DEFAULTS, none, ""),
    FILES(LEAVE, none, ""),
    FILES(DRAIN, none, ""),
    FILES(STOP, none, ""),
};

bool script_command_find(const struct sim_node *node, const char *name, struct script_command *ret_command)
{
    uint32_t number;

    for (size_t i = 0; i < SCRIPT_COUNT(commands); i++) {
        *ret_command = commands[i];
        if (commands[i].role == node->role && strcmp(commands[i].name, name) == 0 &&
            (node->is_mount || commands[i].code < DFS_FILES_LOOKUP))
            return true;
    }
    if (node->role != SCRIPT_CLIENT || !dfs_message_find(name, &number))
        return false;
    *ret_command =
        (struct script_command){SCRIPT_CLIENT, DFS_CLIENT_REQUESTS + number, name, dfs_message_layout(number), ""};
    return dfs_client_request_of(ret_command->code) != 0;
}

const struct dfs_layout *script_config_of(const struct sim_node *node)
{
    if (node->role == SCRIPT_CLIENT || node->role == DFS_ROLE_CLIENT)
        return node->is_mount ? &files_config : &client_config;
    return node->role == DFS_ROLE_AUTH ? &auth_config : node->role == DFS_ROLE_META ? &meta_config : &data_config;
}
