#include "apps/csi/call.h"

#include "apps/common/log.h"
#include "core/base/mem.h"
#include "core/conf/text.h"

#include <pthread.h>
#include <stdio.h>
#include <string.h>

#define FEATURES_MAX 8

struct claim {
    struct dfs_list link;
    const struct csi_call *call;
    enum csi_intent intent;
    char text[];
};

static pthread_mutex_t claims_lock = PTHREAD_MUTEX_INITIALIZER;
static struct dfs_list claims = {&claims, &claims};

bool csi_claim(struct csi_call *call, const char *kind, const char *name, enum csi_intent intent)
{
    const size_t bytes = strlen(kind) + strlen(name) + sizeof " ";
    struct claim *claim = dfs_alloc(sizeof *claim + bytes);
    bool is_free = true;

    *claim = (struct claim){.call = call, .intent = intent};
    (void)snprintf(claim->text, bytes, "%s %s", kind, name);
    if (call->subject[0] == '\0')
        (void)snprintf(call->subject, sizeof call->subject, "%s", name);
    (void)pthread_mutex_lock(&claims_lock);
    dfs_list_each(at, &claims)
    {
        const struct claim *other = dfs_container_of(at, struct claim, link);

        is_free &= other->call == call || (other->intent == CSI_READS && intent == CSI_READS) ||
                   strcmp(other->text, claim->text) != 0;
    }
    if (is_free)
        dfs_list_push(&claims, &claim->link);
    else
        dfs_free(claim);
    (void)pthread_mutex_unlock(&claims_lock);
    return is_free || csi_fail(call, GRPC_ABORTED, "another operation on the %s %s is in progress", kind, name);
}

static void release_claims(const struct csi_call *call)
{
    (void)pthread_mutex_lock(&claims_lock);
    dfs_list_each(at, &claims)
    {
        struct claim *claim = dfs_container_of(at, struct claim, link);

        if (claim->call == call) {
            dfs_list_remove(at);
            dfs_free(claim);
        }
    }
    (void)pthread_mutex_unlock(&claims_lock);
}

bool csi_reply(struct csi_call *call, const ProtobufCMessage *response)
{
    struct grpc_call *grpc = call->grpc;

    grpc->response = dfs_alloc(protobuf_c_message_get_packed_size(response) + 1);
    grpc->response_bytes = protobuf_c_message_pack(response, grpc->response);
    return true;
}

bool csi_reply_features(struct csi_call *call, const int32_t *kinds, size_t count)
{
    Csi__Features response = CSI__FEATURES__INIT;
    Csi__Feature *list[FEATURES_MAX];
    Csi__Feature features[FEATURES_MAX];
    Csi__Number numbers[FEATURES_MAX];

    DFS_ASSERT(count <= FEATURES_MAX);
    for (size_t i = 0; i < count; i++) {
        csi__number__init(&numbers[i]);
        csi__feature__init(&features[i]);
        numbers[i].value = kinds[i];
        features[i].kind = &numbers[i];
        list[i] = &features[i];
    }
    response.features = list;
    response.n_features = count;
    return csi_reply(call, &response.base);
}

static const struct csi_method *find(const struct csi_method *method, const char *path)
{
    while (method->path != NULL && strcmp(method->path, path) != 0)
        method++;
    return method->path != NULL ? method : NULL;
}

void csi_call_run(const struct csi_config *config, const struct csi_method *methods, struct grpc_call *grpc)
{
    const struct csi_method *method = find(methods, grpc->method);
    struct csi_call call = {.grpc = grpc, .config = config};

    if (method == NULL && (method = find(csi_identity_methods, grpc->method)) == NULL) {
        (void)grpc_fail(grpc, GRPC_UNIMPLEMENTED, "unknown method %s", dfs_quote_text(grpc->method).text);
        return;
    }
    ProtobufCMessage *request = protobuf_c_message_unpack(method->request, NULL, grpc->request_bytes, grpc->request);
    const char *name = strrchr(method->path, '/') + 1;

    if (request != NULL ? method->handle(&call, request) : csi_fail(&call, GRPC_INTERNAL, "the request is malformed"))
        grpc->code = GRPC_OK;
    else
        DFS_ASSERT(grpc->code != GRPC_OK);
    release_claims(&call);
    protobuf_c_message_free_unpacked(request, NULL);
    /* A kubelet repeats its calls, so the node logs only the changes that they make. */
    if (grpc->code != GRPC_OK)
        dfs_log(DFS_LOG_WARNING, name, "%s%s%s", call.subject, call.subject[0] != '\0' ? ": " : "", grpc->error);
    else if (config->dfs != NULL && call.subject[0] != '\0')
        dfs_log(DFS_LOG_INFO, name, "%s", call.subject);
}

bool csi_detach(void *(*run)(void *arg), void *arg)
{
    pthread_t thread;

    if (pthread_create(&thread, NULL, run, arg) != 0)
        return false;
    (void)pthread_detach(thread);
    return true;
}
