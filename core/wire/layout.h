/*
 * layout.h - makes descriptors for the codec from the lists of fields in core/wire/schema.h and
 * core/meta/journal/record.h.
 *
 *     DFS_LAYOUT_FIELDS(node, struct dfs_w_node, DFS_FIELDS_NODE)
 *     const struct dfs_layout dfs_layout_node = DFS_LAYOUT_OF("NODE", node, struct dfs_w_node, false);
 *
 * The layout of a part must come before the layouts of the parts and messages that contain it.
 */
#ifndef DFS_CORE_WIRE_LAYOUT_H
#define DFS_CORE_WIRE_LAYOUT_H

#include "core/wire/message.h"

#define DFS_L_NUM(S, name_, type_, width_, min_, max_) \
    {.name = #name_, \
     .kind = DFS_FIELD_NUM, \
     .width = (width_), \
     .offset = offsetof(S, name_), \
     .min = (min_), \
     .max = (max_)},
#define DFS_L_BYTES(S, name_, kind_, count_) \
    {.name = #name_, .kind = (kind_), .width = (count_), .offset = offsetof(S, name_)},
#define DFS_L_ID(S, name_) DFS_L_BYTES(S, name_, DFS_FIELD_ID, DFS_ID_BYTES)
#define DFS_L_ADDR(S, name_) DFS_L_BYTES(S, name_, DFS_FIELD_ADDR, 18)
#define DFS_L_FIXED(S, name_, count_) DFS_L_BYTES(S, name_, DFS_FIELD_FIXED, count_)
#define DFS_L_KEY(S, name_, count_) DFS_L_BYTES(S, name_, DFS_FIELD_KEY, count_)
#define DFS_L_TEXT(S, name_, max_) \
    {.name = #name_, .kind = DFS_FIELD_TEXT, .offset = offsetof(S, name_), .max = (max_)},
#define DFS_L_SECRET(S, name_, max_) \
    {.name = #name_, .kind = DFS_FIELD_SECRET, .offset = offsetof(S, name_), .max = (max_)},
#define DFS_L_PART(S, name_, part_) \
    {.name = #name_, .kind = DFS_FIELD_PART, .offset = offsetof(S, name_), .part = &dfs_layout_##part_},
#define DFS_L_LIST(S, name_, part_, max_) \
    {.name = #name_, \
     .kind = DFS_FIELD_LIST, \
     .offset = offsetof(S, name_), \
     .count_offset = offsetof(S, name_##_count), \
     .max = (max_), \
     .part = &dfs_layout_##part_},
#define DFS_L_ALL \
    DFS_L_NUM, DFS_L_ID, DFS_L_ADDR, DFS_L_FIXED, DFS_L_KEY, DFS_L_TEXT, DFS_L_SECRET, DFS_L_PART, DFS_L_LIST

/* The size on the wire as one sum, without the characters of texts and the items of lists. */
#define DFS_B_NUM(S, name_, type_, width_, min_, max_) +(width_)
#define DFS_B_ID(S, name_) +DFS_ID_BYTES
#define DFS_B_ADDR(S, name_) +18
#define DFS_B_BYTES(S, name_, count_) +(count_)
#define DFS_B_TEXT(S, name_, max_) +2
#define DFS_B_PART(S, name_, part_) +fixed_of_##part_
#define DFS_B_LIST(S, name_, part_, max_) +2
#define DFS_B_ALL \
    DFS_B_NUM, DFS_B_ID, DFS_B_ADDR, DFS_B_BYTES, DFS_B_BYTES, DFS_B_TEXT, DFS_B_TEXT, DFS_B_PART, DFS_B_LIST

#define DFS_LAYOUT_FIELDS(name_, type_, list_) \
    enum { fixed_of_##name_ = 0 DFS_EXPAND(list_, type_, DFS_B_ALL) }; \
    static const struct dfs_field fields_##name_[] = {DFS_EXPAND(list_, type_, DFS_L_ALL)};

#define DFS_LAYOUT_WITH(text_, name_, type_, open_, encoding_) \
    {.name = (text_), \
     .fields = fields_##name_, \
     .count = sizeof fields_##name_ / sizeof fields_##name_[0], \
     .bytes = sizeof(type_), \
     .fixed = fixed_of_##name_, \
     .open = (open_), \
     .encoding = (encoding_)}
#define DFS_LAYOUT_OF(text_, name_, type_, open_) DFS_LAYOUT_WITH(text_, name_, type_, open_, DFS_ENCODING_ONLY)

#endif
