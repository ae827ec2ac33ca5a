/*
 * pcap.h - writes a run as a capture file (pcapng) for Wireshark. `dfs-sim dissector` prints the dissector for dfs
 * messages.
 *
 * Each host is an interface. A message appears at its receiver when it arrived, as UDP or TCP over IPv6 with valid
 * lengths, sequence numbers and checksums. A lost datagram or frame appears at its sender with a comment, and keeps its
 * place in the sequence. Times are virtual, in nanoseconds since the start of the world.
 *
 * The head of a message is kept whole, in segments with PSH. Its bulk follows in segments without PSH, of which
 * SIM_PCAP_BULK_BYTES each are kept. Streams are plain, because TLS is not simulated.
 */
#ifndef DFS_SIM_REPORT_PCAP_H
#define DFS_SIM_REPORT_PCAP_H

#include "sim/run/run.h"

#include <stdio.h>

/* Bytes that are kept of a segment of bulk: enough to recognise a block. Keeping all would make the file as large as
 * the stored data. */
#define SIM_PCAP_BULK_BYTES 64

struct sim_pcap;

/* Adds the listener; call it from sim_run_options.attach. It writes during the run. The caller keeps `file` and checks
 * ferror. */
struct sim_pcap *sim_pcap_attach(struct sim_run *run, FILE *file);
void sim_pcap_free(struct sim_pcap *pcap);

/* The contents of sim/report/dissector.lua. */
extern const char sim_dissector_lua[];

/* Prints the Lua dissector: tables made from the schema, then the code that reads them. */
void sim_dissector_print(FILE *file);

#endif
