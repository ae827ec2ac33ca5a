/*
 * path_words.h - explains paths of machines to people who write scenarios: what a state is, who notices what happens to a machine, and how a scenario makes an
 * event happen.
 */
#ifndef DFS_SIM_REPORT_PATH_WORDS_H
#define DFS_SIM_REPORT_PATH_WORDS_H

/* One sentence; NULL: the state is unknown here (a test finds it). */
const char *sim_state_words(const char *machine, const char *state);

/* "clients": programs that use the cluster notice it; "operators": those who run it do; "inside": nobody, unless it goes
 * wrong. */
const char *sim_machine_noticed_by(const char *machine);

/* The file that declares the machine, relative to the root of the repository. */
const char *sim_machine_source(const char *machine);

/* false: no scenario can cause this event in this state. Scripts do not count: they can send anything. */
bool sim_transition_is_reachable(const char *machine, const char *from, const char *event);

/* One sentence on the event of a path (core/wire/cause.h). */
const char *sim_event_reached_by(const char *machine, const char *event);

#endif
