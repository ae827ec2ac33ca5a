#include "sim/posix/request.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* In the order of the flags. */
static const char flag_letters[] = "rwactxfbsueh";

/* Arguments: f a file, d a subdirectory, n either, l a directory or ".", t a file in the top directory, o offset, c
 * count, m any number. Flags may follow. */
static const struct form {
    const char *word;
    const char *arguments;
    const char *flags;
} forms[SIM_POSIX_KINDS] = {
    [SIM_POSIX_SLEEP] = {"sleep", "m", "u"},
    [SIM_POSIX_OPEN] = {"open", "f", "rwactx"},
    [SIM_POSIX_READ] = {"read", "oc", ""},
    [SIM_POSIX_WRITE] = {"write", "oc", "s"},
    [SIM_POSIX_TRUNCATE] = {"truncate", "c", ""},
    [SIM_POSIX_FSYNC] = {"fsync", "", ""},
    [SIM_POSIX_LOCK] = {"lock", "oc", "xfb"},
    [SIM_POSIX_UNLOCK] = {"unlock", "", ""},
    [SIM_POSIX_CLOSE] = {"close", "", ""},
    [SIM_POSIX_STAT] = {"stat", "n", ""},
    [SIM_POSIX_READDIR] = {"readdir", "l", ""},
    [SIM_POSIX_MKDIR] = {"mkdir", "d", ""},
    [SIM_POSIX_RMDIR] = {"rmdir", "d", ""},
    [SIM_POSIX_UNLINK] = {"unlink", "f", ""},
    [SIM_POSIX_RENAME] = {"rename", "nn", "x"},
    [SIM_POSIX_PUT] = {"put", "tc", ""},
    [SIM_POSIX_MOVE] = {"move", "tt", ""},
    [SIM_POSIX_REMOVE] = {"remove", "t", ""},
    [SIM_POSIX_PURGE] = {"purge", "t", ""},
    [SIM_POSIX_PUNCH] = {"punch", "oc", "e"},
    [SIM_POSIX_SEEK] = {"seek", "o", "h"},
    [SIM_POSIX_EXCHANGE] = {"exchange", "nn", ""},
    [SIM_POSIX_LINK] = {"link", "ff", ""},
    [SIM_POSIX_MKFIFO] = {"mkfifo", "f", ""},
    [SIM_POSIX_BIND] = {"bind", "f", ""},
    [SIM_POSIX_UTIME] = {"utime", "fm", ""},
    [SIM_POSIX_GETXATTR] = {"getxattr", "fm", ""},
    [SIM_POSIX_SETXATTR] = {"setxattr", "fm", "x"},
    [SIM_POSIX_REMOVEXATTR] = {"removexattr", "fm", ""},
};

void sim_posix_path_print(struct sim_posix_path path, char text[SIM_POSIX_TEXT_BYTES])
{
    if (path.directory != 0)
        (void)snprintf(text, SIM_POSIX_TEXT_BYTES, "%c/%c", 'a' + path.directory, 'a' + path.name);
    else
        (void)snprintf(text, SIM_POSIX_TEXT_BYTES, "%c", path.name == SIM_POSIX_SELF ? '.' : 'a' + path.name);
}

static void add_word(char text[SIM_POSIX_TEXT_BYTES], const char *word)
{
    const size_t used = strlen(text);

    (void)snprintf(text + used, SIM_POSIX_TEXT_BYTES - used, " %.10s", word);
}

void sim_posix_request_print(const struct sim_posix_request *request, char text[SIM_POSIX_TEXT_BYTES])
{
    const struct form *form = &forms[request->kind];
    char word[SIM_POSIX_TEXT_BYTES];
    size_t letters = 0;

    (void)snprintf(text, SIM_POSIX_TEXT_BYTES, "%s%s", form->word, request->descriptor > 0 ? "2" : "");
    for (const char *at = form->arguments; *at != '\0'; at++) {
        if (strchr("ocm", *at) != NULL)
            (void)snprintf(word, sizeof word, "%u", *at == 'o' ? request->offset : request->count);
        else
            sim_posix_path_print(at == form->arguments ? request->path : request->to_path, word);
        add_word(text, word);
    }
    for (unsigned i = 0; flag_letters[i] != '\0'; i++) {
        if ((request->flags >> i & 1u) != 0)
            word[letters++] = flag_letters[i];
    }
    word[letters] = '\0';
    if (letters > 0)
        add_word(text, word);
}

