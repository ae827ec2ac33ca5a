/* The controller service: checks requests, and claims what they use. */
#include "apps/csi/snapshots.h"
#include "core/base/minmax.h"
#include "core/conf/text.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define SIZE_DEFAULT (UINT64_C(1) << 30)
#define TRASH_PERCENT_DEFAULT 100
#define TRASH_PERCENT_MAX 10000
#define KUBERNETES_PARAMETERS "csi.storage.k8s.io/"

enum { CREATE_DELETE_VOLUME = 1, CREATE_DELETE_SNAPSHOT = 5, CLONE_VOLUME = 7, EXPAND_VOLUME = 9 };

/* Fields ----------------------------------------------------------------------------------------------------------- */

struct range {
    uint64_t least;
    uint64_t most;
};

static bool read_range(struct csi_call *call, const Csi__Range *range, struct range *ret_range)
{
    const int64_t least = range != NULL ? range->required_bytes : 0;
    const int64_t most = range != NULL && range->limit_bytes != 0 ? range->limit_bytes : INT64_MAX;

    *ret_range = (struct range){(uint64_t)least, (uint64_t)most};
    return (least >= 0 && least <= most) ||
           csi_fail(call, GRPC_INVALID_ARGUMENT, "capacity_range is negative or empty");
}

/* `trash_percent` NULL: that parameter is unknown too. */
static bool read_parameters(struct csi_call *call, Csi__Pair *const *pairs, size_t count, uint64_t *trash_percent)
{
    for (size_t i = 0; i < count; i++) {
        const char *value = pairs[i]->value;

        if (strncmp(pairs[i]->key, KUBERNETES_PARAMETERS, strlen(KUBERNETES_PARAMETERS)) == 0)
            continue;
        if (trash_percent == NULL || strcmp(pairs[i]->key, "trashPercent") != 0)
            return csi_fail(call, GRPC_INVALID_ARGUMENT,
                            "unknown parameter \"%s\"; the only one is trashPercent, in a StorageClass",
                            dfs_quote_text(pairs[i]->key).text);
        *trash_percent = strtoull(value, NULL, 10);
        if (value[0] == '\0' || value[strspn(value, "0123456789")] != '\0' || *trash_percent > TRASH_PERCENT_MAX)
            return csi_fail(call, GRPC_INVALID_ARGUMENT, "trashPercent must be a number from 0 to %d",
                            TRASH_PERCENT_MAX);
    }
    return true;
}

static bool read_capabilities(struct csi_call *call, Csi__Capability *const *capabilities, size_t count)
{
    uint64_t attributes;

    for (size_t i = 0; i < count; i++) {
        if (!csi_read_capability(call, capabilities[i], &attributes))
            return false;
    }
    return csi_require(call, count > 0, "volume_capabilities");
}

static bool use_volume(struct csi_call *call, ProtobufCBinaryData id, enum csi_intent intent,
                       struct csi_volume *ret_volume)
{
    return csi_read_id(call, id, "volume_id", &ret_volume->id) &&
           csi_claim(call, "volume", ret_volume->id.text, intent) && csi_volume_require(call, ret_volume);
}

/* CreateVolume ----------------------------------------------------------------------------------------------------- */

static bool describe_source(struct csi_call *call, const Csi__Source *source, struct csi_record *record)
{
    struct csi_id id;

    if (source == NULL)
        return true;
    if ((source->snapshot == NULL) == (source->volume == NULL))
        return csi_fail(call, GRPC_INVALID_ARGUMENT, "volume_content_source needs either a snapshot or a volume");
    if (!csi_read_id(call, (source->snapshot != NULL ? source->snapshot : source->volume)->id, "volume_content_source",
                     &id))
        return false;
    (void)snprintf(record->source, sizeof record->source, "%s:%s", source->snapshot != NULL ? "snapshot" : "volume",
                   id.text);
    return true;
}

static bool use_source(struct csi_call *call, const Csi__Source *source, struct csi_path *ret_data,
                       uint64_t *ret_size_bytes)
{
    struct csi_snapshot snapshot;
    struct csi_volume volume;

    if (source->volume != NULL) {
        if (!use_volume(call, source->volume->id, CSI_READS, &volume))
            return false;
        *ret_data = csi_volume_data(call, &volume.id);
        *ret_size_bytes = volume.size_bytes;
        return true;
    }
    if (!csi_read_id(call, source->snapshot->id, "snapshot_id", &snapshot.id) ||
        !csi_claim(call, "snapshot", snapshot.id.text, CSI_READS) || !csi_snapshot_find(call, &snapshot))
        return false;
    if (!snapshot.exists)
        return csi_fail(call, GRPC_NOT_FOUND, "the snapshot %s does not exist", snapshot.id.text);
    *ret_data = snapshot.data;
    *ret_size_bytes = snapshot.record.number;
    return true;
}

