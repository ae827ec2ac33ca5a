/* Compares the cluster's replies with the model of inodes, and learns from them what only the cluster can choose. */
#include "sim/model/inodes.h"

#include "core/base/assert.h"

#include <inttypes.h>

static bool is_same_file(const struct sim_inode_version *version, const struct dfs_w_version *listed)
{
    return listed->size_bytes == version->content->size &&
           (dfs_id_is_zero(&version->file) || dfs_id_equal(&version->file, &listed->file));
}

static bool judge_current(struct sim_inodes *model, uint32_t name, const struct dfs_w_version *listed,
                          struct dfs_why *ret_why)
{
    const struct sim_inode_version version = model->names[name];

    if ((listed != NULL) != (version.inode != 0)) {
        dfs_why_set(ret_why, listed != NULL ? "the file should not exist" : "the file is missing");
        return false;
    }
    if (listed == NULL)
        return true;
    if (!is_same_file(&version, listed)) {
        dfs_why_set(ret_why, "the name has the wrong content: another version with %" PRIu64 " bytes, expected %u",
                    listed->size_bytes, version.content->size);
        return false;
    }
    for (uint32_t other = 0; other < SIM_INODES_NAMES; other++) {
        if (model->names[other].inode == version.inode)
            model->names[other].file = listed->file;
    }
    return true;
}

static bool judge_trashed(struct sim_inodes *model, uint32_t name, const struct dfs_w_version *listed,
                          struct dfs_why *ret_why)
{
    for (uint32_t i = 0; i < model->trash_count; i++) {
        const struct sim_trashed *known = &model->trash[i];

        if (known->name == name && known->number == listed->version && is_same_file(&known->version, listed))
            return true;
    }
    if (model->displaced.inode == 0 || (model->displaced_names >> name & 1) == 0 ||
        !is_same_file(&model->displaced, listed)) {
        dfs_why_set(ret_why, "the trash has version %" PRIu64 " with %" PRIu64 " bytes, which no change has put there",
                    listed->version, listed->size_bytes);
        return false;
    }
    DFS_ASSERT(model->trash_count < SIM_INODES_TRASH);
    model->displaced.file = listed->file;
    model->trash[model->trash_count++] = (struct sim_trashed){model->displaced, name, listed->version};
    model->displaced.inode = 0;
    return true;
}

bool sim_inodes_judge_versions(struct sim_inodes *model, uint32_t name, const struct dfs_w_version *versions,
                               uint32_t count, struct dfs_why *ret_why)
{
    const bool has_current = count > 0 && versions[0].removed_ms == 0;
    uint32_t expected = 0;

    if (!judge_current(model, name, has_current ? versions : NULL, ret_why))
        return false;
    for (uint32_t i = has_current; i < count; i++) {
        if (!judge_trashed(model, name, &versions[i], ret_why))
            return false;
    }
    for (uint32_t i = 0; i < model->trash_count; i++)
        expected += model->trash[i].name == name;
    dfs_why_set(ret_why, "the trash has %u versions, expected %u", count - has_current, expected);
    return count - has_current == expected;
}

static bool is_leaked(const struct sim_inodes *model, uint32_t name, const struct sim_inode_version *version)
{
    return version->inode != 0 && (model->access[name] & SIM_ACCESS_READ) != 0 &&
           !sim_bytes_set_has(&model->disclosed, version->content);
}

bool sim_inodes_judge_trash(struct sim_inodes *model, struct dfs_why *ret_why)
{
    bool has_leak = false;

    if (model->displaced.inode != 0 && model->must_be_kept) {
        dfs_why_set(ret_why, "the replaced version with %u bytes is not in the trash", model->displaced.content->size);
        return false;
    }
    model->displaced.inode = 0;
    for (uint32_t name = 0; name < SIM_INODES_NAMES; name++)
        has_leak |= is_leaked(model, name, &model->names[name]);
    for (uint32_t i = 0; i < model->trash_count; i++)
        has_leak |= is_leaked(model, model->trash[i].name, &model->trash[i].version);
    dfs_why_set(ret_why, "the guest has made content readable to itself");
    return !has_leak;
}

bool sim_inodes_judge_entry(struct sim_inodes *model, uint32_t inode, uint64_t entry, struct dfs_why *ret_why)
{
    for (uint32_t other = 1; other <= model->inodes; other++) {
        if (other != inode && model->entries[other] == entry) {
            dfs_why_set(ret_why, "the inode number %" PRIu64 " is that of another file", entry);
            return false;
        }
    }
    if (model->entries[inode] == 0)
        model->entries[inode] = entry;
    dfs_why_set(ret_why, "the inode number has changed from %" PRIu64 " to %" PRIu64, model->entries[inode], entry);
    return model->entries[inode] == entry;
}

bool sim_inodes_judge_item(struct sim_inodes *model, struct sim_inode_version *version, const struct dfs_w_item *item,
                           struct dfs_why *ret_why)
{
    const struct dfs_w_attributes known = version->attributes;
    const struct dfs_w_attributes *found = &item->attributes;

    if (!sim_inodes_judge_entry(model, version->inode, item->entry, ret_why))
        return false;
    if (item->size_bytes != version->content->size) {
        dfs_why_set(ret_why, "the size is %" PRIu64 ", expected %u", item->size_bytes, version->content->size);
        return false;
    }
    if (known.mode != 0 && (found->mode != known.mode || found->uid != known.uid || found->gid != known.gid)) {
        dfs_why_set(ret_why, "mode and owner are %04o %u:%u, expected %04o %u:%u", found->mode, found->uid, found->gid,
                    known.mode, known.uid, known.gid);
        return false;
    }
    if (known.modified_ns != 0 && found->modified_ns != known.modified_ns) {
        dfs_why_set(ret_why, "the modification time is %" PRIu64 ", expected %" PRIu64, found->modified_ns,
                    known.modified_ns);
        return false;
    }
    version->attributes = *found;
    return true;
}

bool sim_inodes_judge_read(const struct sim_inodes *model, uint32_t descriptor, const struct sim_bytes *content,
                           struct dfs_why *ret_why)
{
    const struct sim_descriptor *open = &model->descriptors[descriptor];

    if (content == NULL)
        dfs_why_set(ret_why, "the descriptor returned bytes that are no version of any file");
    else if (!sim_bytes_set_has(&open->visible, content))
        dfs_why_set(ret_why, "the descriptor returned a version (%u bytes) that it must not see", content->size);
    else if (open->is_guest && !sim_bytes_set_has(&model->disclosed, content))
        dfs_why_set(ret_why, "the guest's descriptor returned a version that was written outside its scope");
    else
        return true;
    return false;
}

bool sim_inodes_judge_block(const struct sim_bytes *content, struct dfs_w_span span, struct sim_protection found,
                            struct dfs_why *ret_why)
{
    for (uint64_t at = span.from; at < span.to && at < content->size; at++) {
        const struct sim_protection written = content->protections[at];

        if (found.replicas < written.replicas) {
            dfs_why_set(ret_why, "byte %" PRIu64 " was written with %u replicas, and now has %u", at, written.replicas,
                        found.replicas);
            return false;
        }
        if (written.is_sealed && !found.is_sealed) {
            dfs_why_set(ret_why, "byte %" PRIu64 " was written encrypted, and is now stored in the clear", at);
            return false;
        }
    }
    return true;
}
