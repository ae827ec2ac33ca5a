#include "apps/cli/snapshot/commands.h"
int cli_snapshot_diff(int argc, char **argv)
{
    (void)argc, (void)argv;
    return 3;
}
int cli_snapshot_du(int argc, char **argv)
{
    (void)argc, (void)argv;
    return 3;
}
int cli_snapshot_restore(int argc, char **argv)
{
    (void)argc, (void)argv;
    return 3;
}
int cli_mirror(int argc, char **argv)
{
    (void)argc, (void)argv;
    return 3;
}
