#include "core/s3/operations/upload.h"

#include "core/s3/operations/lookup.h"

#include <stdio.h>

#define PART_DIGITS 5

bool s3_upload_id_is_valid(const char *id, size_t count)
{
    return count == S3_UPLOAD_ID_DIGITS && strspn(id, "0123456789abcdef") >= count;
}

void s3_upload_init(struct s3_upload *upload, const struct s3_exchange *exchange, const char *id)
{
    const char *name = exchange->account->name;
    const unsigned long long bucket = exchange->bucket_entry;

    *upload = (struct s3_upload){0};
    strcpy(upload->id, id);
    (void)snprintf(upload->file, sizeof upload->file, S3_UPLOADS_ROOT "user-%s/%llu/" S3_UPLOAD_FILES "%s", name,
                   bucket, id);
    (void)snprintf(upload->parts, sizeof upload->parts, S3_UPLOADS_ROOT "user-%s/%llu/" S3_UPLOAD_PARTS "%s/", name,
                   bucket, id);
}

void s3_upload_describe_checksum(const struct s3_upload *upload, struct s3_object *object)
{
    if (upload->algorithm != S3_NO_ALGORITHM)
        s3_text_format(&object->values[S3_CHECKSUM], "%s:%s", s3_algorithm_name(upload->algorithm),
                       upload->is_composite ? "COMPOSITE" : "FULL_OBJECT");
}

static void on_file(struct s3_exchange *exchange)
{
    struct s3_upload *upload = exchange->upload;
    struct s3_found *found = &exchange->found;
    const char *checksum = s3_object_get(&found->object, S3_CHECKSUM);
    char name[sizeof "CRC64NVME:"] = "";

    found->exists = found->exists && !exchange->place.is_directory &&
                    strcmp(s3_object_get(&found->object, S3_KEY), s3_place_key(&exchange->place)) == 0;
    (void)snprintf(name, sizeof name, "%.*s", (int)sizeof name - 1, checksum);
    name[strcspn(name, ":")] = '\0';
    upload->algorithm = s3_algorithm_find(name);
    upload->is_composite = !s3_algorithm_is_crc(upload->algorithm) || strstr(checksum, ":COMPOSITE") != NULL;
    exchange->target.then(exchange);
}

static void on_bucket(struct s3_exchange *exchange)
{
    const char *id = s3_parameter(exchange, "uploadId");

    if (!s3_upload_id_is_valid(id, strlen(id))) {
        s3_fail_code(exchange, S3_NO_UPLOAD);
        return;
    }
    s3_upload_init(exchange->upload, exchange, id);
    s3_look(exchange, exchange->upload->file, false, on_file);
}

void s3_upload_find(struct s3_exchange *exchange, struct s3_upload *upload, s3_then then)
{
    exchange->upload = upload;
    exchange->target.then = then;
    s3_look_bucket(exchange, &exchange->place, on_bucket);
}

bool s3_read_part_number(struct s3_exchange *exchange, uint32_t *ret_number)
{
    const char *text = s3_parameter(exchange, "partNumber");
    uint64_t number;

    if (text == NULL || !s3_number_parse(text, &number) || number < 1 || number > S3_PARTS_MAX) {
        s3_fail(exchange, s3_error(S3_INVALID_ARGUMENT, "partNumber must be a number from 1 to 10000."));
        return false;
    }
    *ret_number = (uint32_t)number;
    return true;
}

void s3_part_name(uint32_t number, char ret_name[12])
{
    (void)snprintf(ret_name, 12, "%0*u", PART_DIGITS, number);
}

struct dfs_client_put s3_upload_part_put(const struct s3_exchange *exchange, const struct s3_upload *upload,
                                         uint32_t number, char path[S3_PATH_BYTES],
                                         struct dfs_w_property properties[S3_PROPERTY_COUNT])
{
    strcpy(path, upload->parts);
    s3_part_name(number, path + strlen(path));
    return (struct dfs_client_put){.path = path,
                                   .rereadable = true,
                                   .is_object = true,
                                   .discards = true,
                                   .sets = DFS_SETS_MODE,
                                   .attributes = {.mode = S3_UPLOAD_MODE},
                                   .required = upload->file,
                                   .properties = properties,
                                   .properties_count = s3_object_write(&exchange->target.object, properties)};
}

uint32_t s3_upload_part_number(const struct s3_upload *upload, const char *path)
{
    const char *name = path + strlen(upload->parts);
    uint64_t number;

    return strlen(name) == PART_DIGITS && s3_number_parse(name, &number) && number <= S3_PARTS_MAX ? (uint32_t)number
                                                                                                   : 0;
}
