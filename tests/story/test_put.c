/*
 * Stories of a PUT: with three servers, with a server of the chain that dies, and with metadata that is away at the
 * commit.
 */
#include "tests/support/story.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#define FOLDER DFS_TESTS_DIR "/story"
#define PUT_AT(at) "{\"at\":\"" at "\",\"client\":\"c1\",\"put\":\"f\",\"size\":\"90KB\"}"

static void three_copies(void **state)
{
    static const struct story story = {.name = "put_three_copies",
                                       .cluster = "\"data\":3,\"clients\":1,\"replication\":3",
                                       .workload = PUT_AT("1s"),
                                       .faults = ""};

    (void)state;
    story_is(&story, FOLDER);
}

/* The server in the middle of the chain dies. The chain skips it, its receipt is missing, and the block is placed again
 * without it. */
static void a_hop_dies(void **state)
{
    static const struct story story = {
        .name = "put_hop_dies",
        .cluster = "\"data\":4,\"clients\":1,\"replication\":3",
        .workload = PUT_AT("1s"),
        .faults =
            "{\"on\":{\"event\":\"message\",\"from\":\"d3\",\"to\":\"d1\",\"message\":\"BLOCK_WRITE\",\"nth\":1},\"crash\":\"d1\"}",
        .duration = "2s"};

    (void)state;
    story_is(&story, FOLDER);
}

/* Metadata crashes between placement and commit. The client tries until it is back, and learns that the upload is
 * lost. */
static void metadata_forgets_the_upload(void **state)
{
    static const struct story story = {
        .name = "put_metadata_restarts",
        .cluster = "\"data\":3,\"clients\":1,\"replication\":3",
        .workload = PUT_AT("1s") "," PUT_AT("8s"),
        .faults =
            "{\"on\":{\"event\":\"message\",\"from\":\"c1\",\"to\":\"meta\",\"message\":\"PUT_COMMIT\",\"nth\":1},\"crash\":\"meta\"},"
            "{\"at\":\"1.5s\",\"restart\":\"meta\"}"};

    (void)state;
    story_is(&story, FOLDER);
}

/* Tier: quick. */
int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(three_copies),
        cmocka_unit_test(a_hop_dies),
        cmocka_unit_test(metadata_forgets_the_upload),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
