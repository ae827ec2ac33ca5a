/* dfs-sim: chooses the command. */
#include "sim/commands/commands.h"

#include "core/base/mem.h"
#include "core/conf/words.h"

#include <commit.h>
#include <fcntl.h>
#include <jansson.h>
#include <limits.h>
#include <malloc.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

/* More than the number of commands. */
#define COMMANDS_MAX 32

static int help(void)
{
    (void)printf("dfs-sim %s: a deterministic simulator for the dfs distributed file system\n\n", DFS_VERSION);
    for (size_t i = 0; sim_commands[i] != NULL; i++)
        (void)printf("  dfs-sim %s\n", sim_commands[i]->line);
    (void)printf("\n"
                 "Every command has --help. `dfs-sim init` writes an example scenario; "
                 "`dfs-sim schema --text` describes the language.\n");
    return 0;
}

/* Address space for the heap. Pages that no world uses cost nothing. */
#define HEAP_BYTES (1024 * 1024 * 1024)
#define HUGE_PAGE_BYTES ((uintptr_t)2 * 1024 * 1024)

/*
 * The heap grows once and is never given back, because the next world of this process uses it again: otherwise the kernel
 * would clear each page anew. The heap asks for huge pages, because a world is many small objects that are used in no
 * order: that saves 5 to 8 % of the time. Where the kernel refuses them, a run is only slower.
 */
static void keep_memory(void)
{
#if defined(__GLIBC__)
    (void)mallopt(M_MMAP_THRESHOLD, 32 * 1024 * 1024);
    (void)mallopt(M_TRIM_THRESHOLD, INT_MAX);
    (void)mallopt(M_TOP_PAD, HEAP_BYTES);
    const uintptr_t begin = ((uintptr_t)sbrk(0) + HUGE_PAGE_BYTES - 1) & ~(HUGE_PAGE_BYTES - 1);

    dfs_free(dfs_alloc(HUGE_PAGE_BYTES)); /* more than the heap has: it grows by this and M_TOP_PAD */
    const uintptr_t end = (uintptr_t)sbrk(0);

    if (end > begin)
        (void)madvise((void *)begin, end - begin, MADV_HUGEPAGE);
    (void)mallopt(M_TOP_PAD, (int)HUGE_PAGE_BYTES);
#endif
}

/* If the program is started without standard input, output or error, opens /dev/null in their place. Otherwise the
 * first files that it opens would take these numbers. */
static void hold_standard_files(void)
{
    while (true) {
        const int file = open("/dev/null", O_RDONLY); /* writing to it fails, as it would to a closed file */

        if (file > STDERR_FILENO)
            (void)close(file);
        if (file < 0 || file > STDERR_FILENO)
            return;
    }
}

static int command(int argc, char **argv)
{
    const char *names[COMMANDS_MAX];
    size_t count = 0;

    if (argc < 2)
        return sim_usage_error("missing command; see dfs-sim --help");
    if (strcmp(argv[1], "--help") == 0 || strcmp(argv[1], "-h") == 0)
        return help();
    if (strcmp(argv[1], "--version") == 0) {
        (void)printf("dfs-sim " DFS_VERSION DFS_COMMIT "\n");
        return 0;
    }
    for (; sim_commands[count] != NULL && count < COMMANDS_MAX; count++) {
        names[count] = sim_commands[count]->name;
        if (strcmp(argv[1], names[count]) == 0)
            return sim_commands[count]->run(sim_commands[count], argv[0], argc - 1, argv + 1);
    }
    return sim_usage_error("unknown command \"%s\"%s", dfs_quote_text(argv[1]).text,
                           dfs_words_suggest(argv[1], names, count).text);
}

int main(int argc, char **argv)
{
    hold_standard_files();
    keep_memory();
    json_object_seed(1); /* otherwise the order of keys would depend on the process */
    return sim_command_flush(command(argc, argv));
}
