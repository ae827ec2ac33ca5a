/*
 * signals.h - keeps SIGTERM, SIGINT and SIGHUP pending during a replacement.
 *
 * The event loop handles a signal some time after catching it, so an exec in between would lose it. A pending signal
 * survives the exec. These functions are for the main thread.
 */
#ifndef DFS_APPS_MOUNT_REPLACE_SIGNALS_H
#define DFS_APPS_MOUNT_REPLACE_SIGNALS_H

void mount_signals_defer(void);
bool mount_signals_are_pending(bool ignores_hangup);

/* Delivers the pending signals to the event loop's handlers, in this program or in its successor. */
void mount_signals_resume(void);

#endif
