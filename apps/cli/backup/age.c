#include "apps/cli/backup/age.h"

#include "apps/common/os/file.h"
#include "core/auth/accounts.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>

#define MAGIC "age-encryption.org/v1\n"
#define SCRYPT MAGIC "-> scrypt "
#define ARMOR "-----BEGIN AGE ENCRYPTED FILE-----"
#define ARMORED_SCRYPT "YWdlLWVuY3J5cHRpb24ub3JnL3YxCi0+IHNjcnlw" /* the first 30 bytes of SCRYPT in base64 */
#define WARNING "age: warning: "
#define MESSAGE_BYTES 400
#define EXIT_NOT_FOUND 127

enum age_kind age_kind_of(int file)
{
    char head[sizeof ARMOR "\r\n" ARMORED_SCRYPT] = "";

    if (pread(file, head, sizeof head - 1, 0) < 0)
        return AGE_NONE;
    if (strncmp(head, ARMOR, strlen(ARMOR)) == 0)
        return strstr(head, ARMORED_SCRYPT) != NULL ? AGE_PASSPHRASE : AGE_PUBLIC_KEY;
    if (strncmp(head, MAGIC, strlen(MAGIC)) != 0)
        return AGE_NONE;
    return strncmp(head, SCRYPT, strlen(SCRYPT)) == 0 ? AGE_PASSPHRASE : AGE_PUBLIC_KEY;
}

enum dfs_status age_read_passphrase(const char *file, bool is_new, struct age_key *key, struct dfs_why *ret_why)
{
    const enum dfs_status status = dfs_password_read(file, "passphrase: ", is_new, key->passphrase, ret_why);

    if (status != DFS_OK)
        return status;
    if (is_new && dfs_password_mark_bytes(key->passphrase, strlen(key->passphrase)) > 0)
        (void)fprintf(stderr, "warning: the passphrase begins with a byte order mark, so typing it will not work\n");
    /* The terminal would interpret them. For an empty line, age would invent a passphrase. */
    const char *at = key->passphrase;

    while ((unsigned char)*at >= ' ' && *at != '\x7f')
        at++;
    if (*at == '\0' && at != key->passphrase)
        return DFS_OK;
    dfs_why_set(ret_why, "the passphrase must not contain control characters");
    return DFS_BAD_USAGE;
}

/* age reads passphrases only from its controlling terminal. */
static bool type_passphrase(int terminal, const char *passphrase, int times)
{
    const char *name = ptsname(terminal);

    if (name == NULL || setsid() < 0 || open(name, O_RDWR) < 0)
        return false;
    while (times-- > 0)
        if (dprintf(terminal, "%s\n", passphrase) < 0)
            return false;
    return true;
}

[[noreturn]] static void become_age(const struct age *age, const struct age_key *key, bool encrypts, int in, int out)
{
    (void)signal(SIGPIPE, SIG_DFL);
    if (dup2(in, STDIN_FILENO) < 0 || dup2(out, STDOUT_FILENO) < 0 || dup2(age->errors, STDERR_FILENO) < 0 ||
        (key->option == NULL && !type_passphrase(age->terminal, key->passphrase, encrypts ? 2 : 1))) {
        perror("cannot start age");
        _exit(1);
    }
    (void)execlp("age", "age", encrypts ? "--encrypt" : "--decrypt",
                 encrypts && key->option == NULL ? "--passphrase" : key->option, key->value, (char *)NULL);
    _exit(EXIT_NOT_FOUND);
}

enum dfs_status age_start(struct age *age, const struct age_key *key, bool encrypts, int file, struct dfs_why *ret_why)
{
    int ends[2];

