/*
 * junit.h - the results of a sweep as one <testsuite>, the form of JUnit reports that Jenkins, GitLab and the reporters
 * of GitHub Actions read. tests/junit.xsd describes it. A run is a <testcase>; one that did not pass has a <failure>,
 * one that aborted an <error>.
 *
 * The head of the suite counts its cases, so that all is kept (a few hundred bytes a run) until the file is closed.
 */
#ifndef DFS_SIM_REPORT_JUNIT_H
#define DFS_SIM_REPORT_JUNIT_H

#include <stdint.h>
#include <stdio.h>

struct sim_junit {
    FILE *file;
    FILE *cases; /* in memory */
    char *cases_text;
    size_t cases_bytes;
    uint64_t tests_count;
    uint64_t failures_count;
    uint64_t errors_count;
    uint64_t skipped_count;
};

/* false: the file cannot be written, errno says why. */
bool sim_junit_open(struct sim_junit *junit, const char *path);

/* `facts` are lines about the run that are shown with it. */
void sim_junit_pass(struct sim_junit *junit, const char *scenario, uint64_t seed, double seconds, const char *facts);

/* Begins a failed case. `type` is its verdict. Its text follows with sim_junit_text until sim_junit_fail_end.
 * `aborted`: it becomes an error instead of a failure. */
void sim_junit_fail_begin(struct sim_junit *junit, const char *scenario, uint64_t seed, double seconds,
                          const char *type, const char *message, bool aborted);
void sim_junit_text(struct sim_junit *junit, const char *text);
void sim_junit_fail_end(struct sim_junit *junit, bool aborted, const char *facts);

/* A file that could not be run is an error. */
void sim_junit_mistake(struct sim_junit *junit, const char *file, const char *message);

/* A file for which there was no time. */
void sim_junit_skip(struct sim_junit *junit, const char *file, const char *message);

/* Writes everything and closes the file. `facts` are lines about the whole sweep. false: that failed, errno says why, and the file is no valid report. */
bool sim_junit_close(struct sim_junit *junit, double seconds, const char *facts);

#endif
