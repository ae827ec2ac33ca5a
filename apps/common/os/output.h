/*
 * output.h - checks standard input, output and error at the start and end of a program. A program whose output could
 * not be written must not exit with 0.
 */
#ifndef DFS_APPS_COMMON_OUTPUT_H
#define DFS_APPS_COMMON_OUTPUT_H

/* The first call of every main. If a standard descriptor is closed (`>&-`), the next file or connection would get its
 * number, and messages would be written into that. So /dev/null takes the number: reading input and writing output
 * fail, and text for standard error is lost. */
void dfs_output_begin(void);

/* true: the program was started with a standard output. Otherwise it prints no notes on what it did. */
bool dfs_output_is_open(void);

/*
 * The last call of every main that prints: writes buffered output, closes standard output and returns the exit code.
 * `rc` is the exit code so far.
 *
 * When output could not be written, it prints one line that begins with `program` and returns 3. When the reader of a
 * pipe has gone (`dfs ls | head -1`) and all else went well, the process ends by SIGPIPE without a message, as other
 * programs do.
 */
int dfs_output_end(const char *program, int rc);

/* true: standard output is a pipe or terminal that has no reader any more. */
bool dfs_output_is_closed(void);

/* Flushes standard output. false: some output was lost, which dfs_output_end reports. */
bool dfs_output_flush(void);

#endif
