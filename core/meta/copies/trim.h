/*
 * trim.h - removes surplus copies.
 *
 * The replicas that stay and those that go are all read and compared first (compare.h). The block map alone is no
 * proof: a replica that it lists may be damaged or forged, and the surplus one may be the last that is intact. A data
 * server that takes no orders is neither trusted nor trimmed.
 */
#ifndef DFS_CORE_META_COPIES_TRIM_H
#define DFS_CORE_META_COPIES_TRIM_H

#include "core/meta/server/server.h"

struct meta_trim;

struct meta_trims {
    struct meta_trim *at; /* by slot */
    uint32_t running;
};

#endif
