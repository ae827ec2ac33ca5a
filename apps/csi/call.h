/*
 * call.h - what the handlers of all calls share. Each call has a thread, and continues after its caller has left.
 *
 * Throughout the driver, a function that takes a call and returns false has set the call's error.
 */
#ifndef DFS_APPS_CSI_CALL_H
#define DFS_APPS_CSI_CALL_H

#include "apps/csi/grpc.h"

#include <csi.pb-c.h>

#define CSI_PROGRAM "dfs-csi"
#define CSI_DRIVER "csi.dfs"

struct csi_config {
    const char *socket;
    const char *root; /* in the cluster, without a '/' at either end */
    /* Of the controller. */
    const char *profile; /* NULL: the default one */
    struct dfs *dfs;
    uint64_t crash_after; /* steps, for tests; 0: never */
    /* Of a node. */
    const char *node;
    const char *mount; /* absolute, and without links */
};

struct csi_call {
    struct grpc_call *grpc;
    const struct csi_config *config;
    char subject[128]; /* for the log: its first claim */
};

/* A table of these ends with zeros. */
struct csi_method {
    const char *path;
    const ProtobufCMessageDescriptor *request;
    bool (*handle)(struct csi_call *call, const void *request);
};

extern const struct csi_method csi_identity_methods[];
extern const struct csi_method csi_controller_methods[];
extern const struct csi_method csi_node_methods[];

/* Handles a call of the identity service or of `methods`, in the calling thread. */
void csi_call_run(const struct csi_config *config, const struct csi_method *methods, struct grpc_call *grpc);

#define csi_fail(call, ...) ((void)grpc_fail((call)->grpc, __VA_ARGS__), false)
/* These return true. Without them, the response is empty. */
bool csi_reply(struct csi_call *call, const ProtobufCMessage *response);
bool csi_reply_features(struct csi_call *call, const int32_t *kinds, size_t count);

/* Holds a name until the call ends. ABORTED: another call has it, and one of the two would change it. */
enum csi_intent { CSI_READS, CSI_CHANGES };
bool csi_claim(struct csi_call *call, const char *kind, const char *name, enum csi_intent intent);

/* Runs a function in a thread that nobody joins. false: no thread could be created. */
bool csi_detach(void *(*run)(void *arg), void *arg);

#endif
