#include "apps/mount/options.h"

#include "apps/lib/profile.h"
#include "apps/common/os/file.h"
#include "apps/options/options.h"
#include "core/base/assert.h"
#include "core/base/mem.h"
#include "core/conf/units.h"
#include "core/conf/words.h"
#include "core/files/files.h"
#include "core/meta/state/namespace.h"
#include "core/wire/schema.h"

#include <commit.h>
#include <grp.h>
#include <pwd.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define PROGRAM "dfs: mount"

enum {
    PROFILE,
    FOLDER,
    READ_ONLY,
    DURABILITY,
    UID,
    GID,
    CACHE,
    CACHE_SIZE,
    POSIX,
    NO_POSIX,
    HARD,
    SOFT,
    KERNEL_BATCHING,
    TIMED_COMMIT,
    WRITE_BEHIND,
    NO_WRITE_BEHIND,
    CACHED_NAMES,
    XATTRS,
    ACL,
    ROOT_SQUASH,
    INODE32,
    BG,
    FOREGROUND,
    KERNEL,
    REPLACE,
    ENV_FILE,
    HELP,
    VERSION,
    VERBOSE,
    FAKE,
    SLOPPY,
    NO_MTAB,
    NAMESPACE,
    TYPE
};

static const struct dfs_option list[] = {
    [PROFILE] = {"profile", 0, "FILE", "client profile; default: $DFS_PROFILE, then ~/.config/dfs/profile.json"},
    [FOLDER] = {"path", 0, "DIRECTORY", "mount only this directory of the cluster"},
    [READ_ONLY] = {"read-only", 'r', NULL, "mount read-only"},
    [DURABILITY] = {"durability", 0, "sync|async",
                    "whether writes are synced to disk; async is faster, but a power failure\n"
                    "can lose recently closed files; default: the cluster's setting"},
    [UID] = {"uid", 0, "USER", "user shown for files that have no stored owner; default: the mounting user"},
    [GID] = {"gid", 0, "GROUP", "group shown for files that have no stored group; default: the mounting user's group"},
    [CACHE] = {"cache", 0, "DIRECTORY",
               "directory for buffered writes that do not fit in memory;\n"
               "default: /var/cache/dfs or ~/.cache/dfs"},
    [CACHE_SIZE] = {"cache-size", 0, "SIZE",
                    "size limit of the --cache directory, at least 2MiB; default: half of its free space"},
    [POSIX] = {"posix", 0, NULL,
               "show new files and truncations to other hosts at once, and let open files follow\n"
               "all changes; the default, unless the cluster's setting mount_mode is private"},
    [NO_POSIX] = {"no-posix", 0, NULL,
                  "use the private mode, in which other hosts see a file when it is closed or synced"},
    [HARD] = {"hard", 0, NULL,
              "let calls wait through outages of any length; the default, overrides an earlier --soft"},
    [SOFT] = {"soft", 0, NULL,
              "let calls fail after two minutes without progress;\n"
              "programs that ignore the result of close can then lose their output"},
    [KERNEL_BATCHING] = {"kernel-batching", 0, NULL,
                         "let the kernel batch small writes; safe only if hosts never use the same file at once;\n"
                         "ignored in the posix mode"},
    [TIMED_COMMIT] = {"timed-commit", 0, "appends|all",
                      "in the private mode: which writes other hosts see within 5 s\n"
                      "even if the file stays open; default: appends"},
    [WRITE_BEHIND] = {"write-behind", 0, NULL,
                      "in bursts, do not wait for the servers when small files are created, renamed or\n"
                      "removed; this host's crash can then lose closed files that were not synced"},
    [NO_WRITE_BEHIND] = {"no-write-behind", 0, NULL,
                         "do not use --write-behind, even if the cluster's setting write_behind is on"},
    [CACHED_NAMES] = {"cached-names", 0, "N",
                      "number of files and directories to cache, from 1000 to 2000000; default: 500000"},
    [XATTRS] = {"xattrs", 0, NULL, "fail unless the kernel provides extended attributes, which are on by default"},
    [ACL] = {"acl", 0, NULL, "fail unless the kernel enforces POSIX ACLs, which are on by default"},
    [ROOT_SQUASH] = {"root-squash", 0, NULL, "give root only the rights of the user nobody (65534), as NFS does"},
    [INODE32] = {"inode32", 0, NULL,
                 "limit all inode numbers to 32 bits, for old 32-bit programs; two files may then share one"},
    [BG] = {"bg", 0, NULL, "mount even if the cluster is unreachable, and let programs wait for it; for use at boot"},
    [FOREGROUND] = {"foreground", 0, NULL, "stay in the foreground and log to standard error"},
    [KERNEL] = {"options", 'o', "LIST", "mount(8) options, such as ro,uid=1000,allow_other"},
    [REPLACE] = {"replace", 0, NULL,
                 "upgrade the running mount at MOUNTPOINT to the installed version;\n"
                 "it keeps its options, and programs keep their open files and locks"},
    [ENV_FILE] = {"env-file", 0, "FILE",
                  "for dfs-mount@.service: read OPTIONS= and DFS_PROFILE= from FILE if it exists,\n"
                  "and refuse any file that a user other than root can modify"},
    [HELP] = {"help", 'h', NULL, "show this help"},
    [VERSION] = {"version", 0, NULL, "show the version"},

    /* mount(8) gives these to the programs that it starts. */
    [VERBOSE] = {"verbose", 'v', NULL, NULL},
    [FAKE] = {"fake", 'f', NULL, NULL},
    [SLOPPY] = {"sloppy", 's', NULL, NULL},
    [NO_MTAB] = {"no-mtab", 'n', NULL, NULL},
    [NAMESPACE] = {"namespace", 'N', "NAMESPACE", NULL},
    [TYPE] = {"types", 't', "TYPE", NULL},
};

