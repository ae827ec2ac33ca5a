#include "sim/report/coverage_page.h"

#include "core/base/assert.h"
#include "sim/report/html_parts.h"
#include "sim/report/path_words.h"
#include "sim/report/paths.h"
#include "sim/run/coverage.h"
#include "sim/scenario/marks.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

/* Longer than the four names of any transition. */
#define KEY_BYTES 1024

void sim_coverage_page_init(struct sim_coverage_page *page)
{
    *page = (struct sim_coverage_page){.files = json_array(), .by_path = json_object(), .machines = sim_paths_json()};
}

void sim_coverage_page_close(struct sim_coverage_page *page)
{
    json_decref(page->files);
    json_decref(page->by_path);
    json_decref(page->machines);
}

/* "machine from why to" */
static void path_key(char *key, size_t room, const char *machine, const char *from, const char *why, const char *to)
{
    (void)snprintf(key, room, "%s %s %s %s", machine, from, why, to);
}

static bool add_line(struct sim_coverage_page *page, const char *line, size_t file)
{
    json_t *said = json_loads(line, 0, NULL);
    const char *machine, *from, *why, *to;
    json_int_t count;
    char key[KEY_BYTES];
    const bool is_path = said != NULL &&
                         json_unpack(said, "{s:s, s:s, s:s, s:s, s:I}", "machine", &machine, "from", &from, "why", &why,
                                     "to", &to, "count", &count) == 0 &&
                         count > 0;

    if (is_path) {
        path_key(key, sizeof key, machine, from, why, to);
        json_t *path = json_object_get(page->by_path, key);

        if (path == NULL) {
            path = json_pack("[s, s, s, s, i, [], n]", machine, from, why, to, 0);
            (void)json_object_set_new(page->by_path, key, path);
        }
        const json_int_t before = json_integer_value(json_array_get(path, 4));
        json_t *repeat = json_object_get(said, "repeat");

        (void)json_array_set_new(path, 4, json_integer(count > INT64_MAX - before ? INT64_MAX : before + count));
        if (json_is_string(repeat) && json_is_null(json_array_get(path, 6)))
            (void)json_array_set(path, 6, repeat);
        (void)json_array_append_new(json_array_get(path, 5), json_integer((json_int_t)file));
    }
    json_decref(said);
    return is_path;
}

bool sim_coverage_page_add(struct sim_coverage_page *page, const char *file, struct dfs_why *ret_why)
{
    FILE *stream = fopen(file, "re");
    char *line = NULL;
    size_t room = 0;
    unsigned number = 0;
    bool good = true;

    if (stream == NULL) {
        dfs_why_set(ret_why, "cannot read %s: %s", file, strerror(errno));
        return false;
    }
    while (good && getline(&line, &room, stream) >= 0) {
        number++;
        good = add_line(page, line, json_array_size(page->files));
    }
    if (!good)
        dfs_why_set(ret_why, "%s:%u: invalid line; expected the output of `dfs-sim sweep --coverage`", file, number);
    else if (ferror(stream) != 0 || number == 0)
        dfs_why_set(ret_why, ferror(stream) != 0 ? "cannot read %s" : "%s is empty: no run completed", file);
    good = good && ferror(stream) == 0 && number > 0;
    free(line);
    (void)fclose(stream);
    /* The name is shown in the page. */
    (void)json_array_append_new(page->files, json_string(dfs_quote_text(file).text));
    return good;
}

void sim_coverage_page_count(const struct sim_coverage_page *page, const char *noticed_by, size_t *ret_taken,
                             size_t *ret_all)
{
    *ret_taken = 0;
    *ret_all = 0;
    for (size_t i = 0; i < json_array_size(page->machines); i++) {
        const json_t *machine = json_array_get(page->machines, i);

        if (noticed_by != NULL && strcmp(json_string_value(json_object_get(machine, "noticed_by")), noticed_by) != 0)
            continue;
        const struct sim_coverage_figure figure = sim_coverage_page_figure(page, machine);

        *ret_taken += figure.taken;
        *ret_all += figure.reachable + figure.unreachable;
    }
}

struct sim_transition sim_coverage_page_transition(const struct sim_coverage_page *page, const json_t *machine,
                                                   size_t index)
{
    const json_t *path = json_array_get(json_object_get(machine, "paths"), index);
    struct sim_transition transition = {.from = json_string_value(json_array_get(path, 0)),
                                        .event = json_string_value(json_array_get(path, 1)),
                                        .to = json_string_value(json_array_get(path, 2))};
    const char *name = json_string_value(json_object_get(machine, "machine"));
    char key[KEY_BYTES];

    DFS_ASSERT(path != NULL);
    path_key(key, sizeof key, name, transition.from, transition.event, transition.to);
    const json_t *taken = json_object_get(page->by_path, key);

    transition.hits = json_integer_value(json_array_get(taken, 4));
    transition.repeat = json_string_value(json_array_get(taken, 6));
    transition.is_reachable = taken != NULL || sim_transition_is_reachable(name, transition.from, transition.event);
    return transition;
}

struct sim_transition sim_coverage_page_mark(const struct sim_coverage_page *page, unsigned mark)
{
    char key[KEY_BYTES];

    path_key(key, sizeof key, SIM_COVERAGE_MARKS, SIM_COVERAGE_NO_STATE, sim_mark_name(mark), SIM_COVERAGE_NO_STATE);
    const json_t *taken = json_object_get(page->by_path, key);

    return (struct sim_transition){.event = sim_mark_name(mark),
                                   .hits = json_integer_value(json_array_get(taken, 4)),
                                   .repeat = json_string_value(json_array_get(taken, 6)),
                                   .is_reachable = true};
}

struct sim_coverage_figure sim_coverage_page_figure(const struct sim_coverage_page *page, const json_t *machine)
{
    struct sim_coverage_figure figure = {0};

    for (size_t i = 0; i < json_array_size(page->machines); i++) {
        const json_t *each = json_array_get(page->machines, i);

        if (machine != NULL && each != machine)
            continue;
        for (size_t j = 0; j < json_array_size(json_object_get(each, "paths")); j++) {
            const struct sim_transition transition = sim_coverage_page_transition(page, each, j);

            figure.taken += transition.hits > 0;
            figure.reachable += transition.is_reachable;
            figure.unreachable += !transition.is_reachable;
        }
    }
    return figure;
}

/* Writes `text` up to `mark`, and returns what follows the mark. */
static const char *write_until(FILE *file, const char *text, const char *mark)
{
    const char *at = strstr(text, mark);

    DFS_ASSERT(at != NULL);
    (void)fwrite(text, 1, (size_t)(at - text), file);
    return at + strlen(mark);
}

void sim_coverage_page_write(const struct sim_coverage_page *page, FILE *file)
{
    json_t *taken = json_array();
    const char *key;
    json_t *path;

    json_object_foreach(page->by_path, key, path)(void) json_array_append(taken, path);
    json_t *data = json_pack("{s:s, s:O, s:O, s:o, s:o}", "version", DFS_VERSION, "files", page->files, "machines",
                             page->machines, "marks", sim_marks_json(), "taken", taken);

    const char *rest = write_until(file, sim_coverage_html, "@DIAGRAM@");

    (void)fputs(sim_state_diagram_js, file);
    rest = write_until(file, rest, "@DATA@");
    (void)sim_html_write_json(file, data); /* the caller checks the stream */
    (void)fputs(rest, file);
    json_decref(data);
}