    *age = (struct age){
        .pid = -1, .plaintext = -1, .terminal = -1, .encrypts = encrypts, .errors = memfd_create("age", MFD_CLOEXEC)};
    if (key->option == NULL) {
        age->terminal = posix_openpt(O_RDWR | O_NOCTTY | O_CLOEXEC);
        if (age->terminal < 0 || grantpt(age->terminal) != 0 || unlockpt(age->terminal) != 0)
            return dfs_file_failed("cannot create a terminal for age", errno, ret_why);
    }
    if (age->errors < 0 || pipe2(ends, O_CLOEXEC) != 0)
        return dfs_file_failed("cannot start age", errno, ret_why);
    age->pid = fork();
    if (age->pid == 0)
        become_age(age, key, encrypts, encrypts ? ends[0] : file, encrypts ? file : ends[1]);
    age->plaintext = ends[encrypts];
    (void)close(ends[!encrypts]);
    return age->pid > 0 ? DFS_OK : dfs_file_failed("cannot start age", errno, ret_why);
}

/* Reads age's messages from the start. NULL: out of descriptors. */
static FILE *open_messages(const struct age *age)
{
    const int fd = lseek(age->errors, 0, SEEK_SET) == 0 ? dup(age->errors) : -1;

    return fd >= 0 ? fdopen(fd, "r") : NULL;
}

/* Prints the warnings, and returns the first other message. age skips a key that it cannot use, and succeeds. */
static void read_messages(const struct age *age, char ret_error[MESSAGE_BYTES])
{
    FILE *messages = open_messages(age);
    char line[MESSAGE_BYTES];

    ret_error[0] = '\0';
    while (messages != NULL && fgets(line, sizeof line, messages) != NULL) {
        line[strcspn(line, "\n")] = '\0';
        if (strncmp(line, WARNING, strlen(WARNING)) == 0)
            (void)fprintf(stderr, "dfs: warning: %s%s\n", line + strlen(WARNING),
                          age->encrypts && strstr(line, "ignoring") != NULL
                              ? "; that key cannot open the archive, so use an age, Ed25519 or RSA key"
                              : "");
        else if (ret_error[0] == '\0')
            memcpy(ret_error, line, sizeof line);
    }
    if (messages != NULL)
        (void)fclose(messages);
}

static enum dfs_status explain(const struct age *age, int code, const char *text, struct dfs_why *ret_why)
{
    if (WIFEXITED(code) && WEXITSTATUS(code) == EXIT_NOT_FOUND) {
        dfs_why_set(ret_why, "age is not installed on this host; install it (Debian: apt install age)");
        return DFS_BAD_CONFIG;
    }
    if (text[0] == '\0') {
        dfs_why_set(ret_why, "age was terminated; check that this host has enough memory and disk space");
        return DFS_IO;
    }
    if (age->encrypts) {
        const bool is_full = strstr(text, "no space left") != NULL || strstr(text, "quota exceeded") != NULL;

        dfs_why_set(ret_why, "%s (%s)",
                    is_full ? "the disk for the archive is full; free space, or choose another directory"
                            : "cannot write the archive",
                    text);
        return DFS_IO;
    }
    if (strstr(text, "incorrect passphrase") != NULL || strstr(text, "no identity matched") != NULL) {
        dfs_why_set(ret_why, "wrong %s for this archive", age->terminal >= 0 ? "passphrase" : "private key");
        return DFS_DENIED;
    }
    if (strstr(text, "chunk") != NULL || strstr(text, "header") != NULL || strstr(text, "EOF") != NULL ||
        strstr(text, "trailing data") != NULL)
        dfs_why_set(ret_why, "the archive is damaged or truncated (%s)", text);
    else
        dfs_why_set(ret_why, "%s", text);
    return DFS_IO;
}

enum dfs_status age_finish(struct age *age, enum dfs_status status, struct dfs_why *ret_why)
{
    char error[MESSAGE_BYTES];
    int code = 0;

    if (age->plaintext >= 0)
        (void)close(age->plaintext);
    if (age->pid > 0 && waitpid(age->pid, &code, 0) < 0)
        status = dfs_file_failed("cannot wait for age", errno, ret_why);
    const bool was_abandoned = status != DFS_OK && WIFSIGNALED(code) && WTERMSIG(code) == SIGPIPE;

    read_messages(age, error);
    if (code != 0 && !was_abandoned)
        status = explain(age, code, error, ret_why);
    if (age->errors >= 0)
        (void)close(age->errors);
    if (age->terminal >= 0)
        (void)close(age->terminal);
    return status;
}
