/* wildcard.h - matches patterns in which '*' stands for any text, and '?' for one character of UTF-8. */
#ifndef DFS_CORE_S3_RULES_WILDCARD_H
#define DFS_CORE_S3_RULES_WILDCARD_H

#include <stddef.h>

/* A text that is prepared for any number of patterns. */
struct s3_matcher;

struct s3_matcher *s3_matcher_new(const char *text);
void s3_matcher_free(struct s3_matcher *matcher);

/* Whether the `count` bytes of the pattern match the whole text. It never backtracks: each byte of the pattern costs a
 * few steps for every 64 bytes of the text. */
bool s3_matcher_accepts(struct s3_matcher *matcher, const char *pattern, size_t count);

#endif
