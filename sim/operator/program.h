/* program.h - a program with its own mount or libdfs, on a host outside the scenario. It makes one call at a time. */
#ifndef DFS_SIM_OPERATOR_PROGRAM_H
#define DFS_SIM_OPERATOR_PROGRAM_H

#include "core/wire/xattrs.h"
#include "sim/operator/console.h"

#define SIM_PROGRAM_BYTES_MAX 16384 /* of one read or write */
#define SIM_PROGRAM_HELD_MAX 32

struct sim_program {
    struct sim_console *console; /* runs the world, and keeps the first mismatch */
    struct sim_node node;        /* host NULL: not started */
    struct dfs_buf_pool pool;
    uint64_t commands;
    uint32_t code; /* of the last one */
    bool is_busy;
    struct dfs_files_result result; /* without its pointers */
    char words[160];
    uint8_t bytes[SIM_PROGRAM_BYTES_MAX]; /* of the last READ */
    uint32_t bytes_count;
    struct dfs_xattrs_text xattrs;       /* of the last GET_XATTRS */
    uint64_t held[SIM_PROGRAM_HELD_MAX]; /* nodes that it has looked up */
    uint32_t held_count;
    bool keeps_nodes; /* sim_program_forget does nothing */
};

/* Adds the host and starts the machine. config->host names the host, and `number` distinguishes its address and
 * certificate. The program and the texts of both arguments must outlive the world. */
void sim_program_start(struct sim_program *program, struct sim_console *console, uint32_t number,
                       const struct dfs_files_config *config, const struct dfs_client_token *token);
void sim_program_close(struct sim_program *program); /* after the world */

/* These run the world until the call returns. After a mismatch on the console they do nothing, and return ABORTED. */
enum dfs_status sim_program_call(struct sim_program *program, uint32_t code, const void *argument, size_t bytes);
#define SIM_CALL(program, NAME, name, ...) \
    sim_program_call(program, DFS_FILES_##NAME, &(struct dfs_files_##name){__VA_ARGS__}, \
                     sizeof(struct dfs_files_##name))

enum dfs_status sim_program_write(struct sim_program *program, struct dfs_files_write write, const uint8_t *bytes);

/* As close(2): returns the status of the commit. */
enum dfs_status sim_program_close_file(struct sim_program *program, uint64_t handle);

/* Looks up the directories of a relative path, and returns its last name in the last of them. */
struct dfs_files_name sim_program_walk(struct sim_program *program, const char *path);

/* Asserts that the last call has succeeded, and returns whether it has. */
bool sim_program_expect(struct sim_program *program, const char *call, enum dfs_status status);

/* Lets go of all nodes that it has looked up. Open files stay open. */
void sim_program_forget(struct sim_program *program);

#endif
