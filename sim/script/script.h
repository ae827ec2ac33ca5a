/*
 * script.h - runs a scenario's "script": a directed test, in which each step has one expected result.
 *
 * Steps run one after another on an idle cluster. A line holds steps separated by ";", or a comment after "#".
 *
 *     [within TIME | for TIME] HOST ACTION [ARGUMENT...] [-> EXPECTATION...] [as NAME] [&]
 *     client|mount|library NAME [FIELD=VALUE...]     adds a host, logged in as the administrator
 *     sleep TIME
 *     repeat COUNT ... end                           on lines of their own; $n counts from 0
 *
 * An action in capitals is a command of the host's machine (tables.c) or a request (core/wire/schema.h). The others are
 * in the other files here. The host "data" is each data server; numbers in the results are added.
 * "within" retries the step until it passes; "for" requires it to pass throughout. "&" does not wait for the command.
 *
 * A result is a status, which must be OK unless another is expected (IO, or OK|IO), and a set of fields. A list has the
 * fields LIST (the first field of each item), LIST.# (its length), LIST.INDEX.FIELD and LIST.FIRST_FIELD.FIELD.
 *
 *     arguments      FIELD=VALUE; @NAME copies the fields of the same name from a result that "as" has saved,
 *                    and PART=@NAME.PART those of a part
 *     expectations   FIELD=VALUE, FIELD=LOW..HIGH, FIELD!=VALUE, FIELD~PART_OF_TEXT
 *     values         12, 0644, 5s, 1MB, 'a text', a host or a status, $NAME.FIELD, {x*300} for 300 times x,
 *                    %7f for that byte
 *     data           runs of letters, with _ for zeros: a100_20b1
 *     acl            in place of data, and in the results of XATTRS and GET_XATTRS: u::6,u:7:4,g::4,m::4,o::0
 */
#ifndef DFS_SIM_SCRIPT_SCRIPT_H
#define DFS_SIM_SCRIPT_SCRIPT_H

#include "sim/world/state.h"

/* Runs the world. The first step that fails ends the script and fails the run. */
void sim_script_run(struct sim_run *run);
void sim_script_free(struct sim_run *run); /* after the world */

/* Scripts bypass the ledger and the nemesis, and alter messages, so most checkers cannot judge them. */
bool sim_script_allows_checker(const char *name);

#endif
