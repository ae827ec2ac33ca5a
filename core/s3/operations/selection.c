#include "core/s3/operations/selection.h"

#include "core/s3/operations/walk.h"

void s3_selection_init(struct s3_selection *selection, const struct s3_exchange *exchange, const char *marker)
{
    const char *prefix = s3_listing_prefix(exchange);
    const char *delimiter = s3_parameter_or_empty(exchange, "delimiter");

    *selection = (struct s3_selection){0};
    strcpy(selection->controls, s3_parameter(exchange, "encoding-type") != NULL ? S3_CONTROLS : S3_XML_CONTROLS);
    /* Clients expect to find these two in the entries as they have sent them. */
    s3_controls_remove_escaped(selection->controls, prefix);
    s3_controls_remove_escaped(selection->controls, delimiter);
    (void)s3_key_escape(&selection->prefix, prefix);
    (void)s3_key_escape(&selection->delimiter, delimiter);
    s3_text_set(&selection->marker, marker);
    s3_text_cut(&selection->marker, strlen(s3_key_unescape(selection->marker.at, selection->controls)));
}

void s3_selection_close(struct s3_selection *selection)
{
    s3_text_close(&selection->prefix);
    s3_text_close(&selection->delimiter);
    s3_text_close(&selection->marker);
}

size_t s3_common_prefix_bytes(const struct s3_selection *selection, const char *key)
{
    const struct s3_text *delimiter = &selection->delimiter;
    const char *found = delimiter->count > 0 ? strstr(key + selection->prefix.count, delimiter->at) : NULL;

    return found != NULL ? (size_t)(found - key) + delimiter->count : 0;
}
