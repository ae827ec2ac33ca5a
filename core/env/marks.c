#include "core/env/marks.h"

#include "core/base/assert.h"
#include "core/env/trace.h"

void dfs_mark(const struct dfs_env *env, enum dfs_mark_name mark)
{
    static const char *const names[DFS_MARK_COUNT] = {
#define X(NAME, name, words) name,
#include "core/env/marks.def"
#undef X
    };

    DFS_ASSERT((unsigned)mark < DFS_MARK_COUNT);
    dfs_trace_put(env, &(struct dfs_trace){.kind = DFS_TRACE_MARK, .a = mark, .text = names[mark]});
}
