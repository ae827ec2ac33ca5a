#include "sim/search/exemption_counts.h"

#include <inttypes.h>
#include <string.h>

#define COLUMNS 120

void sim_exemption_counts_add(struct sim_exemption_counts *counts, const json_t *result, const char *repeat)
{
    const json_t *names = json_object_get(result, "exemptions");
    size_t next = 0; /* both lists have the same order */

    for (unsigned i = 0; i < SIM_EXEMPTION_COUNT && next < json_array_size(names); i++) {
        if (strcmp(json_string_value(json_array_get(names, next)), sim_exemption_name((enum sim_exemption)i)) != 0)
            continue;
        next++;
        if (counts->runs[i]++ == 0)
            counts->repeat[i] = json_string(repeat);
    }
}

void sim_exemption_counts_close(struct sim_exemption_counts *counts)
{
    for (unsigned i = 0; i < SIM_EXEMPTION_COUNT; i++)
        json_decref(counts->repeat[i]);
}

void sim_exemption_counts_print(const struct sim_exemption_counts *counts, FILE *out)
{
    struct sim_exemption_counts left = *counts;
    int column = 0;

    for (;;) {
        unsigned most = 0;
        char item[COLUMNS];

        for (unsigned i = 1; i < SIM_EXEMPTION_COUNT; i++)
            most = left.runs[i] > left.runs[most] ? i : most;
        if (left.runs[most] == 0)
            break;
        const int count =
            snprintf(item, sizeof item, "%s %" PRIu64, sim_exemption_name((enum sim_exemption)most), left.runs[most]);

        if (column == 0)
            (void)fputs("runs in which a checker used an exemption (see dfs-sim exemptions):", out);
        else
            (void)fputc(',', out);
        if (column == 0 || column + count + 2 >= COLUMNS) {
            (void)fputs("\n ", out);
            column = 1;
        }
        column += fprintf(out, " %s", item) + 1;
        left.runs[most] = 0;
    }
    if (column > 0)
        (void)fputc('\n', out);
}

json_t *sim_exemption_counts_json(const struct sim_exemption_counts *counts)
{
    json_t *list = json_array();

    for (unsigned i = 0; i < SIM_EXEMPTION_COUNT; i++)
        (void)json_array_append_new(list,
                                    json_pack("{s:s, s:I, s:O?}", "name", sim_exemption_name((enum sim_exemption)i),
                                              "runs", (json_int_t)counts->runs[i], "repeat", counts->repeat[i]));
    return list;
}
