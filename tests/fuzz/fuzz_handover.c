/* Any bytes as a mount's saved state. What the check accepts must also be restored. */
#include "core/base/crc32c.h"
#include "core/base/cursor.h"
#include "tests/support/offline_mount.h"

#include <stdlib.h>

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t count);

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t count)
{
    char words[DFS_WORDS_BYTES_MAX];

    if (count < 4)
        return 0;
    uint8_t *state = memcpy(malloc(count), bytes, count);

    dfs_store_be32(state + count - 4, dfs_crc32c(0, state, count - 4)); /* which no fuzzer would guess */
    struct dfs_files *files = dfs_files_restore(&offline_config, &offline_env, state, count, words);

    if (dfs_files_check(&offline_config, state, count, words) == DFS_OK && files == NULL)
        abort();
    dfs_files_free(files);
    free(state);
    return 0;
}