#define COUNT (sizeof list / sizeof list[0])

/* Options of mount(8) that go to the kernel or to libfuse. */
static const char *const passed[] = {"allow_other", "allow_root", "default_permissions",
                                     "nosuid",      "suid",       "nodev",
                                     "dev",         "noexec",     "exec",
                                     "sync",        "async",      "dirsync",
                                     "noatime",     "atime",      "context",
                                     "auto_unmount"};

/* Those that say something to mount(8), to systemd or to people, or what is so anyway. Also all that begin with "x-". */
static const char *const ignored[] = {
    "defaults", "rw",      "auto",   "noauto",      "user",          "nouser",   "users",      "owner",
    "group",    "_netdev", "nofail", "relatime",    "norelatime",    "comment",  "lazytime",   "silent",
    "loud",     "mand",    "nomand", "strictatime", "nostrictatime", "diratime", "nodiratime", "no_root_squash"};

/* For a remount, mount(8) adds what the kernel reports of the mount. */
static const char *const reported[] = {"user_id", "group_id", "max_read", "seclabel"};

void mount_options_help(void)
{
    (void)printf("usage: dfs mount [DIRECTORY] MOUNTPOINT [OPTION...]\n"
                 "Mount the cluster, or one of its directories, with FUSE.\n\n");
    dfs_options_help(list, COUNT);
    (void)printf("\n"
                 "With -o, omit the leading dashes: -o read-only,cache-size=2GB. In fstab:\n"
                 "    dfs:/albums  /mnt/albums  dfs  _netdev,bg,profile=/etc/dfs/profile.json  0  0\n");
}

/* Values ----------------------------------------------------------------------------------------------------------- */

static int refuse(const char *option, const char *value, const char *what)
{
    (void)fprintf(stderr, PROGRAM ": --%s: \"%s\" %s\n", option, dfs_quote_text(value).text, what);
    return dfs_status_exit_code(DFS_BAD_USAGE);
}

/* A number, or the name of a user or group. */
static int take_owner(const char *option, const char *value, bool is_group, int64_t *ret_id)
{
    const struct passwd *user = is_group ? NULL : getpwnam(value);
    const struct group *group = is_group ? getgrnam(value) : NULL;

    if (user != NULL)
        *ret_id = user->pw_uid;
    else if (group != NULL)
        *ret_id = group->gr_gid;
    else if (dfs_count_parse(value, ret_id, NULL) != DFS_OK || *ret_id < 0 || *ret_id >= UINT32_MAX)
        return refuse(option, value,
                      is_group ? "is not a local group or a numeric ID" : "is not a local user or a numeric ID");
    return -1;
}

