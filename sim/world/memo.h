/* memo.h - saves work in libcrypto that every simulated server, or every run, would repeat. */
#ifndef DFS_SIM_WORLD_MEMO_H
#define DFS_SIM_WORLD_MEMO_H

/* Makes libcrypto build its tables of algorithms, so that child processes inherit them. It draws no random number. */
void sim_memo_load_algorithms(void);

#endif
