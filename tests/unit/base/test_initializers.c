/* What the code assumes of the compiler: an initializer clears everything that it does not name. */
#include "tests/unit/base/check.h"

#include <string.h>

/* The messages that protobuf-c generates have this form. */
struct message {
    uint8_t kind;
    union {
        uint8_t flag;
        uint64_t numbers[8];
    };
};

[[gnu::noinline]] static void initialize(struct message *message)
{
    *message = (struct message){0, {0}};
}

static void a_union_is_cleared_beyond_its_first_member(void **state)
{
    static const uint64_t zeros[8];
    struct message message;

    (void)state;
    memset(&message, 0xff, sizeof message);
    initialize(&message);
    assert_memory_equal(message.numbers, zeros, sizeof zeros);
}

/* Tier: quick. */
int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_union_is_cleared_beyond_its_first_member),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