static int take_size(struct mount_options *options, const char *value)
{
    struct dfs_why why;

    if (dfs_size_parse(value, &options->cache_bytes, &why) != DFS_OK) {
        (void)fprintf(stderr, PROGRAM ": --cache-size: %s\n", why.text);
        return dfs_status_exit_code(DFS_BAD_USAGE);
    }
    return options->cache_bytes > 0 ? -1 : refuse("cache-size", value, "must be greater than zero, such as 2GB");
}

static int take_durability(struct mount_options *options, const char *value)
{
    const int word = dfs_words_find("sync|async", value);

    if (word < 0)
        return refuse("durability", value, "must be \"sync\" or \"async\"");
    options->durability = word == 0 ? DFS_DURABILITY_SYNC : DFS_DURABILITY_ASYNC;
    return -1;
}

static int take_cached_names(struct mount_options *options, const char *value)
{
    char *end;
    const unsigned long count = strtoul(value, &end, 10);

    if (*end != '\0' || count < 1000 || count > 2000000)
        return refuse("cached-names", value, "must be a number from 1000 to 2000000");
    options->cached_names = (uint32_t)count;
    return -1;
}

static int take_timed_commit(struct mount_options *options, const char *value)
{
    const int word = dfs_words_find("appends|all", value);

    if (word < 0)
        return refuse("timed-commit", value, "must be \"appends\" or \"all\"");
    options->commits_all_by_time = word == 1;
    return -1;
}

/* "a/b", "/a/b/", "dfs:/a/b", "/" */
static int take_folder(struct mount_options *options, const char *typed)
{
    DFS_ASSERT(typed != NULL); /* the option has a value */
    const char *folder = strncmp(typed, "dfs:", 4) == 0 ? typed + 4 : typed;
    size_t bytes;

    folder += strspn(folder, "/");
    bytes = strlen(folder);
    while (bytes > 0 && folder[bytes - 1] == '/')
        bytes--;
    if (bytes > DFS_PATH_BYTES_MAX || (bytes > 0 && !meta_path_is_valid(folder, bytes)))
        return refuse("path", typed, "is not a valid directory path; use a path such as \"albums/2026\"");
    memcpy(options->folder, folder, bytes);
    options->folder[bytes] = '\0';
    return -1;
}

static void add_word(struct dfs_conf_text *words, int at, const char *value)
{
    const bool has_value = list[at].value != NULL;

    dfs_conf_text_add(words, "--%s%s%s%c", list[at].name, has_value ? "=" : "", has_value ? value : "", '\0');
}

static int take_option(struct mount_options *options, int at, const char *value)
{
    if (at < KERNEL && at != PROFILE && at != FOLDER && at != UID && at != GID && at != CACHE && at != KERNEL_BATCHING)
        add_word(&options->given, at, value);
    switch (at) {
    case PROFILE:
        dfs_free(options->profile);
        options->profile = dfs_path_absolute(value);
        return -1;
    case FOLDER:
        return take_folder(options, value);
    case READ_ONLY:
        options->read_only = true;
        return -1;
    case DURABILITY:
        return take_durability(options, value);
    case UID:
        return take_owner("uid", value, false, &options->uid);
    case GID:
        return take_owner("gid", value, true, &options->gid);
    case CACHE:
        options->cache = value;
        return -1;
    case CACHE_SIZE:
        return take_size(options, value);
    case POSIX:
    case NO_POSIX:
        options->has_mode = true;
        options->is_posix = at == POSIX;
        return -1;
    case HARD:
    case SOFT:
        options->outage = at == HARD ? DFS_FILES_OUTAGE_HARD : DFS_FILES_OUTAGE_SOFT;
        return -1;
    case KERNEL_BATCHING:
        options->writeback = true;
        return -1;
    case TIMED_COMMIT:
        return take_timed_commit(options, value);
    case WRITE_BEHIND:
    case NO_WRITE_BEHIND:
        options->writes_behind = at == WRITE_BEHIND;
        options->declines_write_behind = at == NO_WRITE_BEHIND;
        return -1;
    case CACHED_NAMES:
        return take_cached_names(options, value);
    case XATTRS:
        options->needs_xattrs = true;
        return -1;
    case ACL:
        options->needs_acls = true;
        return -1;
    case INODE32:
        options->has_small_inodes = true;
        return -1;
    case ROOT_SQUASH:
        options->squashes_root = true;
        return -1;
    case BG:
        options->mounts_first = true;
        return -1;
    case REPLACE:
        options->replaces = true;
        return -1;
    case FOREGROUND:
        options->foreground = true;
        return -1;
    case ENV_FILE:
        options->env_file = value;
        return -1;
    case FAKE:
        options->only_checks = true;
        return -1;
    default:
        return -1;
    }
}

