/* Steps of the lifecycle that change one inode several times in a row, which independent draws rarely do. */
#include "sim/operator/lifecycle_internal.h"

static void remove_name(struct sim_lifecycle *life, uint32_t name)
{
    life_make_room(life);
    life_command(life, (struct sim_inodes_change){.verb = SIM_INODES_REMOVE, .name = name});
}

static void upload(struct sim_lifecycle *life, uint32_t name)
{
    life_make_room(life);
    life_put_at(life, name, false);
}

/* As the owner's ln -f. Returns the new name, which a quota may have refused. */
static uint32_t link_elsewhere(struct sim_lifecycle *life, uint32_t name)
{
    const uint32_t other = (name + 1 + life_draw(life, SIM_INODES_NAMES - 1)) % SIM_INODES_NAMES;

    if (life->model.names[other].inode != 0)
        remove_name(life, other);
    life_command(life, (struct sim_inodes_change){.verb = SIM_INODES_LINK, .name = name, .to_name = other});
    return other;
}

/* Restores a version from before the file had its newest link. */
void life_revert_linked(struct sim_lifecycle *life)
{
    const uint32_t name = life_draw_name(life, SIM_ACCESS_WRITE, true);

    if (life_draw(life, 2) == 0 && life->model.names[name].inode != 0)
        remove_name(life, name);
    upload(life, name);
    upload(life, name);
    (void)link_elsewhere(life, name);
    life_make_room(life);
    for (uint32_t i = life->model.trash_count; i-- > 0;) {
        if (life->model.trash[i].name == name) {
            life_change_trashed(life, SIM_INODES_RESTORE, i);
            return;
        }
    }
}

/* Before a program first reads its open file, that gets a link, is mostly replaced through it, and loses a name. */
void life_replace_open(struct sim_lifecycle *life)
{
    struct life_program *program = &life->programs[life_draw(life, SIM_INODES_DESCRIPTORS)];

    if (!life_reopen(life, program))
        return;
    const uint32_t other = link_elsewhere(life, program->name);

    if (life_draw(life, 4) != 0)
        upload(life, other);
    remove_name(life, life_draw(life, 2) == 0 ? program->name : other);
    life_read_open(life, program);
}