static bool provision(struct csi_call *call, struct csi_volume *volume, const Csi__Source *source, struct range range)
{
    struct csi_path from = {""};
    uint64_t source_bytes = 0;

    if (source != NULL && !use_source(call, source, &from, &source_bytes))
        return false;
    volume->size_bytes = range.least != 0 ? range.least : dfs_min(range.most, dfs_max(source_bytes, SIZE_DEFAULT));
    if (volume->size_bytes < source_bytes)
        return csi_fail(call, GRPC_OUT_OF_RANGE, "the source has a size of %llu bytes; request at least that",
                        (unsigned long long)source_bytes);
    return csi_volume_create(call, volume, from.text);
}

static bool is_compatible(const struct csi_volume *volume, const struct csi_record *wanted, struct range range)
{
    return volume->record.number == wanted->number && strcmp(volume->record.source, wanted->source) == 0 &&
           (!volume->exists || (volume->size_bytes >= range.least && volume->size_bytes <= range.most));
}

static bool create_volume(struct csi_call *call, const void *message)
{
    const Csi__CreateVolume *request = message;
    struct csi_record wanted = {.number = TRASH_PERCENT_DEFAULT, .source = "empty"};
    Csi__CreatedVolume response = CSI__CREATED_VOLUME__INIT;
    Csi__Volume created = CSI__VOLUME__INIT;
    struct range range;

    if (!csi_require(call, request->name.len > 0, "name") || !read_range(call, request->capacity_range, &range) ||
        !read_capabilities(call, request->volume_capabilities, request->n_volume_capabilities) ||
        !read_parameters(call, request->parameters, request->n_parameters, &wanted.number) ||
        !read_parameters(call, request->mutable_parameters, request->n_mutable_parameters, NULL) ||
        !describe_source(call, request->volume_content_source, &wanted))
        return false;
    struct csi_volume volume = {.id = csi_id_of_name(request->name)};

    if (!csi_claim(call, "volume", volume.id.text, CSI_CHANGES) || !csi_volume_find(call, &volume))
        return false;
    if (!volume.record.exists)
        volume.record = wanted;
    if (!is_compatible(&volume, &wanted, range))
        return csi_fail(call, GRPC_ALREADY_EXISTS, "the volume exists with another size, source or parameter");
    if (!volume.exists && !provision(call, &volume, request->volume_content_source, range)) {
        /* After a final error, nobody will ask to delete it. */
        if (volume.record.exists && call->grpc->code != GRPC_UNAVAILABLE && call->grpc->code != GRPC_ABORTED)
            (void)csi_volume_abandon(call, &volume);
        return false;
    }
    created.volume_id = volume.id.text;
    created.capacity_bytes = (int64_t)volume.size_bytes;
    created.content_source = request->volume_content_source;
    response.volume = &created;
    return csi_reply(call, &response.base);
}

/* The other calls -------------------------------------------------------------------------------------------------- */

static bool delete_volume(struct csi_call *call, const void *message)
{
    const ProtobufCBinaryData id = ((const Csi__Id *)message)->id;
    struct csi_volume volume;

    if (!csi_id_parse(id.data, id.len, &volume.id))
        return csi_require(call, id.len > 0, "volume_id");
    return csi_claim(call, "volume", volume.id.text, CSI_CHANGES) && csi_volume_delete(call, &volume);
}

static bool expand_volume(struct csi_call *call, const void *message)
{
    const Csi__Expand *request = message;
    Csi__Expanded response = CSI__EXPANDED__INIT;
    struct csi_volume volume;
    struct range range;

    if (!csi_require(call, request->capacity_range != NULL, "capacity_range") ||
        !read_range(call, request->capacity_range, &range) ||
        !use_volume(call, request->volume_id, CSI_CHANGES, &volume))
        return false;
    if (volume.size_bytes < range.least) {
        volume.size_bytes = range.least;
        if (!csi_volume_resize(call, &volume))
            return false;
    }
    response.capacity_bytes = (int64_t)volume.size_bytes;
    return csi_reply(call, &response.base);
}

