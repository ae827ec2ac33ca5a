/* The identity service. It does not depend on the cluster, so that an outage shows in the events of claims and pods. */
#include "apps/csi/call.h"

enum { CONTROLLER_SERVICE = 1, ONLINE_EXPANSION = 1 };

static bool get_info(struct csi_call *call, const void *request)
{
    Csi__PluginInfo info = CSI__PLUGIN_INFO__INIT;

    (void)request;
    info.name = (char[]){CSI_DRIVER};
    info.vendor_version = (char[]){DFS_VERSION};
    return csi_reply(call, &info.base);
}

static bool get_capabilities(struct csi_call *call, const void *request)
{
    Csi__Number numbers[] = {CSI__NUMBER__INIT, CSI__NUMBER__INIT};
    Csi__Feature features[] = {CSI__FEATURE__INIT, CSI__FEATURE__INIT};
    Csi__Features response = CSI__FEATURES__INIT;

    (void)request;
    numbers[0].value = CONTROLLER_SERVICE;
    numbers[1].value = ONLINE_EXPANSION;
    features[0].kind = &numbers[0];
    features[1].expansion = &numbers[1];
    response.features = (Csi__Feature *[]){&features[0], &features[1]};
    response.n_features = 2;
    return csi_reply(call, &response.base);
}

static bool probe(struct csi_call *call, const void *request)
{
    Csi__Readiness response = CSI__READINESS__INIT;
    Csi__Number ready = CSI__NUMBER__INIT;

    (void)request;
    ready.value = 1;
    response.ready = &ready;
    return csi_reply(call, &response.base);
}

const struct csi_method csi_identity_methods[] = {
    {"/csi.v1.Identity/GetPluginInfo", &csi__empty__descriptor, get_info},
    {"/csi.v1.Identity/GetPluginCapabilities", &csi__empty__descriptor, get_capabilities},
    {"/csi.v1.Identity/Probe", &csi__empty__descriptor, probe},
    {NULL, NULL, NULL},
};
