/* The positions in the text that the pattern can have reached are a set of bits, so all advance together. */
#include "core/s3/rules/wildcard.h"

#include "core/base/mem.h"

#include <stdint.h>
#include <string.h>

#define WORD_BITS 64
#define CONTINUATIONS_MAX 3 /* bytes of a character after its first */

/* Sets of positions. The first 256 are those of each byte. */
enum { FIRST_BYTES = 256, CONTINUATIONS, REACHED, SETS };

struct s3_matcher {
    size_t end; /* the position after the text */
    size_t words;
    uint64_t bits[];
};

static uint64_t *set_of(struct s3_matcher *matcher, size_t index)
{
    return matcher->bits + index * matcher->words;
}

static void add(uint64_t *set, size_t position)
{
    set[position / WORD_BITS] |= UINT64_C(1) << position % WORD_BITS;
}

struct s3_matcher *s3_matcher_new(const char *text)
{
    const size_t end = strlen(text);
    const size_t words = end / WORD_BITS + 1;
    struct s3_matcher *matcher = dfs_alloc_zero(sizeof *matcher + SETS * words * sizeof(uint64_t));

    matcher->end = end;
    matcher->words = words;
    for (size_t i = 0; i < end; i++) {
        const uint8_t byte = (uint8_t)text[i];

        add(set_of(matcher, byte), i);
        add(set_of(matcher, (byte & 0xc0) == 0x80 ? CONTINUATIONS : FIRST_BYTES), i);
    }
    return matcher;
}

void s3_matcher_free(struct s3_matcher *matcher)
{
    dfs_free(matcher);
}

/* Moves the positions that are in the set past their byte. The others stay or are dropped. false: none is left. */
static bool advance(struct s3_matcher *matcher, size_t index, bool keeps_others)
{
    const uint64_t *set = set_of(matcher, index);
    uint64_t *reached = set_of(matcher, REACHED);
    uint64_t carry = 0;
    uint64_t any = 0;

    for (size_t i = 0; i < matcher->words; i++) {
        const uint64_t moving = reached[i] & set[i];

        reached[i] = (keeps_others ? reached[i] & ~moving : 0) | moving << 1 | carry;
        carry = moving >> (WORD_BITS - 1);
        any |= reached[i];
    }
    return any != 0;
}

/* Adds every position after the first that is reached. */
static void spread(struct s3_matcher *matcher)
{
    uint64_t *reached = set_of(matcher, REACHED);

    for (size_t i = 0; i < matcher->words; i++)
        reached[i] = i > 0 && reached[i - 1] != 0 ? UINT64_MAX : reached[i] | (0 - reached[i]);
}

bool s3_matcher_accepts(struct s3_matcher *matcher, const char *pattern, size_t count)
{
    uint64_t *reached = set_of(matcher, REACHED);

    memset(reached, 0, matcher->words * sizeof *reached);
    add(reached, 0);
    for (const char *at = pattern; at < pattern + count; at++) {
        if (*at == '*')
            spread(matcher);
        else if (!advance(matcher, *at == '?' ? FIRST_BYTES : (uint8_t)*at, false))
            return false;
        for (int i = 0; *at == '?' && i < CONTINUATIONS_MAX; i++)
            (void)advance(matcher, CONTINUATIONS, true);
    }
    return (reached[matcher->end / WORD_BITS] >> matcher->end % WORD_BITS & 1) != 0;
}
