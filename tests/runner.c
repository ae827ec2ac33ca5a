/* main() of a directory of tests: `tests heap` runs test_heap.c. The build writes suites.def and renames main(). */
#include <stdio.h>
#include <string.h>

#define SUITE(noun) int suite_##noun(void);
#include <suites.def>
#undef SUITE

static const struct {
    const char *noun;
    int (*run)(void);
} suites[] = {
#define SUITE(noun) {#noun, suite_##noun},
#include <suites.def> /* NOLINT(readability-duplicate-include) */
#undef SUITE
};

int main(int argc, char **argv)
{
    const size_t count = sizeof suites / sizeof suites[0];

    for (size_t i = 0; i < count && argc == 2; i++)
        if (strcmp(argv[1], suites[i].noun) == 0)
            return suites[i].run();
    (void)fprintf(stderr, "usage: %s NAME\nNAME is one of:", argv[0]);
    for (size_t i = 0; i < count; i++)
        (void)fprintf(stderr, " %s", suites[i].noun);
    (void)fprintf(stderr, "\n");
    return 2;
}
