#include "apps/control/data_secrets.h"

#include "apps/common/setup/making.h"
#include "apps/common/daemon/orders.h"
#include "apps/common/os/file.h"
#include "core/base/mem.h"

#define TRIAL_FILE "control/data.secrets.new"

static void close_secret_text(struct dfs_conf_text *text)
{
    if (text->bytes != NULL)
        dfs_wipe(text->bytes, text->count);
    dfs_conf_text_close(text);
}

static enum dfs_status read_highest(const char *file, uint32_t *ret_number, struct dfs_why *ret_why)
{
    struct dfs_data_secrets secrets;
    const enum dfs_status status = dfs_data_secrets_read(file, &secrets, ret_why);

    *ret_number = 0;
    for (uint32_t i = 0; i < secrets.count + secrets.lost_count; i++) {
        const uint32_t number = i < secrets.count ? secrets.list[i].number : secrets.lost[i - secrets.count];

        if (number > *ret_number)
            *ret_number = number;
    }
    dfs_wipe(&secrets, sizeof secrets);
    return status;
}

enum dfs_status data_secrets_highest(const struct control_local *local, uint32_t *ret_number, struct dfs_why *ret_why)
{
    return read_highest(local->meta.data_secrets, ret_number, ret_why);
}

json_t *data_secrets_above(const struct control_local *local, uint64_t number)
{
    struct dfs_data_secrets secrets;
    struct dfs_conf_text lines = {0};

    if (dfs_data_secrets_read(local->meta.data_secrets, &secrets, NULL) != DFS_OK)
        return NULL;
    for (uint32_t i = 0; i < secrets.count; i++) {
        if (secrets.list[i].number <= number)
            continue;
        dfs_conf_text_add(&lines, "%u ", secrets.list[i].number);
        for (size_t at = 0; at < DFS_KEY_BYTES; at++)
            dfs_conf_text_add(&lines, "%02x", secrets.list[i].key.bytes[at]);
        dfs_conf_text_add(&lines, "\n");
    }
    json_t *json = json_string(lines.bytes);

    dfs_wipe(&secrets, sizeof secrets);
    close_secret_text(&lines);
    return json;
}

enum dfs_status data_secrets_append(const struct control_local *local, const char *lines, struct dfs_why *ret_why)
{
    struct dfs_conf_text old = {0};
    struct dfs_conf_text text = {0};
    uint32_t highest = 0;
    enum dfs_status status =
        dfs_file_read(local->meta.data_secrets, DFS_SECRETS_FILE_BYTES_MAX, &old.bytes, &old.count, ret_why);

    if (status != DFS_OK && status != DFS_NOT_FOUND)
        return status;
    dfs_conf_text_add(&text, "%s%s%s", old.bytes != NULL ? old.bytes : MAKING_DATA_SECRETS_HEAD,
                      old.bytes != NULL && old.count > 0 && old.bytes[old.count - 1] != '\n' ? "\n" : "", lines);
    /* The metadata server would not start with an invalid file, such as one with too many secrets. */
    status = control_write_text(local->directory, TRIAL_FILE, text.bytes, ret_why);
    if (status == DFS_OK)
        status = read_highest(control_path(local->directory, TRIAL_FILE).text, &highest, ret_why);
    control_remove(local->directory, TRIAL_FILE);
    if (status == DFS_OK)
        status = dfs_file_write(local->meta.data_secrets, text.bytes, text.count, 0600, ret_why);
    close_secret_text(&old);
    close_secret_text(&text);
    if (status != DFS_OK)
        return status;
    dfs_log(DFS_LOG_INFO, "secret", "received data secret %u", highest);
    return control_write_text(local->directory, "meta.json" DFS_ORDER_RELOAD, "", ret_why);
}
