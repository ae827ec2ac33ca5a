#include "apps/common/setup/making.h"

#include "apps/common/address.h"
#include "apps/common/os/file.h"
#include "apps/common/os/program.h"
#include "core/base/hex.h"
#include "core/base/mac.h"
#include "core/base/mem.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>
#include <sys/wait.h>
#include <unistd.h>

/* The most arguments that making_run gets, with the program and the end. */
#define ARGUMENTS_MAX 16

void making_random(void *bytes, size_t count)
{
    ssize_t got;

    do
        got = getrandom(bytes, count, 0);
    while (got < 0 && errno == EINTR);
}

struct dfs_id making_id(void)
{
    struct dfs_id id;

    making_random(&id, sizeof id);
    dfs_id_make_random(&id);
    return id;
}

void making_password(char ret_password[MAKING_PASSWORD_BYTES])
{
    static const char letters[] = "abcdefghjkmnpqrstuvwxyz23456789z";
    uint8_t bytes[MAKING_PASSWORD_BYTES - 1];

    making_random(bytes, sizeof bytes);
    for (size_t i = 0; i < sizeof bytes; i++)
        ret_password[i] = letters[bytes[i] % (sizeof letters - 1)];
    ret_password[sizeof bytes] = '\0';
    dfs_wipe(bytes, sizeof bytes);
}

const char *making_wildcard(const char *address)
{
    struct dfs_addr addr;

    return dfs_address_resolve(address, &addr, NULL) != DFS_OK || dfs_address_is_ipv4(&addr) ? "0.0.0.0" : "[::]";
}

json_t *making_id_json(const struct dfs_id *id)
{
    char text[DFS_ID_TEXT_BYTES];

    dfs_id_print(id, text);
    return json_string(text);
}

/* Files ------------------------------------------------------------------------------------------------------------ */

enum dfs_status making_text(const char *directory, const char *name, const char *suffix, const char *text,
                            struct dfs_why *ret_why)
{
    struct dfs_conf_text path = {0};
    enum dfs_status status;

    dfs_conf_text_add(&path, "%s/%s%s", directory, name, suffix);
    status = dfs_file_write(path.bytes, text, strlen(text), 0600, ret_why);
    dfs_conf_text_close(&path);
    return status;
}

enum dfs_status making_json(const char *directory, const char *name, const char *suffix, json_t *take_value,
                            struct dfs_why *ret_why)
{
    struct dfs_conf_text text = {0};
    char *dumped = json_dumps(take_value, JSON_INDENT(2));
    enum dfs_status status;

    json_decref(take_value);
    if (dumped == nullptr) {
        dfs_why_set(ret_why, "cannot write %s/%s%s: a name or path is not valid UTF-8", directory, name, suffix);
        return DFS_BAD_CONFIG;
    }
    dfs_conf_text_add(&text, "%s\n", dumped);
    free(dumped);
    status = making_text(directory, name, suffix, text.bytes, ret_why);
    dfs_conf_text_close(&text);
    return status;
}

enum dfs_status making_cert(const char *directory, const char *name, const struct dfs_cert *cert,
                            struct dfs_why *ret_why)
{
    const enum dfs_status status = making_text(directory, name, ".pem", cert->certificate, ret_why);

    return status == DFS_OK ? making_text(directory, name, ".key", cert->key, ret_why) : status;
}

void making_secret(char ret_text[DFS_SECRET_TEXT_BYTES])
{
    uint8_t bytes[DFS_KEY_BYTES];

    making_random(bytes, sizeof bytes);
    dfs_hex_encode(bytes, sizeof bytes, ret_text);
    dfs_wipe(bytes, sizeof bytes);
}

enum dfs_status making_secrets(const char *directory, struct dfs_why *ret_why)
{
    char secret[DFS_SECRET_TEXT_BYTES];
    char text[DFS_SECRET_TEXT_BYTES + sizeof MAKING_DATA_SECRETS_HEAD + 4];
    enum dfs_status status;

    making_secret(secret);
    (void)snprintf(text, sizeof text, "%s\n", secret);
    status = making_text(directory, "root", ".secret", text, ret_why);
    making_secret(secret);
    (void)snprintf(text, sizeof text, MAKING_DATA_SECRETS_HEAD "1 %s\n", secret);
    if (status == DFS_OK)
        status = making_text(directory, "data", ".secrets", text, ret_why);
    dfs_wipe(secret, sizeof secret);
    dfs_wipe(text, sizeof text);
    return status;
}

/* Programs --------------------------------------------------------------------------------------------------------- */

/* Becomes the program in a child process, with `input` as standard input and standard error as output. */
[[noreturn]] static void run_child(const char *program, char *const argv[], int input)
{
    (void)dup2(input >= 0 ? input : open("/dev/null", O_RDONLY), STDIN_FILENO);
    (void)dup2(STDERR_FILENO, STDOUT_FILENO);
    (void)closefrom(3);
    (void)execv(program, argv);
    (void)fprintf(stderr, "dfs: %s: %s\n", program, strerror(errno));
    _exit(127);
}

enum dfs_status making_run(const char *name, const char *const arguments[], const char *input)
{
    char *program = dfs_program_path(name);
    char *argv[ARGUMENTS_MAX] = {program};
    int ends[2] = {-1, -1};
    size_t argc = 1;
    int code = -1;
    pid_t pid;

    for (; arguments[argc - 1] != NULL && argc < ARGUMENTS_MAX - 1; argc++) {
        const size_t bytes = strlen(arguments[argc - 1]) + 1;

        argv[argc] = memcpy(dfs_alloc(bytes), arguments[argc - 1], bytes);
    }
    /* The input is a password, and so fits into the pipe before anybody reads. */
    if (input != NULL && pipe(ends) == 0) {
        (void)dfs_file_write_all(ends[1], input, strlen(input));
        (void)close(ends[1]);
    }
    (void)fflush(NULL);
    pid = fork();
    if (pid == 0)
        run_child(program, argv, ends[0]);
    while (pid > 0 && waitpid(pid, &code, 0) < 0 && errno == EINTR) {
        /* interrupted by a signal: wait again */
    }
    if (ends[0] >= 0)
        (void)close(ends[0]);
    while (argc-- > 0)
        dfs_free(argv[argc]);
    if (pid < 0 || !WIFEXITED(code))
        return DFS_IO;
    if (WEXITSTATUS(code) == dfs_status_exit_code(DFS_BAD_CONFIG))
        return DFS_BAD_CONFIG;
    return WEXITSTATUS(code) == 0 ? DFS_OK : DFS_IO;
}

void making_show_ca(const struct dfs_cert *ca, struct dfs_cert *cert)
{
    struct dfs_conf_text text = {0};

    dfs_conf_text_add(&text, "%s", cert->certificate);
    dfs_conf_text_add(&text, "%s", ca->certificate);
    dfs_free(cert->certificate);
    cert->certificate = dfs_conf_text_take(&text);
}
