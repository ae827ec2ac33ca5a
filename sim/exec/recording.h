/* recording.h - a .calls file: a line that names the format, a line of JSON, the tape, and a checksum of both. */
#ifndef DFS_SIM_EXEC_RECORDING_H
#define DFS_SIM_EXEC_RECORDING_H

#include <jansson.h>
#include <stdint.h>

struct exec_recording {
    json_t *header;
    const uint8_t *tape;
    size_t tape_bytes;
    void *mapping;
    size_t mapping_bytes;
};

/* Both return 0, or an exit code after printing an error. A loaded recording must be closed in either case. */
int exec_recording_save(const char *file, const json_t *header, int tape_fd);
int exec_recording_load(struct exec_recording *recording, const char *file);
void exec_recording_close(struct exec_recording *recording);

#endif
