#include "core/data/member/rehearsal.h"

#include <string.h>

static const struct dfs_obstacle bad_marker = {
    DFS_OBSTACLE_START, "dfs-data cannot restart: the file \"marker\" in its data directory is corrupt or unreadable; "
                        "if it is corrupt, restart once with --fresh-store, which keeps the blocks"};

void data_rehearsal_on_command(struct data_rehearsal *rehearsal, const struct dfs_env *env,
                               const struct dfs_event *event)
{
    rehearsal->of_daemon = *(const struct dfs_obstacle *)event->command.argument;
    env->local->answer(env->ctx, event->command.id, &(struct dfs_data_answer){.status = DFS_OK});
}

void data_rehearsal_step(struct data_rehearsal *rehearsal, struct data_control *control)
{
    const struct dfs_obstacle *obstacle =
        control->store->watch.bad_markers >= DATA_MARKER_LOOKS ? &bad_marker : &rehearsal->of_daemon;

    if ((obstacle->kind == DFS_OBSTACLE_NONE && rehearsal->sent_on == 0) || !data_control_serves(control))
        return;
    if (rehearsal->sent_on == control->connection && obstacle->kind == rehearsal->sent.kind &&
        strcmp(obstacle->words, rehearsal->sent.words) == 0)
        return;
    rehearsal->sent = *obstacle;
    rehearsal->sent_on = control->connection;
    dfs_link_send(&control->peer->link, 0, DFS_MSG_REHEARSED,
                  &(struct dfs_m_rehearsed){.obstacle = obstacle->kind, .words = dfs_text_of(obstacle->words)});
}
