/* fields.h - checks the fields that several requests have. `field` is the name for errors. */
#ifndef DFS_APPS_CSI_FIELDS_H
#define DFS_APPS_CSI_FIELDS_H

#include "apps/csi/call.h"

#include <limits.h>

/* Of a volume or snapshot. It is always a harmless component of a path. */
struct csi_id {
    char text[60];
};

bool csi_require(struct csi_call *call, bool is_present, const char *field);

/* The name itself if it consists of lowercase letters, digits and hyphens, and otherwise a hash. */
struct csi_id csi_id_of_name(ProtobufCBinaryData name);
/* false: no name has this ID. */
bool csi_id_parse(const void *bytes, size_t count, struct csi_id *ret_id);
/* The same, with NOT_FOUND. */
bool csi_read_id(struct csi_call *call, ProtobufCBinaryData value, const char *field, struct csi_id *ret_id);

/* Whether it is absolute, and has no NUL and no component that is empty, "." or "..". */
bool csi_path_is_plain(const void *bytes, size_t count);
/* A plain local path as the mount table would show it. Its last component is not looked up, because that may block. */
bool csi_path_resolve(const void *bytes, size_t count, char ret_path[PATH_MAX]);

/* *ret_attributes: the MOUNT_ATTR_ flags that it asks for. */
bool csi_read_capability(struct csi_call *call, const Csi__Capability *capability, uint64_t *ret_attributes);

#endif