static bool validate(struct csi_call *call, const void *message)
{
    const Csi__Validate *request = message;
    Csi__Validated response = CSI__VALIDATED__INIT;
    Csi__Confirmed confirmed = CSI__CONFIRMED__INIT;
    struct csi_volume volume;

    if (!csi_require(call, request->n_volume_capabilities > 0, "volume_capabilities") ||
        !use_volume(call, request->volume_id, CSI_READS, &volume))
        return false;
    confirmed.volume_capabilities = request->volume_capabilities;
    confirmed.n_volume_capabilities = request->n_volume_capabilities;
    if (read_capabilities(call, request->volume_capabilities, request->n_volume_capabilities))
        response.confirmed = &confirmed;
    response.message = call->grpc->error;
    return csi_reply(call, &response.base);
}

static bool reply_snapshot(struct csi_call *call, struct csi_snapshot *snapshot)
{
    Csi__CreatedSnapshot response = CSI__CREATED_SNAPSHOT__INIT;
    Csi__Snapshot created = CSI__SNAPSHOT__INIT;
    Csi__Timestamp time = CSI__TIMESTAMP__INIT;

    time.seconds = snapshot->record.created_s;
    created.creation_time = &time;
    created.snapshot_id = snapshot->id.text;
    created.source_volume_id = snapshot->volume.text;
    created.size_bytes = (int64_t)snapshot->record.number;
    created.ready_to_use = 1;
    response.snapshot = &created;
    return csi_reply(call, &response.base);
}

static bool create_snapshot(struct csi_call *call, const void *message)
{
    const Csi__CreateSnapshot *request = message;
    struct csi_volume volume;

    if (!csi_require(call, request->name.len > 0, "name") ||
        !read_parameters(call, request->parameters, request->n_parameters, NULL) ||
        !csi_read_id(call, request->source_volume_id, "source_volume_id", &volume.id))
        return false;
    struct csi_snapshot snapshot = {.id = csi_id_of_name(request->name)};

    if (!csi_claim(call, "snapshot", snapshot.id.text, CSI_CHANGES) || !csi_snapshot_find(call, &snapshot))
        return false;
    if (snapshot.record.exists && strcmp(snapshot.volume.text, volume.id.text) != 0)
        return csi_fail(call, GRPC_ALREADY_EXISTS, "the snapshot exists for the volume %s", snapshot.volume.text);
    if (!snapshot.exists && (!use_volume(call, request->source_volume_id, CSI_READS, &volume) ||
                             !csi_snapshot_create(call, &snapshot, &volume)))
        return false;
    return reply_snapshot(call, &snapshot);
}

static bool delete_snapshot(struct csi_call *call, const void *message)
{
    const ProtobufCBinaryData id = ((const Csi__Id *)message)->id;
    struct csi_snapshot snapshot;

    if (!csi_id_parse(id.data, id.len, &snapshot.id))
        return csi_require(call, id.len > 0, "snapshot_id");
    return csi_claim(call, "snapshot", snapshot.id.text, CSI_CHANGES) && csi_snapshot_delete(call, &snapshot);
}

static bool get_capabilities(struct csi_call *call, const void *request)
{
    static const int32_t kinds[] = {CREATE_DELETE_VOLUME, CREATE_DELETE_SNAPSHOT, CLONE_VOLUME, EXPAND_VOLUME};

    (void)request;
    return csi_reply_features(call, kinds, sizeof kinds / sizeof kinds[0]);
}

const struct csi_method csi_controller_methods[] = {
    {"/csi.v1.Controller/CreateVolume", &csi__create_volume__descriptor, create_volume},
    {"/csi.v1.Controller/DeleteVolume", &csi__id__descriptor, delete_volume},
    {"/csi.v1.Controller/ControllerExpandVolume", &csi__expand__descriptor, expand_volume},
    {"/csi.v1.Controller/ValidateVolumeCapabilities", &csi__validate__descriptor, validate},
    {"/csi.v1.Controller/CreateSnapshot", &csi__create_snapshot__descriptor, create_snapshot},
    {"/csi.v1.Controller/DeleteSnapshot", &csi__id__descriptor, delete_snapshot},
    {"/csi.v1.Controller/ControllerGetCapabilities", &csi__empty__descriptor, get_capabilities},
    {NULL, NULL, NULL},
};
