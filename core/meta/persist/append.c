#include "core/meta/persist/append.h"

#include "core/meta/journal/journal.h"
#include "core/meta/nodes/table.h"
#include "core/meta/persist/apply.h"
#include "core/meta/persist/position.h"
#include "core/meta/persist/settings.h"
#include "core/meta/server/reply.h"
#include "core/meta/server/observer.h"

#include <string.h>

void meta_append_group(struct dfs_meta *meta)
{
    meta_journal_group(meta->journal);
}

static bool changes_files(enum meta_record_number number)
{
    return number == META_RECORD_FOLDER || number == META_RECORD_FILE_2 || number == META_RECORD_PLACE_2 ||
           number == META_RECORD_ATTRIBUTES || number == META_RECORD_PROPERTIES || number == META_RECORD_EXPIRE ||
           number == META_RECORD_REPLICATION || number == META_RECORD_SNAPSHOT || number == META_RECORD_BUCKET ||
           number == META_RECORD_UNFINISHED;
}

/* The records of a commit that replaces nothing. */
static bool only_adds(enum meta_record_number number)
{
    return number == META_RECORD_BLOCKS || number == META_RECORD_RUNS || number == META_RECORD_PAGE ||
           number == META_RECORD_FILE_2 || number == META_RECORD_OUTCOME || number == META_RECORD_HOLD ||
           number == META_RECORD_SESSION || number == META_RECORD_UNFINISHED;
}

void meta_append(struct dfs_meta *meta, enum meta_record_number number, const void *record)
{
    union meta_any_record any;
    enum dfs_status status;

    DFS_ASSERT(meta->phase == META_OPENING || meta->phase == META_SERVING || meta->journal->failed);
    if (meta->journal->failed)
        return;
    meta_journal_append(meta->journal, number, record);
    memcpy(&any, record, meta_record_layout(number)->bytes);
    status = meta_apply(meta, number, &any);
    DFS_ASSERT(status == DFS_OK); /* what metadata decided makes sense */
    if (!only_adds(number))
        meta->answers->other_batch = meta_journal_newest(meta->journal);
    if (changes_files(number))
        meta_position_changed(meta);
    META_OBSERVE(meta, appended, number, record);
}

void meta_append_node(struct dfs_meta *meta, const struct meta_node *node)
{
    struct meta_r_node record;
    struct meta_r_server more;

    meta_node_record(meta, node, &record);
    meta_server_record(node, &more);
    meta_append_group(meta);
    meta_append(meta, META_RECORD_NODE, &record);
    meta_append(meta, META_RECORD_SERVER, &more);
}

void meta_append_migration(struct dfs_meta *meta, struct meta_migration step)
{
    struct meta_settings settings = *meta->settings;
    struct dfs_w_value values[DFS_META_SETTING_COUNT];

    if (step.least_reader > meta->records->least_reader)
        meta_append(meta, META_RECORD_FORMAT, &(struct meta_r_format){META_FORMAT, step.least_reader});
    if ((step.features & ~meta->records->features) != 0)
        meta_append(meta, META_RECORD_FEATURES, &(struct meta_r_features){meta->records->features | step.features});
    if (step.stored == 0)
        return;
    for (uint32_t i = 0; i < DFS_META_SETTING_COUNT; i++)
        settings.at[i].is_set |= (step.stored >> i & 1) != 0;
    const struct meta_r_settings record = meta_settings_record(&settings, values);

    meta_append(meta, META_RECORD_SETTINGS, &record);
}
