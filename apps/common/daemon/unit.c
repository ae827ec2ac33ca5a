#include "apps/common/daemon/unit.h"

#include <glob.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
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

static bool is_enabled(const char *root, const char *unit)
{
    char pattern[PATH_MAX];
    glob_t links;

    (void)snprintf(pattern, sizeof pattern, "%s/{etc,run,lib,usr/lib}/systemd/*/*.{wants,requires,upholds}/%s", root,
                   unit);
    const int result = glob(pattern, GLOB_BRACE | GLOB_NOESCAPE | GLOB_NOSORT, NULL, &links);

    globfree(&links);
    return result != GLOB_NOMATCH;
}

bool dfs_unit_is_disabled(const char *root, const char *program, struct dfs_why *ret_why)
{
    char unit[NAME_MAX + 1];
    char booted[PATH_MAX];

    /* A container may see its host's control groups, but not the units. */
    (void)snprintf(booted, sizeof booted, "%s/run/systemd/system", root);
    if (access(booted, F_OK) != 0 || !find_unit(root, program, unit) || is_enabled(root, unit))
        return false;
    if (strcmp(program, "dfs-control") == 0 && is_enabled(root, "dfs-meta.service")) /* which wants it */
        return false;
    dfs_why_set(ret_why, "its unit does not start at boot; run systemctl enable %s", unit);
    return true;
}
