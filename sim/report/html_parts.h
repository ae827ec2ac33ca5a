/* html_parts.h - two parts of a page (html.h) that collect their data during the run. */
#ifndef DFS_SIM_REPORT_HTML_PARTS_H
#define DFS_SIM_REPORT_HTML_PARTS_H

#include "sim/run/run.h"

#include <jansson.h>
#include <stdio.h>

/* Messages. Numbers go to one temporary file, fields to another with one line for each message. */
struct sim_html_messages;
struct sim_html_messages *sim_html_messages_new(struct sim_run *run); /* listens to the world */
void sim_html_messages_free(struct sim_html_messages *messages);
uint64_t sim_html_messages_more(const struct sim_html_messages *messages); /* messages that were left out */

/* Writes two elements of the page. "messages" is JSON with eight numbers for each message: sent and taken in
 * microseconds, from, to, lost, number of the message, bytes, fields left out. "fields" has their fields (fields.h),
 * one line for each message. false: a temporary file failed. */
bool sim_html_messages_write(struct sim_html_messages *messages, FILE *out);

/* Copies of blocks over time. */
struct sim_html_blocks;
struct sim_html_blocks *sim_html_blocks_new(struct sim_run *run);
void sim_html_blocks_free(struct sim_html_blocks *blocks);
void sim_html_blocks_look(struct sim_html_blocks *blocks);

/* Both return new references. A sample is [ms, active servers, lost blocks, under-replicated blocks, over-replicated
 * blocks, coded blocks with all shards, all coded blocks, other blocks with 0 good copies, with 1, ..., with more than
 * the scenario's replication]. A block is [path, index, generation, [ms, good copies, [their hosts], copies on any
 * disk, its replication, whether it is coded]...], with one entry for each change. The copies of a coded block are its
 * shards, of which too few count as none. -1 copies: the version is gone. */
json_t *sim_html_blocks_samples(const struct sim_html_blocks *blocks);
json_t *sim_html_blocks_json(const struct sim_html_blocks *blocks);
uint64_t sim_html_blocks_more(const struct sim_html_blocks *blocks); /* blocks that were only counted */

/* Writes JSON inside a script element. It escapes "<", because "</script" and "<!--" would change where that ends. */
bool sim_html_write_json(FILE *file, const json_t *json);

#endif
