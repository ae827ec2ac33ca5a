/* Multipart uploads: their parts, and then Complete, Abort and further parts, which race each other. */
#include "sim/s3/internal.h"

#include "core/base/minmax.h"

#define RACE_NS (8 * DFS_MILLISECONDS)
#define RETRY_NS (300 * DFS_MILLISECONDS)

/* Parts are told apart by their MD5. */
#define PART_BYTES_MIN 16

static void on_part(struct sim_s3_request *part);

static struct sim_s3_request *part_new(struct sim_s3_request *creation, uint32_t index)
{
    struct sim_s3 *s3 = creation->s3;
    const bool copies = sim_s3_chance(&creation->dice, 20);
    struct sim_s3_request *part = sim_s3_request_after(creation, copies ? SIM_S3_COPY_PART : SIM_S3_PUT_PART);
    const bool may_be_small = index + 1 == creation->upload->parts_count || sim_s3_chance(&part->dice, 3);
    const uint64_t least = may_be_small ? PART_BYTES_MIN : (uint64_t)s3->words->part_min_bytes;

    part->part = index;
    part->next = on_part;
    creation->upload->pending++;
    if (!copies) {
        sim_s3_request_fill(part, dfs_max(least, sim_s3_draw_size(s3, &part->dice) / 2));
        return part;
    }
    part->source = sim_s3_path(s3, SIM_S3_SHARED, sim_s3_draw_object(s3, &part->dice, SIM_S3_SHARED));
    if (sim_s3_chance(&part->dice, 25))
        part->source_conditions = sim_s3_draw_conditions(part, part->source, true);
    part->has_range = sim_s3_chance(&part->dice, 60);
    part->first = sim_s3_roll(&part->dice, least);
    part->last = part->first + least + sim_s3_roll(&part->dice, least);
    return part;
}

static void repeat_complete(struct sim_s3_request *complete)
{
    if (complete->outcome == SIM_S3_UNCERTAIN || complete->status == 503 || sim_s3_chance(&complete->dice, 20))
        sim_s3_send_later(sim_s3_request_after(complete, SIM_S3_COMPLETE), RETRY_NS);
}

/* Some uploads are abandoned, so that they expire. */
static void end_upload(struct sim_s3_request *creation)
{
    struct sim_s3_upload *upload = creation->upload;
    struct sim_s3_dice *dice = &creation->dice;
    bool has_part = false;

    upload->is_ending = true;
    if (sim_s3_chance(dice, 25))
        upload->conditions = sim_s3_draw_conditions(creation, creation->path, false);
    for (uint32_t i = 0; i < upload->parts_count; i++)
        has_part |= upload->parts[i].etag != NULL;
    if (sim_s3_chance(dice, 50))
        sim_s3_send_later(part_new(creation, (uint32_t)sim_s3_roll(dice, upload->parts_count)), RACE_NS);
    if (sim_s3_chance(dice, 30))
        sim_s3_send_later(sim_s3_request_after(creation, SIM_S3_ABORT), 2 * RACE_NS);
    for (uint64_t count = (sim_s3_roll(dice, 10) + 6) / 7; has_part && count > 0; count--) {
        struct sim_s3_request *complete = sim_s3_request_after(creation, SIM_S3_COMPLETE);

        complete->next = repeat_complete;
        sim_s3_send_later(complete, 2 * RACE_NS);
    }
}

static void on_part(struct sim_s3_request *part)
{
    struct sim_s3_upload *upload = part->upload;

    upload->pending--;
    if (upload->is_ending)
        return;
    if (part->outcome == SIM_S3_ACCEPTED && part->stored != NULL)
        upload->parts[part->part] = (struct sim_s3_part){part->stored->etag, part->stored};
    if (sim_s3_chance(&part->dice, part->outcome == SIM_S3_ACCEPTED ? 10 : 60))
        sim_s3_send_later(part_new(upload->creation, part->part), RETRY_NS);
    else if (upload->pending == 0)
        end_upload(upload->creation);
}

static void on_creation(struct sim_s3_request *creation)
{
    for (uint32_t i = 0; creation->upload->id != NULL && i < creation->upload->parts_count; i++)
        sim_s3_send_later(part_new(creation, i), RACE_NS);
}

void sim_s3_upload_begin(struct sim_s3_request *creation)
{
    struct sim_s3_upload *upload = dfs_arena_take(&creation->s3->arena, 1, sizeof *upload);

    upload->creation = creation;
    upload->parts_count = 1 + (uint32_t)sim_s3_roll(&creation->dice, SIM_S3_PARTS_MAX);
    creation->upload = upload;
    creation->next = on_creation;
    sim_s3_send(creation);
}