/* -o ---------------------------------------------------------------------------------------------------------------- */

static bool is_in(const char *const *names, size_t count, const char *name)
{
    for (size_t i = 0; i < count; i++)
        if (strcmp(names[i], name) == 0)
            return true;
    return false;
}

static int refuse_unknown(const char *name)
{
    const char *names[COUNT + sizeof passed / sizeof passed[0]];
    size_t count = 0;

    for (size_t i = 0; i < KERNEL; i++)
        names[count++] = list[i].name;
    for (size_t i = 0; i < sizeof passed / sizeof passed[0]; i++)
        names[count++] = passed[i];
    (void)fprintf(stderr, PROGRAM ": -o: unknown option \"%s\"%s\n", dfs_quote_text(name).text,
                  dfs_words_suggest(name, names, count).text);
    return dfs_status_exit_code(DFS_BAD_USAGE);
}

/* One of a list: NAME or NAME=VALUE. */
static int take_listed(struct mount_options *options, const char *name, const char *value, bool is_sloppy)
{
    if (strcmp(name, "ro") == 0)
        name = "read-only";
    if (strcmp(name, "root_squash") == 0) /* as NFS spells it */
        name = "root-squash";
    for (int i = 0; i < KERNEL; i++) {
        if (strcmp(list[i].name, name) != 0)
            continue;
        if ((list[i].value != NULL) == (value != NULL))
            return take_option(options, i, value);
        (void)fprintf(stderr, PROGRAM ": -o: %s %s\n", name, value == NULL ? "needs a value" : "takes no value");
        return dfs_status_exit_code(DFS_BAD_USAGE);
    }
    if (strcmp(name, "noatime") == 0 || strcmp(name, "atime") == 0) /* libfuse 3.15 and later reject "atime" */
        options->no_atime = name[0] == 'n';
    else if (strcmp(name, "remount") == 0)
        options->remounts = true;
    else if (is_in(passed, sizeof passed / sizeof passed[0], name))
        dfs_conf_text_add(&options->kernel, ",%s%s%s", name, value != NULL ? "=" : "", value != NULL ? value : "");
    else if (!is_in(ignored, sizeof ignored / sizeof ignored[0], name) && strncmp(name, "x-", 2) != 0 && !is_sloppy &&
             !is_in(reported, sizeof reported / sizeof reported[0], name))
        return refuse_unknown(name);
    return -1;
}

/* Takes the list apart, and writes into it. The options keep pointers to the values. */
static int take_list(struct mount_options *options, char *names, bool is_sloppy)
{
    int rc = -1;

    for (char *name = strsep(&names, ","); name != NULL && rc < 0; name = strsep(&names, ",")) {
        char *value = strchr(name, '=');

        if (value != NULL)
            *value++ = '\0';
        if (name[0] != '\0')
            rc = take_listed(options, name, value, is_sloppy);
    }
    return rc;
}

/* All --------------------------------------------------------------------------------------------------------------- */

