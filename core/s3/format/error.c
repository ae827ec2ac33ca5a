#include "core/s3/format/error.h"

static const struct {
    const char *name;
    uint16_t status;
    const char *message;
} codes[] = {
#define X(name, code, status, message) {code, status, message},
    S3_ERROR_MAP(X)
#undef X
};

const char *s3_code_name(enum s3_code code)
{
    return codes[code].name;
}

uint16_t s3_code_status(enum s3_code code)
{
    return codes[code].status;
}

const char *s3_error_message(struct s3_error error)
{
    return error.message != NULL ? error.message : codes[error.code].message;
}
