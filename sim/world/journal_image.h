/*
 * journal_image.h - a checkpoint of metadata, written record by record without a metadata server: with the encoders that
 * the server uses.
 */
#ifndef DFS_SIM_WORLD_JOURNAL_IMAGE_H
#define DFS_SIM_WORLD_JOURNAL_IMAGE_H

#include "core/meta/journal/journal.h"
#include "net_sim/disk_sim.h"

struct sim_image;

/* Begins the checkpoint of an epoch with this mark, whose newest version is `sequence`. */
struct sim_image *sim_image_new(const struct dfs_id *cluster, uint64_t mark, uint64_t sequence,
                                struct meta_r_format format);

void sim_image_put(struct sim_image *image, enum meta_record_number number, const void *record);

/* Writes the file to the disk, and frees the image. */
void sim_image_end(struct sim_image *image, struct sim_disk *disk);

#endif