static int take_arguments(struct mount_options *options, const struct dfs_options *line)
{
    const int count = line->arguments_count;
    int rc = -1;

    if (count < 1 || count > 2) {
        (void)fprintf(stderr, PROGRAM ": %s; usage: dfs mount [DIRECTORY] MOUNTPOINT\n",
                      count < 1 ? "missing argument MOUNTPOINT" : "too many arguments");
        return dfs_status_exit_code(DFS_BAD_USAGE);
    }
    options->mountpoint = line->arguments[count - 1];
    if (count == 2 && options->folder[0] != '\0')
        return refuse("path", options->folder, "conflicts with the DIRECTORY argument");
    if (count == 2)
        rc = take_folder(options, line->arguments[0]);
    if (rc < 0) { /* mount -a knows its own lines by the first column, so that is shown as it was typed */
        struct dfs_conf_text source = {0};

        dfs_conf_text_add(&source, "%s%s", count == 2 ? line->arguments[0] : "dfs:/",
                          count == 2 ? "" : options->folder);
        options->source = dfs_conf_text_take(&source);
    }
    return rc;
}

void mount_options_drop_writeback(struct mount_options *options, const char *when)
{
    if (options->writeback)
        (void)fprintf(stderr, PROGRAM ": warning: ignoring --kernel-batching, which would lose shared writes %s\n",
                      when);
    options->writeback = false;
}

static void take_defaults(struct mount_options *options)
{
    if (options->profile == NULL) {
        char *file = dfs_profile_path(NULL);

        options->profile = dfs_path_absolute(file);
        dfs_free(file);
    }
    if (options->is_posix)
        mount_options_drop_writeback(options, "with --posix");
    else if (options->mounts_first && !options->has_mode) /* the kernel's cache is fixed before the mode is known */
        mount_options_drop_writeback(options, "if the cluster selects the posix mode; with --bg, add --no-posix");
    /* These options ask for the opposite of write-behind, but the kernel does not enforce them for names. */
    if (options->kernel.bytes != NULL &&
        (strstr(options->kernel.bytes, ",sync") != NULL || strstr(options->kernel.bytes, ",dirsync") != NULL))
        options->declines_write_behind = true;
    if (options->no_atime)
        dfs_conf_text_add(&options->kernel, ",noatime");
    if (options->uid < 0)
        options->uid = getuid();
    if (options->gid < 0)
        options->gid = getgid();
}

int mount_options_read(struct mount_options *options, int argc, char **argv)
{
    struct dfs_options line = {.program = PROGRAM, .list = list, .count = COUNT};
    bool is_sloppy = false;
    int rc = -1;
    int at;

    *options = (struct mount_options){.uid = -1, .gid = -1};
    while (rc < 0 && (at = dfs_options_next(&line, argc, argv)) >= 0) {
        if (at == HELP) {
            mount_options_help();
            return 0;
        }
        if (at == VERSION) {
            (void)printf("mount.dfs " DFS_VERSION DFS_COMMIT "\n");
            return 0;
        }
        is_sloppy = is_sloppy || at == SLOPPY; /* mount(8) gives it before -o */
        rc = at == KERNEL ? take_list(options, optarg, is_sloppy) : take_option(options, at, line.value);
    }
    if (rc < 0 && at == DFS_OPTIONS_BAD)
        return dfs_status_exit_code(DFS_BAD_USAGE);
    if (rc < 0)
        rc = take_arguments(options, &line);
    if (rc < 0)
        take_defaults(options);
    return rc;
}

void mount_options_write(const struct mount_options *options, const char *place, struct dfs_conf_text *words)
{
    dfs_conf_text_add(words, "mount.dfs%c", '\0');
    for (size_t at = 0; at < options->given.count; at += strlen(options->given.bytes + at) + 1)
        dfs_conf_text_add(words, "%s%c", options->given.bytes + at, '\0');
    if (options->writeback)
        add_word(words, KERNEL_BATCHING, "");
    add_word(words, PROFILE, options->profile);
    dfs_conf_text_add(words, "-ouid=%lld,gid=%lld%s%c", (long long)options->uid, (long long)options->gid,
                      options->kernel.bytes != NULL ? options->kernel.bytes : "", '\0');
    dfs_conf_text_add(words, "--%c%s%c%s%c", '\0', options->source, '\0', place, '\0');
}

void mount_options_close(struct mount_options *options)
{
    dfs_free(options->profile);
    dfs_free(options->source);
    dfs_conf_text_close(&options->kernel);
    dfs_conf_text_close(&options->given);
}
