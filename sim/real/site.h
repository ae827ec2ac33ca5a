/*
 * site.h - the surroundings of a real run: the directory of the programs, a directory for their files, the clock, and
 * the processes that it starts.
 *
 * Files are read whole, because a run writes only small ones (SIM_REAL_FILE_BYTES_MAX). Functions that read return
 * memory that the caller frees with dfs_free.
 */
#ifndef DFS_SIM_REAL_SITE_H
#define DFS_SIM_REAL_SITE_H

#include "core/base/status.h"
#include "core/base/time.h"
#include "core/conf/text.h"

#include <jansson.h>
#include <stddef.h>
#include <sys/types.h>

#define SIM_REAL_PATH_BYTES 512

/* A file of an operation is kept in memory while it is checked. Test larger ones in the simulator. */
#define SIM_REAL_FILE_BYTES_MAX (256 * 1000 * 1000)

/* A client's command, or the start or end of a cluster, that takes longer is taken for hanging. */
#define SIM_REAL_COMMAND_LIMIT_NS (600 * DFS_SECONDS)

/* Pause between two checks of children, logs and the clock. */
#define SIM_REAL_TICK_NS (10 * DFS_MILLISECONDS)

/* Arguments of one command. The longest is `dfs local up` with every setting. */
#define SIM_REAL_WORDS_MAX 256

struct sim_real_site {
    char bin[SIM_REAL_PATH_BYTES];
    char top[SIM_REAL_PATH_BYTES];
    dfs_time_ns zero; /* time 0 of the scenario, on the machine's clock */
};

/* `program` is the name of dfs-sim (argv[0]); the other programs are in its directory. Makes a directory in $TMPDIR or
 * /tmp. DFS_IO: that failed, *ret_why says why. */
enum dfs_status sim_real_site_open(struct sim_real_site *site, const char *program, struct dfs_why *ret_why);

/* Removes the directory with all its files. */
void sim_real_site_close(struct sim_real_site *site);

/* Sets time 0 to now. */
void sim_real_site_zero(struct sim_real_site *site);

/* Returns the time of the scenario. */
dfs_time_ns sim_real_now(const struct sim_real_site *site);

/* Sleeps for one tick, the pause between two checks. */
void sim_real_wait_tick(void);

/* Makes the path of a file in the directory, at most SIM_REAL_PATH_BYTES long. */
void sim_real_path(const struct sim_real_site *site, char *path, const char *format, ...)
    __attribute__((format(printf, 3, 4)));

/* Files for the output of a process; NULL: it is dropped. */
struct sim_real_output {
    const char *out;
    const char *err;
    bool append;
};

/* Starts one of the programs (words[0]; NULL ends the list). Returns the process, for sim_real_finish or waitpid; -1:
 * it could not be started. */
pid_t sim_real_start(const struct sim_real_site *site, const char *const words[], struct sim_real_output output);

/* Waits for a process and returns its exit code. -1: a signal ended it, it was killed after the time limit, or it was
 * never started (pid is -1). */
int sim_real_finish(pid_t pid, dfs_duration_ns limit);

/* Reads a file and adds a NUL. NULL: the file does not exist, or is too large. */
char *sim_real_slurp(const char *path, size_t *ret_count);

/* Reads a file as JSON and returns a new reference. NULL: there is none. */
json_t *sim_real_slurp_json(const char *path);

#endif
