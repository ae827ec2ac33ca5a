#include "apps/common/daemon/unit.h"

#include <glob.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

static bool is_unit_of(const char *name, const char *program)
{
    const size_t bytes = strlen(program);

    return strncmp(name, program, bytes) == 0 && (strcmp(name + bytes, ".service") == 0 || name[bytes] == '@');
}

/* A service's control group has the name of its unit. */
static bool find_unit(const char *root, const char *program, char ret_unit[NAME_MAX + 1])
{
    char line[PATH_MAX];
    bool is_found = false;

    (void)snprintf(line, sizeof line, "%s/proc/self/cgroup", root);
    FILE *groups = fopen(line, "re");

    if (groups == NULL)
        return false;
    while (!is_found && fgets(line, sizeof line, groups) != NULL) {
        if (strstr(line, ":/system.slice/") == NULL)
            continue;
        line[strcspn(line, "\n")] = '\0';
        (void)snprintf(ret_unit, NAME_MAX + 1, "%s", strrchr(line, '/') + 1);
        is_found = is_unit_of(ret_unit, program);
    }
    (void)fclose(groups);
    return is_found;
}

/* The links of systemctl enable --runtime vanish at a reboot, but a generator creates its own again. */
static bool is_enabled(const char *root, const char *unit)
{
    char pattern[PATH_MAX];
    glob_t links;

    (void)snprintf(pattern, sizeof pattern,
                   "%s/{{etc,lib,usr/lib}/systemd/system*,run/systemd/generator*}/*.{wants,requires,upholds}/%s", root,
                   unit);
    const int result = glob(pattern, GLOB_BRACE | GLOB_NOESCAPE | GLOB_NOSORT, NULL, &links);

    globfree(&links);
    return result != GLOB_NOMATCH;
}

/* A mask is a link to /dev/null, or an empty file. Returns whether `name` has a file in /etc at all. */
static bool find_override(const char *root, const char *name, bool *ret_is_mask)
{
    char path[PATH_MAX];
    struct stat status;

    (void)snprintf(path, sizeof path, "%s/etc/systemd/system/%s", root, name);
    const bool exists = stat(path, &status) == 0;

    *ret_is_mask = exists && (S_ISCHR(status.st_mode) || (S_ISREG(status.st_mode) && status.st_size == 0));
    return exists;
}

/* *ret_name is the unit, or the template of an instance that has no file of its own. */
static bool is_masked(const char *root, const char *unit, char ret_name[NAME_MAX + 1])
{
    const char *at = strchr(unit, '@');
    bool is_mask;

    (void)snprintf(ret_name, NAME_MAX + 1, "%s", unit);
    if (!find_override(root, ret_name, &is_mask) && at != NULL) {
        (void)snprintf(ret_name, NAME_MAX + 1, "%.*s@.service", (int)(at - unit), unit);
        (void)find_override(root, ret_name, &is_mask);
    }
    return is_mask;
}

bool dfs_unit_is_disabled(const char *root, const char *program, struct dfs_why *ret_why)
{
    char unit[NAME_MAX + 1];
    char masked[NAME_MAX + 1];
    char booted[PATH_MAX];

    /* A container may see its host's control groups, but not the units. */
    (void)snprintf(booted, sizeof booted, "%s/run/systemd/system", root);
    if (access(booted, F_OK) != 0 || !find_unit(root, program, unit))
        return false;
    if (is_masked(root, unit, masked)) {
        dfs_why_set(ret_why, "its unit does not start at boot; run systemctl unmask %s", masked);
        return true;
    }
    const bool is_wanted_by_meta = strcmp(program, "dfs-control") == 0 && is_enabled(root, "dfs-meta.service") &&
                                   !is_masked(root, "dfs-meta.service", masked);

    if (is_wanted_by_meta || is_enabled(root, unit))
        return false;
    dfs_why_set(ret_why, "its unit does not start at boot; run systemctl enable %s", unit);
    return true;
}
