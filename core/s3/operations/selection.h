/* selection.h - which keys a listing of objects or uploads covers, and how it shows them. */
#ifndef DFS_CORE_S3_OPERATIONS_SELECTION_H
#define DFS_CORE_S3_OPERATIONS_SELECTION_H

#include "core/s3/format/controls.h"
#include "core/s3/server/exchange.h"

/* All zeros may be closed. */
struct s3_selection {
    struct s3_text prefix; /* as it is stored, like the delimiter */
    struct s3_text delimiter;
    struct s3_text marker;             /* as keys are shown */
    char controls[sizeof S3_CONTROLS]; /* that are shown raw */
};

void s3_selection_init(struct s3_selection *selection, const struct s3_exchange *exchange, const char *marker);
void s3_selection_close(struct s3_selection *selection);

/* The length of the common prefix that stands for a stored key; 0: none. */
size_t s3_common_prefix_bytes(const struct s3_selection *selection, const char *key);

#endif
