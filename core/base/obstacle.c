#include "core/base/obstacle.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

struct dfs_obstacle dfs_obstacle_make(uint8_t kind, const char *format, ...)
{
    struct dfs_obstacle obstacle = {.kind = kind};
    va_list arguments;

    va_start(arguments, format);
    const int count = vsnprintf(obstacle.words, sizeof obstacle.words, format, arguments);

    va_end(arguments);
    if (count > DFS_OBSTACLE_BYTES_MAX)
        memcpy(obstacle.words + sizeof obstacle.words - sizeof "...", "...", sizeof "...");
    for (char *at = obstacle.words; *at != '\0'; at++) {
        if (*at < ' ' || *at > '~')
            *at = '?';
    }
    return obstacle;
}
