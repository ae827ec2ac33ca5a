/* The ACLs of buckets and objects. None is stored: the caller has full control, and a canned ACL grants nothing. */
#include "core/s3/operations/lookup.h"
#include "core/s3/operations/operations.h"
#include "core/s3/operations/walk.h"
#include "core/s3/server/body.h"

#define ROOT "AccessControlPolicy"
#define GRANT "AccessControlList/Grant/"

static void respond(struct s3_exchange *exchange)
{
    if (strcmp(exchange->head.method, "PUT") == 0) {
        s3_respond(exchange, 200);
        return;
    }
    struct s3_text *xml = s3_begin_xml(exchange, ROOT);

    s3_owner_element(exchange, xml, "Owner");
    s3_text_add(xml, "<AccessControlList><Grant>"
                     "<Grantee xmlns:xsi=\"http://www.w3.org/2001/XMLSchema-instance\" xsi:type=\"CanonicalUser\">");
    s3_text_element(xml, "ID", exchange->account->name);
    s3_text_element(xml, "DisplayName", exchange->account->name);
    s3_text_add(xml, "</Grantee><Permission>FULL_CONTROL</Permission></Grant></AccessControlList>");
    s3_respond_xml(exchange, ROOT);
}

static void on_object(struct s3_exchange *exchange)
{
    if (exchange->found.exists)
        respond(exchange);
    else
        s3_fail_absent(exchange, &exchange->place);
}

static void look(struct s3_exchange *exchange, bool may_look_at_object)
{
    if (exchange->head.key[0] != '\0' && may_look_at_object)
        s3_look_object(exchange, on_object);
    else
        s3_look_bucket(exchange, &exchange->place, respond);
}

void s3_get_acl(struct s3_exchange *exchange)
{
    look(exchange, true);
}

/* Tools that copy an object send back the document that they have read. */
static struct s3_error visit(void *ctx, const char *path, const char *text)
{
    const struct s3_exchange *exchange = ctx;

    if (s3_list_has(GRANT "Grantee/URI " GRANT "Grantee/EmailAddress", ' ', path) ||
        (strcmp(path, GRANT "Grantee/ID") == 0 && strcmp(text, exchange->account->name) != 0) ||
        (strcmp(path, GRANT "Permission") == 0 && strcmp(text, "FULL_CONTROL") != 0))
        return s3_error(S3_NOT_IMPLEMENTED, "Grants are not supported; use the scopes of accounts.");
    return S3_FINE;
}

void s3_put_acl(struct s3_exchange *exchange)
{
    const bool is_canned = exchange->body.payload.length == 0 && s3_field(exchange, "x-amz-acl") != NULL;

    if (is_canned || s3_body_parse(exchange, ROOT, visit, exchange))
        look(exchange, s3_account_may(exchange->account, 'r', exchange->place.path));
}
