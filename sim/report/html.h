/*
 * html.h - draws a run as one page that needs only a browser.
 *
 * A diagram shows over time: messages between hosts, the states of hosts, clients' operations, faults, copies of
 * blocks, and failures. A table lists all events. The listener only reads, so the trace of a run is the same with and
 * without it.
 */
#ifndef DFS_SIM_REPORT_HTML_H
#define DFS_SIM_REPORT_HTML_H

#include "sim/run/run.h"

/* The contents of sim/report/page.html and the files beside it. */
extern const char sim_page_html[];
extern const char sim_page_css[];
extern const char sim_page_js[];
extern const char sim_spacetime_js[];

struct sim_html;

/* Adds the listener. Call it from sim_run_options.attach. */
struct sim_html *sim_html_attach(struct sim_run *run);

/* Writes the page after the run. false: the file could not be written. */
bool sim_html_write(const struct sim_html *html, const struct sim_run *run, const char *file);
void sim_html_free(struct sim_html *html);

#endif
