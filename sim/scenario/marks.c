#include "sim/scenario/marks.h"

#include "core/base/assert.h"
#include "core/conf/words.h"

#include <string.h>

static const char *const names[SIM_MARK_COUNT] = {
#define X(NAME, name, words) name,
#include "core/env/marks.def"
#include "sim/scenario/checker_marks.def"
#undef X
};

static const char *const sentences[SIM_MARK_COUNT] = {
#define X(NAME, name, words) words,
#include "core/env/marks.def"
#include "sim/scenario/checker_marks.def"
#undef X
};

const char *sim_mark_name(unsigned mark)
{
    DFS_ASSERT(mark < SIM_MARK_COUNT);
    return names[mark];
}

json_t *sim_marks_json(void)
{
    json_t *object = json_object();

    for (unsigned mark = 0; mark < SIM_MARK_COUNT; mark++)
        (void)json_object_set_new(object, names[mark], json_string(sentences[mark]));
    return object;
}

unsigned sim_mark_find(const char *name)
{
    unsigned mark = 0;

    while (mark < SIM_MARK_COUNT && strcmp(names[mark], name) != 0)
        mark++;
    return mark;
}

enum dfs_status sim_mark_check(struct dfs_key_reader *reader, const struct dfs_json_node *node, unsigned count)
{
    const char *name = json_string_value(node->value);

    if (name == NULL)
        return dfs_key_refuse(reader, node, "expected the name of a mark; see `dfs-sim marks`");
    const unsigned mark = sim_mark_find(name);

    if (mark == SIM_MARK_COUNT)
        return dfs_key_refuse(reader, node, "unknown mark \"%s\"%s", dfs_quote_text(name).text,
                              dfs_words_suggest_see(name, names, count, "dfs-sim marks").text);
    return mark < count ? DFS_OK : dfs_key_refuse(reader, node, "a checker's mark cannot start a fault");
}
