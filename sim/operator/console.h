/* console.h - a client on a host outside the scenario, and assertions about its replies. */
#ifndef DFS_SIM_OPERATOR_CONSOLE_H
#define DFS_SIM_OPERATOR_CONSOLE_H

#include "sim/world/state.h"

/* The local file of a PUT or GET. Its content follows from `key`. */
struct sim_console_file {
    uint64_t key;
    const uint8_t *expected; /* of a GET: all `size_bytes`, in place of those of `key`; may be NULL */
    bool *was_written;       /* with `expected`: one for each byte; may be NULL */
    uint64_t size_bytes;
    uint64_t first; /* of a GET's range */
    bool is_broken; /* reads and writes fail */
    bool was_read;
    bool is_unordered;
    uint64_t written_bytes;
    uint32_t crc32c; /* of the written bytes, in the order of the writes */
    bool is_wrong;   /* a GET wrote other bytes */
    bool is_committed;
};

struct sim_console {
    struct sim_run *run;
    struct sim_node node; /* host NULL: not opened */
    struct sim_machine_ops ops;
    struct dfs_local_ops local;
    const struct dfs_local_ops *simulated;
    uint64_t commands;
    bool is_busy; /* the last command has no result yet */
    enum dfs_status status;
    void *reply; /* a copy of the last result's message; NULL: it had none */
    struct sim_console_file file;
    char subject[128];  /* what the assertions are about */
    char mismatch[384]; /* the first one that failed; "": none */
};

/* Adds a host with a client certificate. `number` distinguishes its address and certificate. */
void sim_console_host_add(struct sim_run *run, struct sim_node *node, const char *name, uint32_t number,
                          struct sim_console *console);
void sim_console_open(struct sim_console *console, struct sim_run *run, const char *name, uint32_t number);
void sim_console_close(struct sim_console *console);

/* Starts a command. Results of earlier ones are ignored from then on. */
void sim_console_send(struct sim_console *console, uint32_t code, const void *argument, size_t argument_bytes);

/* These run the world, so they are only for the end of a run. */
void sim_console_sleep(struct sim_console *console, dfs_duration_ns time);
void sim_console_await(struct sim_console *console, const bool *is_busy);
enum dfs_status sim_console_call(struct sim_console *console, uint32_t code, const void *argument,
                                 size_t argument_bytes);
enum dfs_status sim_console_login(struct sim_console *console, const char *user, const char *password);

/* Asserts the status of a command. Returns its reply if it has succeeded as expected, otherwise NULL. */
const void *sim_console_expect(struct sim_console *console, enum dfs_status expected, const char *name, uint32_t code,
                               const void *argument, size_t argument_bytes);
#define SIM_REQUEST(console, expected, NAME, name, ...) \
    sim_console_expect(console, expected, #NAME, DFS_CLIENT_##NAME, &(struct dfs_m_##name){__VA_ARGS__}, \
                       sizeof(struct dfs_m_##name))

void sim_console_subject(struct sim_console *console, const char *format, ...) __attribute__((format(printf, 2, 3)));
/* Records a failed assertion about the subject, unless there is an earlier one. */
void sim_console_mismatch(struct sim_console *console, const char *format, ...) __attribute__((format(printf, 2, 3)));
bool sim_console_status(struct sim_console *console, const char *name, enum dfs_status status,
                        enum dfs_status expected);
void sim_console_within(struct sim_console *console, const char *name, uint64_t value, uint64_t low, uint64_t high);
void sim_console_equal(struct sim_console *console, const char *name, uint64_t value, uint64_t expected);
#define SIM_WITHIN(console, value, low, high) sim_console_within(console, #value, value, low, high)
#define SIM_EQUAL(console, value, expected) sim_console_equal(console, #value, value, expected)
#define SIM_TRUE(console, condition) sim_console_equal(console, #condition, condition, true)

/* Reports the first failed assertion, if any, as a violation. */
void sim_console_report(struct sim_console *console, const char *checker);

static inline bool sim_text_is(struct dfs_text text, const char *expected)
{
    return dfs_text_equal(text, dfs_text_of(expected));
}

#endif