static const char *take_word(const char *at, char word[SIM_POSIX_TEXT_BYTES])
{
    at += strspn(at, " ");
    const size_t bytes = strcspn(at, " ;");

    (void)snprintf(word, SIM_POSIX_TEXT_BYTES, "%.*s", (int)bytes, at);
    return at + bytes;
}

static bool parse_path(const char *word, char argument, struct sim_posix_path *ret_path)
{
    const bool is_nested = (word[0] == 'd' || word[0] == 'e') && word[1] == '/';
    const char *name = is_nested ? word + 2 : word;
    const bool is_file = strlen(name) == 1 && strchr("abc", name[0]) != NULL;
    const bool is_directory = strcmp(word, "d") == 0 || strcmp(word, "e") == 0;

    ret_path->directory = is_nested ? (uint8_t)(word[0] - 'a') : 0;
    ret_path->name = name[0] == '.' ? SIM_POSIX_SELF : (uint8_t)(name[0] - 'a');
    if (is_file)
        return argument == 'f' || argument == 'n' || (argument == 't' && !is_nested);
    return is_directory ? strchr("dnl", argument) != NULL : argument == 'l' && strcmp(word, ".") == 0;
}

static bool parse_number(const char *word, unsigned unit, uint32_t *ret_number)
{
    char *end;
    const unsigned long number = strtoul(word, &end, 10);

    *ret_number = (uint32_t)number;
    return end != word && *end == '\0' && number <= SIM_POSIX_BYTES_MAX && number % unit == 0;
}

static bool parse_kind(const char *word, struct sim_posix_request *request)
{
    for (unsigned kind = 0; kind < SIM_POSIX_KINDS; kind++) {
        const size_t bytes = strlen(forms[kind].word);

        if (strncmp(word, forms[kind].word, bytes) != 0)
            continue;
        request->kind = (enum sim_posix_kind)kind;
        request->descriptor = kind >= SIM_POSIX_OPEN && kind <= SIM_POSIX_CLOSE && word[bytes] == '2';
        if (word[bytes + request->descriptor] == '\0')
            return true;
    }
    return false;
}

static bool is_consistent(const struct sim_posix_request *request)
{
    const unsigned flags = request->flags;

    switch ((int)request->kind) {
    case SIM_POSIX_OPEN:
        return (flags == SIM_POSIX_READS || (flags & SIM_POSIX_WRITES) != 0) &&
               ((flags & SIM_POSIX_EXCLUSIVE) == 0 || (flags & SIM_POSIX_CREATES) != 0);
    case SIM_POSIX_WRITE:
    case SIM_POSIX_PUNCH:
        return request->count > 0;
    case SIM_POSIX_RENAME:
    case SIM_POSIX_EXCHANGE:
    case SIM_POSIX_MOVE:
        return (request->path.name < SIM_POSIX_FILES) == (request->to_path.name < SIM_POSIX_FILES) &&
               memcmp(&request->path, &request->to_path, sizeof request->path) != 0;
    default:
        return true;
    }
}

const char *sim_posix_request_parse(const char *script, struct sim_posix_request *ret_request)
{
    char word[SIM_POSIX_TEXT_BYTES];
    const char *at = take_word(script, word);

    *ret_request = (struct sim_posix_request){.kind = SIM_POSIX_SLEEP};
    if (!parse_kind(word, ret_request))
        return NULL;
    const struct form *form = &forms[ret_request->kind];

    for (const char *argument = form->arguments; *argument != '\0'; argument++) {
        at = take_word(at, word);
        if (strchr("ocm", *argument) != NULL
                ? !parse_number(word, *argument == 'm' ? 1 : SIM_POSIX_CELL_BYTES,
                                *argument == 'o' ? &ret_request->offset : &ret_request->count)
                : !parse_path(word, *argument,
                              argument == form->arguments ? &ret_request->path : &ret_request->to_path))
            return NULL;
    }
    at = take_word(at, word);
    for (const char *letter = word; *letter != '\0'; letter++) {
        if (strchr(form->flags, *letter) == NULL)
            return NULL;
        ret_request->flags |= 1u << (strchr(flag_letters, *letter) - flag_letters);
    }
    at += strspn(at, " ");
    if ((*at != ';' && *at != '\0') || !is_consistent(ret_request))
        return NULL;
    return at + strspn(at, "; ");
}
