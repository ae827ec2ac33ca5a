/*
 * names.h - the numbered files in the directory of a metadata server, such as "journal-0000000007".
 *
 * Each _parse function returns false for a name of another kind.
 */
#ifndef DFS_CORE_META_JOURNAL_NAMES_H
#define DFS_CORE_META_JOURNAL_NAMES_H

#include "core/env/env.h"

void meta_segment_name(uint64_t number, char ret_name[DFS_FILE_NAME_BYTES_MAX]);
bool meta_segment_name_parse(const char *name, uint64_t *ret_number);

void meta_checkpoint_name(uint64_t number, char ret_name[DFS_FILE_NAME_BYTES_MAX]);
bool meta_checkpoint_name_parse(const char *name, uint64_t *ret_number);

/* A file of the mirror (mirror.h). Its number is that of its first batch. */
void meta_mirror_name(uint64_t number, char ret_name[DFS_FILE_NAME_BYTES_MAX]);
bool meta_mirror_name_parse(const char *name, uint64_t *ret_number);

#endif
