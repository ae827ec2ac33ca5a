#include "sim/exec/recording.h"

#include "core/base/hash.h"
#include "sim/commands/options.h"
#include "sim/job/job.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#define MAGIC SIM_RECORDING_MAGIC
#define MAGIC_BYTES (sizeof MAGIC - 1)

/* An empty file cannot be mapped, so the mapping has one more byte, which is never read. NULL: see errno. */
static void *map_file(int fd, size_t *ret_bytes)
{
    struct stat status;

    if (fd < 0 || fstat(fd, &status) != 0)
        return NULL;
    *ret_bytes = (size_t)status.st_size;
    void *bytes = mmap(NULL, *ret_bytes + 1, PROT_READ, MAP_PRIVATE, fd, 0);

    if (!S_ISREG(status.st_mode))
        errno = S_ISDIR(status.st_mode) ? EISDIR : ESPIPE;
    return bytes != MAP_FAILED ? bytes : NULL;
}

static uint64_t checksum(const char *header, size_t header_bytes, const void *tape, size_t tape_bytes)
{
    return dfs_hash64(dfs_hash64(0, header, header_bytes), tape, tape_bytes);
}

/* The file holds the job's data, so it is always a new one, which only its owner can read. */
static bool write_file(const char *file, const char *header, const void *tape, size_t tape_bytes)
{
    const uint64_t sum = checksum(header, strlen(header), tape, tape_bytes);

    (void)unlink(file);
    const int fd = open(file, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    FILE *out = fd >= 0 ? fdopen(fd, "w") : NULL;

    if (out == NULL)
        return false;
    const bool is_written = fprintf(out, MAGIC "%s\n", header) > 0 && fwrite(tape, 1, tape_bytes, out) == tape_bytes &&
                            fwrite(&sum, sizeof sum, 1, out) == 1;

    return fclose(out) == 0 && is_written;
}

int exec_recording_save(const char *file, const json_t *header, int tape_fd)
{
    size_t bytes = 0;
    char *line = json_dumps(header, JSON_COMPACT);
    void *tape = map_file(tape_fd, &bytes);
    const int code = line != NULL && tape != NULL && write_file(file, line, tape, bytes)
                         ? 0
                         : sim_world_error("cannot write %s: %s", file, strerror(errno));

    if (tape != NULL)
        (void)munmap(tape, bytes + 1);
    free(line);
    return code;
}

static bool parse(struct exec_recording *recording)
{
    const char *header = (const char *)recording->mapping + MAGIC_BYTES;
    const size_t bytes = recording->mapping_bytes - MAGIC_BYTES;
    uint64_t sum;
    const char *end = bytes > sizeof sum ? memchr(header, '\n', bytes - sizeof sum) : NULL;

    if (end == NULL)
        return false;
    const size_t header_bytes = (size_t)(end - header);

    recording->tape = (const uint8_t *)end + 1;
    recording->tape_bytes = bytes - header_bytes - 1 - sizeof sum;
    memcpy(&sum, recording->tape + recording->tape_bytes, sizeof sum);
    if (sum == checksum(header, header_bytes, recording->tape, recording->tape_bytes))
        recording->header = json_loadb(header, header_bytes, 0, NULL);
    return recording->header != NULL;
}

int exec_recording_load(struct exec_recording *recording, const char *file)
{
    const int fd = open(file, O_RDONLY | O_NONBLOCK | O_CLOEXEC);
    int code = 0;

    *recording = (struct exec_recording){0};
    recording->mapping = map_file(fd, &recording->mapping_bytes);
    if (recording->mapping == NULL)
        code = sim_world_error("cannot read %s: %s", file, strerror(errno));
    else if (recording->mapping_bytes < MAGIC_BYTES || memcmp(recording->mapping, MAGIC, MAGIC_BYTES) != 0)
        code = sim_usage_error("%s is not a recording of dfs-sim exec; to run a scenario, use dfs-sim run", file);
    else if (!parse(recording))
        code = sim_usage_error("%s is damaged or incomplete; copy or record it again", file);
    if (fd >= 0)
        (void)close(fd);
    return code;
}

void exec_recording_close(struct exec_recording *recording)
{
    json_decref(recording->header);
    if (recording->mapping != NULL)
        (void)munmap(recording->mapping, recording->mapping_bytes + 1);
}
