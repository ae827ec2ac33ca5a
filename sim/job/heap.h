/*
 * heap.h - finds memory errors in every run, at a fraction of the cost of AddressSanitizer.
 *
 * New and freed memory is filled with a pattern, so code that reads it soon fails. A write past the end, a write after
 * free, a double free or a leak aborts the run and names the function that allocated the memory. The linker sends the
 * calls of core/base/mem.h here (--wrap in sim/CMakeLists.txt).
 */
#ifndef DFS_SIM_JOB_HEAP_H
#define DFS_SIM_JOB_HEAP_H

/* Checks the memory that is allocated between the two calls. Under AddressSanitizer, both do nothing. Leaked memory
 * must not be freed later. */
void sim_heap_begin(void);
void sim_heap_end(bool checks_leaks);

#endif
