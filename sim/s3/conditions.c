/* Conditional requests: their headers, and a model of RFC 9110's rules for them. */
#include "sim/s3/internal.h"

#include <string.h>
#include <time.h>

#define WRONG_ETAG "0123456789abcdef0123456789abcdef"
#define LONG_AGO_S 900000000u    /* 1998 */
#define FAR_FUTURE_S 4000000000u /* 2096 */

static const struct sim_s3_name *name_now(const struct sim_s3 *s3, const char *path)
{
    return sim_s3_at(&s3->history, sim_s3_now(&s3->history), path);
}

/* Draws ------------------------------------------------------------------------------------------------------------ */

const char *sim_s3_draw_etag(struct sim_s3_request *request, const char *path)
{
    const struct sim_s3_file *file = name_now(request->s3, path)->file;

    return sim_s3_chance(&request->dice, 65) && file != NULL ? file->etag : WRONG_ETAG;
}

/* The second before an object arrived shows whether a renamed or linked file has kept an older date. */
static uint64_t draw_date(struct sim_s3_request *request, const char *path)
{
    const uint64_t arrived_s = name_now(request->s3, path)->arrived_s;

    if (sim_s3_chance(&request->dice, 45))
        return FAR_FUTURE_S;
    return sim_s3_chance(&request->dice, 75) && arrived_s > LONG_AGO_S ? arrived_s - 1 : LONG_AGO_S;
}

struct sim_s3_conditions sim_s3_draw_conditions(struct sim_s3_request *request, const char *path, bool is_read)
{
    struct sim_s3_conditions conditions = {.match = NULL};

    for (uint64_t left = 1 + sim_s3_roll(&request->dice, 2); left > 0; left--) {
        const uint64_t header = sim_s3_roll(&request->dice, is_read ? 4 : 3);

        if (header < 2)
            *(header == 0 ? &conditions.match : &conditions.none_match) =
                sim_s3_chance(&request->dice, 20) ? "*" : sim_s3_draw_etag(request, path);
        else
            *(header == 2 ? &conditions.unmodified_since_s : &conditions.modified_since_s) = draw_date(request, path);
    }
    return conditions;
}

/* Headers ---------------------------------------------------------------------------------------------------------- */

static void add_etag(struct sim_s3_draft *draft, const char *prefix, const char *name, const char *etag)
{
    if (etag != NULL)
        sim_s3_pair(&draft->fields, sim_s3_print(draft->arena, "%s%s", prefix, name),
                    strcmp(etag, "*") == 0 ? etag : sim_s3_print(draft->arena, "\"%s\"", etag));
}

static void add_date(struct sim_s3_draft *draft, const char *prefix, const char *name, uint64_t date_s)
{
    const time_t seconds = (time_t)date_s;
    struct tm parts;
    char text[40];

    if (date_s == 0)
        return;
    (void)strftime(text, sizeof text, "%a, %d %b %Y %H:%M:%S GMT", gmtime_r(&seconds, &parts));
    sim_s3_pair(&draft->fields, sim_s3_print(draft->arena, "%s%s", prefix, name),
                sim_s3_print(draft->arena, "%s", text));
}

void sim_s3_add_conditions(struct sim_s3_draft *draft, const char *prefix, const struct sim_s3_conditions *conditions)
{
    add_etag(draft, prefix, "if-match", conditions->match);
    add_etag(draft, prefix, "if-none-match", conditions->none_match);
    add_date(draft, prefix, "if-modified-since", conditions->modified_since_s);
    add_date(draft, prefix, "if-unmodified-since", conditions->unmodified_since_s);
}

/* The model -------------------------------------------------------------------------------------------------------- */

bool sim_s3_has_conditions(const struct sim_s3_conditions *conditions)
{
    return conditions->match != NULL || conditions->none_match != NULL || conditions->modified_since_s != 0 ||
           conditions->unmodified_since_s != 0;
}

static unsigned by_etag(const char *etag, const struct sim_s3_file *file, unsigned if_equal, unsigned otherwise)
{
    if (strcmp(etag, "*") == 0)
        return if_equal;
    if (strcmp(etag, file->etag) != 0)
        return otherwise;
    /* Without the bytes, the model lacks the MD5 that a gateway may show instead. */
    return !file->has_etag && file->bytes == NULL ? if_equal | otherwise : if_equal;
}

/* An object's date is not before its arrival under its name, but a change of its attributes may have made it later. */
static unsigned by_date(const struct sim_s3 *s3, const struct sim_s3_name *name, uint64_t date_s, unsigned if_newer,
                        unsigned otherwise)
{
    if (date_s == FAR_FUTURE_S)
        return otherwise;
    /* The arrival is that of the unfinished file, and not of the object that stands in for it. */
    const bool is_newer = date_s == LONG_AGO_S ||
                          (name->arrived_s > date_s && !name->is_unfinished && !sim_s3_has_fault(s3, SIM_FAULT_CLOCK));

    return is_newer ? if_newer : if_newer | otherwise;
}

unsigned sim_s3_results_at(const struct sim_s3 *s3, const struct sim_s3_conditions *conditions,
                           const struct sim_s3_name *name)
{
    unsigned first = SIM_S3_HOLD;
    unsigned second = SIM_S3_HOLD;

    if (name->file == NULL)
        return conditions->match != NULL ? SIM_S3_FAIL : SIM_S3_HOLD;
    if (conditions->match != NULL)
        first = by_etag(conditions->match, name->file, SIM_S3_HOLD, SIM_S3_FAIL);
    else if (conditions->unmodified_since_s != 0)
        first = by_date(s3, name, conditions->unmodified_since_s, SIM_S3_FAIL, SIM_S3_HOLD);
    if (conditions->none_match != NULL)
        second = by_etag(conditions->none_match, name->file, SIM_S3_NOT_MODIFIED, SIM_S3_HOLD);
    else if (conditions->modified_since_s != 0)
        second = by_date(s3, name, conditions->modified_since_s, SIM_S3_HOLD, SIM_S3_NOT_MODIFIED);
    return (first & SIM_S3_FAIL) | ((first & SIM_S3_HOLD) != 0 ? second : 0);
}

unsigned sim_s3_results(const struct sim_s3_request *request, const struct sim_s3_conditions *conditions,
                        const char *path)
{
    unsigned results = 0;

    for (size_t state = request->from; state <= request->to; state++)
        results |= sim_s3_results_at(request->s3, conditions, sim_s3_at(&request->s3->history, state, path));
    return results;
}
