/*
 * evidence.h - what a scenario has asked for, and how much of it has happened.
 *
 * Each written fault, step and expectation gives one record, and so does each unused feature and each check that could
 * not be completed. One rule judges them all. If nothing has happened, the run is vacuous. If a part is missing, the
 * result lists that as unchecked, which the expectation `verified` forbids.
 */
#ifndef DFS_SIM_WORLD_EVIDENCE_H
#define DFS_SIM_WORLD_EVIDENCE_H

#include <stdint.h>

struct sim_run;

enum sim_subject {
    SIM_OF_FAULT,
    SIM_OF_WORKLOAD,
    SIM_OF_EXPECTATION,
    SIM_OF_FEATURE,
    SIM_OF_AUDIT, /* a check without which a run proves nothing */
    SIM_OF_CHECK, /* any other: it is only unchecked, even if none of it has happened */
    SIM_SUBJECT_COUNT
};

struct sim_evidence {
    enum sim_subject subject;
    const char *name; /* a static word, such as "crash" */
    uint32_t line;    /* in the scenario; 0: none */
    uint64_t asked;   /* repetitions, hosts or operations */
    uint64_t done;    /* how many of them had an effect */
    const char
        *gap; /* the static key in `unchecked` of a part that is missing; NULL: the author may expect this much */
};

/* Records and judges it. The text says what is missing, and what to do; it is used only if something is. Of several
 * texts for one gap, the first is kept. */
void sim_evidence_add(struct sim_run *run, struct sim_evidence evidence, const char *format, ...)
    __attribute__((format(printf, 3, 4)));

/* For something of which nothing has happened. */
#define SIM_NOTHING(run, subject_, name_, ...) \
    sim_evidence_add(run, (struct sim_evidence){.subject = (subject_), .name = (name_), .asked = 1}, __VA_ARGS__)

/* For a check that was skipped, wholly or in part. */
#define SIM_UNCHECKED(run, key, ...) \
    sim_evidence_add(run, (struct sim_evidence){.subject = SIM_OF_CHECK, .name = (key), .asked = 1, .gap = (key)}, \
                     __VA_ARGS__)

/* The text of this gap; NULL: the run has none. */
const char *sim_evidence_gap(const struct sim_run *run, const char *key);

#endif
