#include "sim/scenario/reference.h"

#include "sim/scenario/scenario_internal.h"

#include "core/base/status.h"
#include "core/conf/words.h"
#include "core/wire/message.h"

#include <stdio.h>
#include <string.h>
#include <strings.h>

/* A page is meant for a terminal: so wide at most, and not much longer than a screen. */
#define WIDTH 110
#define NAME_WIDTH 16

/* Tables with more rows than this are shown shorter. */
#define ROWS_IN_FULL 32

/* More keys and words than the language has. */
#define WORDS_MAX 1024

/* ---- Text --------------------------------------------------------------------------------------------- */

/* Adds words in as many lines as they need, from column `indent` on. The cursor stands at `column`: a blank comes first
 * unless it is at `indent`. */
static void add_wrapped(struct dfs_conf_text *text, const char *words, size_t indent, size_t column)
{
    while (*words != '\0') {
        const size_t count = strcspn(words, " ");

        if (column > indent && column + 1 + count > WIDTH) {
            dfs_conf_text_add(text, "\n%*s", (int)indent, "");
            column = indent;
        } else if (column > indent) {
            dfs_conf_text_add(text, " ");
            column++;
        }
        dfs_conf_text_add(text, "%.*s", (int)count, words);
        column += count;
        words += count + strspn(words + count, " ");
    }
    dfs_conf_text_add(text, "\n");
}

/* "  name            What it is." */
static void add_entry(struct dfs_conf_text *text, const char *name, const char *words)
{
    const size_t wide = strlen(name) < NAME_WIDTH ? NAME_WIDTH : strlen(name) + 1;

    dfs_conf_text_add(text, "  %-*s", (int)wide, name);
    add_wrapped(text, words != NULL ? words : "", NAME_WIDTH + 2, NAME_WIDTH + 2);
}

/* ---- Rows ----------------------------------------------------------------------------------------------- */

static const struct dfs_keytable *table_of(const struct dfs_conf_key *row)
{
    return row->type == DFS_KEY_LIST ? row->items->table : row->table;
}

/* Adds `whole number, 1 to 9; default 3`. */
static void add_values(struct dfs_conf_text *text, const struct dfs_conf_key *row)
{
    const struct dfs_keytable alone = {.rows = row, .count = 1};
    const struct dfs_keytable *const tables[] = {&alone};
    struct dfs_conf_text help = {0};

    if (row->type == DFS_KEY_CUSTOM && row->words != NULL) {
        dfs_conf_text_add(text, "%s", row->words);
        return;
    }
    if (row->type == DFS_KEY_CUSTOM || row->type == DFS_KEY_IGNORED || row->type == DFS_KEY_OBJECT ||
        row->type == DFS_KEY_LIST)
        return;
    dfs_keytable_help(tables, 1, 0, &help);
    const char *values = help.bytes + strlen(row->name) + 2;

    dfs_conf_text_add(text, "%.*s", (int)strcspn(values, "\n"), values);
    dfs_conf_text_close(&help);
}

/* Adds `Copies of every block. (whole number, 1 to 9; default 3)`. */
static void add_words(struct dfs_conf_text *text, const struct dfs_conf_key *row)
{
    struct dfs_conf_text values = {0};

    const struct dfs_keytable *table = table_of(row);
    const char *help = row->help != NULL ? row->help : table != NULL ? table->help : NULL;

    add_values(&values, row);
    if (help != NULL)
        dfs_conf_text_add(text, "%s", help);
    if (values.count > 0)
        dfs_conf_text_add(text, "%s(%s)", help != NULL ? " " : "", values.bytes);
    dfs_conf_text_close(&values);
}

/* Rows that stand together and have the same help are one entry: the operations of clients. */
static size_t add_row(struct dfs_conf_text *text, const struct dfs_keytable *table, size_t first)
{
    const char *help = table->rows[first].help;
    struct dfs_conf_text names = {0};
    struct dfs_conf_text words = {0};
    size_t next = first + 1;

    dfs_conf_text_add(&names, "%s", table->rows[first].name);
    while (help != NULL && next < table->count && table->rows[next].help == help)
        dfs_conf_text_add(&names, ", %s", table->rows[next++].name);
    add_words(&words, &table->rows[first]);
    if (next > first + 1) {
        dfs_conf_text_add(text, "  ");
        add_wrapped(text, names.bytes, 2, 2);
        dfs_conf_text_add(text, "%*s", NAME_WIDTH + 2, "");
        add_wrapped(text, words.bytes, NAME_WIDTH + 2, NAME_WIDTH + 2);
    } else {
        add_entry(text, names.bytes, words.bytes);
    }
    dfs_conf_text_close(&names);
    dfs_conf_text_close(&words);
    return next;
}

/* Adds the names of rows in columns, with their defaults. */
static void add_names(struct dfs_conf_text *text, const struct dfs_keytable *table, bool without_group)
{
    struct dfs_conf_text names = {0};

    for (size_t i = 0; i < table->count; i++) {
        const struct dfs_conf_key *row = &table->rows[i];

        if (without_group && row->group != 0)
            continue;
        dfs_conf_text_add(&names, "%s%s", names.count > 0 ? ", " : "", row->name);
        if (row->default_text != NULL && !without_group)
            dfs_conf_text_add(&names, "=%s", row->default_text);
    }
    dfs_conf_text_add(text, "  ");
    add_wrapped(text, names.bytes, 2, 2);
    dfs_conf_text_close(&names);
}

/* A long table is shown by what it can be, with the names of the other keys. */
static void add_table(struct dfs_conf_text *text, const struct dfs_keytable *table)
{
    bool has_group = false;

    for (size_t i = 0; i < table->count; i++)
        has_group = has_group || table->rows[i].group != 0;
    for (size_t i = 0; i < table->count && (table->count <= ROWS_IN_FULL || has_group);) {
        if (table->count <= ROWS_IN_FULL || table->rows[i].group != 0)
            i = add_row(text, table, i);
        else
            i++;
    }
    if (table->count <= ROWS_IN_FULL)
        return;
    if (has_group)
        dfs_conf_text_add(text, "\nOther keys:\n");
    add_names(text, table, has_group);
    dfs_conf_text_add(text, "\nUse `dfs-sim schema --text NAME` for details on any name above.\n");
}

/* ---- Examples ------------------------------------------------------------------------------------------- */

/* `key` NULL: the first examples of the part. */
static void add_examples(struct dfs_conf_text *text, const char *part, const char *key, size_t most)
{
    char quoted[DFS_WORD_BYTES_MAX + 4];

    (void)snprintf(quoted, sizeof quoted, "\"%s\":", key != NULL ? key : "");
    for (const struct sim_example *example = sim_examples; example->part != NULL && most > 0; example++) {
        if (strcmp(example->part, part) != 0 || (key != NULL && strstr(example->text, quoted) == NULL))
            continue;
        const bool is_list =
            strcmp(part, "workload") == 0 || strcmp(part, "faults") == 0 || strcmp(part, "expect") == 0;

        dfs_conf_text_add(text, is_list ? "    \"%s\": [%s]\n" : "    \"%s\": %s\n", part, example->text);
        most--;
    }
}

/* ---- Looking up ----------------------------------------------------------------------------------------- */

struct search {
    struct dfs_conf_text *text;
    const char *word;
    const char *names[WORDS_MAX]; /* all that could have been meant */
    size_t count;
    size_t found;
};

static bool is_meant(struct search *search, const char *name)
{
    if (search->count < WORDS_MAX)
        search->names[search->count++] = name;
    return strcmp(name, search->word) == 0;
}

static void add_found(struct search *search, const struct dfs_conf_key *row, const char *path, const char *part)
{
    const struct dfs_keytable *table = table_of(row);
    const bool is_topic = strcmp(path, part) == 0;
    struct dfs_conf_text words = {0};

    add_words(&words, row);
    if (search->found++ > 0)
        dfs_conf_text_add(search->text, "\n");
    dfs_conf_text_add(search->text, "%s: ", path);
    add_wrapped(search->text, words.count > 0 ? words.bytes : "", 2, strlen(path) + 2);
    if (table != NULL)
        add_table(search->text, table);
    add_examples(search->text, part, is_topic ? NULL : row->name, is_topic ? 3 : 1);
    dfs_conf_text_close(&words);
}

/* `path` is that of the table; `part` the key of the scenario that it belongs to, NULL for the scenario itself. */
static void search_table(struct search *search, const struct dfs_keytable *table, const char *path, const char *part)
{
    for (size_t i = 0; i < table->count; i++) {
        const struct dfs_conf_key *row = &table->rows[i];
        struct dfs_conf_text inner = {0};

        dfs_conf_text_add(&inner, "%s%s%s", path, path[0] != '\0' ? "." : "", row->name);
        if (is_meant(search, row->name))
            add_found(search, row, inner.bytes, part != NULL ? part : row->name);
        if (table_of(row) != NULL)
            search_table(search, table_of(row), inner.bytes, part != NULL ? part : row->name);
        dfs_conf_text_close(&inner);
    }
}

/* Whether the sentence has the word, or one that begins with it. */
static bool speaks_of(const char *sentence, const char *word)
{
    const size_t count = strlen(word);

    for (const char *at = sentence; at != NULL && *at != '\0'; at = strpbrk(at, " `\"(-_.")) {
        at += strspn(at, " `\"(-_.");
        if (strncasecmp(at, word, count) == 0)
            return true;
    }
    return false;
}

/* Adds the keys whose help has the word, each with its path: for people who do not know what a thing is called here. */
static size_t add_speaking(struct dfs_conf_text *text, const struct dfs_keytable *table, const char *path,
                           const char *word)
{
    size_t found = 0;

    for (size_t i = 0; i < table->count; i++) {
        const struct dfs_conf_key *row = &table->rows[i];
        struct dfs_conf_text inner = {0};

        dfs_conf_text_add(&inner, "%s%s%s", path, path[0] != '\0' ? "." : "", row->name);
        if (row->help != NULL && speaks_of(row->help, word)) {
            add_entry(text, inner.bytes, row->help);
            found++;
        }
        if (table_of(row) != NULL)
            found += add_speaking(text, table_of(row), inner.bytes, word);
        dfs_conf_text_close(&inner);
    }
    return found;
}

static void add_sentence(struct search *search, const char *kind, const char *name, const char *words)
{
    if (!is_meant(search, name))
        return;
    if (search->found++ > 0)
        dfs_conf_text_add(search->text, "\n");
    dfs_conf_text_add(search->text, "%s, %s: %s\n", name, kind, words);
}

/* ---- Pages that are no table ---------------------------------------------------------------------------- */

static void add_events(struct dfs_conf_text *text)
{
    dfs_conf_text_add(text, "Events, for use in a fault's \"on\" and in \"expect\":\n");
    for (unsigned i = 0; i < SIM_EVENT_COUNT; i++)
        add_entry(text, sim_event_name((enum sim_event)i), sim_event_words((enum sim_event)i));
    add_examples(text, "faults", "event", 1);
    add_examples(text, "expect", "event", 1);
}

static void add_statuses(struct dfs_conf_text *text)
{
    dfs_conf_text_add(text, "Statuses, the possible results of an operation:\n");
    for (unsigned i = 0; i < DFS_STATUS_COUNT; i++)
        add_entry(text, dfs_status_name((enum dfs_status)i), dfs_status_words((enum dfs_status)i));
    add_examples(text, "expect", "is", 1);
}

static void add_messages(struct dfs_conf_text *text)
{
    dfs_conf_text_add(text, "Messages, for use in faults that target a message type:\n");
    for (uint32_t i = 0; i <= DFS_MSG_NUMBER_MAX; i++) {
        if (dfs_message_words(i) != NULL)
            add_entry(text, dfs_message_name(i), dfs_message_words(i));
    }
    add_examples(text, "faults", "message", 1);
}

static void add_value_page(struct dfs_conf_text *text)
{
    static const char *const entries[][2] = {
        {"duration", "\"250ms\", \"2s\", \"10m\", \"1h\", \"14d\""},
        {"size", "\"100KB\" is 100,000 bytes, \"64KiB\" is 65,536"},
        {"rate", "\"1Gbps\" is 1,000,000,000 bits per second, \"200MB/s\" is 200,000,000 bytes per second"},
        {"share", "a fraction or probability from 0 to 1"},
        {"host",
         "\"auth\", \"auth2\", \"meta\", \"meta2\", ..., \"d1\", \"d2\", ... (data servers), \"c1\", \"c2\", ... (clients), "
         "\"g1\", ... (S3 gateways)"},
        {"role",
         "in faults, \"leader\", \"standby\" (in sync) or \"spare\": the metadata server that has this role when the fault starts"},
        {"set of hosts",
         "\"data\", \"metadata\", \"clients\", \"gateways\", \"all\", \"zone-0\", \"site-0\", or a list; in a fault also \"machine:NAME\"; in a partition also \"rest\" and \"journal\""},
        {"between", "{\"between\": [\"1s\", \"5s\"]} instead of a value: each seed picks a random value in the range"},
        {"one_of", "{\"one_of\": [\"d1\", \"d2\"]} instead of a value: each seed picks a random value from the list"},
    };

    dfs_conf_text_add(text, "Value formats:\n");
    for (size_t i = 0; i < sizeof entries / sizeof entries[0]; i++)
        add_entry(text, entries[i][0], entries[i][1]);
}

static const struct {
    const char *name;
    const char *words;
    void (*add)(struct dfs_conf_text *text);
} pages[] = {
    {"values", "The formats of durations, sizes, hosts and random values.", add_value_page},
    {"events", "Events that can trigger a fault or be counted by an expectation.", add_events},
    {"statuses", "The possible results of an operation.", add_statuses},
    {"messages", "The messages that hosts exchange.", add_messages},
};

static void add_topics(struct dfs_conf_text *text)
{
    dfs_conf_text_add(text, "A scenario is a JSON object with these keys:\n");
    for (size_t i = 0; i < sim_scenario_table.count;)
        i = add_row(text, &sim_scenario_table, i);
    dfs_conf_text_add(text, "\nMore:\n");
    add_entry(text, "settings", "Daemon settings, for \"cluster\": {\"config\": {...}}.");
    for (size_t i = 0; i < sizeof pages / sizeof pages[0]; i++)
        add_entry(text, pages[i].name, pages[i].words);
    dfs_conf_text_add(text, "\n"
                            "`dfs-sim schema --text NAME` describes a topic, key, fault, "
                            "event, status or message, with an example.\n");
}

/* ---- All of it ------------------------------------------------------------------------------------------- */

/* The key that people mean by another word; NULL: none. */
static const char *by_synonym(const char *word)
{
    const struct dfs_keytable *const tables[] = {
        &sim_scenario_table,          &sim_fault_table, &sim_expect_table, &sim_work_table,
        sim_scenario_part("cluster"), &sim_own_table,   &sim_holds_table};

    if (strcmp(word, "settings") == 0)
        return "config";
    for (size_t i = 0; i < sizeof tables / sizeof tables[0]; i++) {
        for (const struct dfs_key_synonym *synonym = tables[i]->synonyms; synonym != NULL && synonym->word != NULL;
             synonym++) {
            if (strcmp(synonym->word, word) == 0)
                return synonym->key;
        }
    }
    return NULL;
}

static size_t search_all(struct search *search)
{
    search->count = 0;
    search_table(search, &sim_scenario_table, "", NULL);
    for (unsigned i = 0; i < SIM_EVENT_COUNT; i++)
        add_sentence(search, "an event", sim_event_name((enum sim_event)i), sim_event_words((enum sim_event)i));
    for (unsigned i = 0; i < DFS_STATUS_COUNT; i++)
        add_sentence(search, "a status", dfs_status_name((enum dfs_status)i), dfs_status_words((enum dfs_status)i));
    for (uint32_t i = 0; i <= DFS_MSG_NUMBER_MAX; i++) {
        if (dfs_message_words(i) != NULL)
            add_sentence(search, "a message", dfs_message_name(i), dfs_message_words(i));
    }
    return search->found;
}

bool sim_reference_add(struct dfs_conf_text *text, const char *word, struct dfs_why *ret_why)
{
    struct search search = {.text = text, .word = word};

    if (word == NULL) {
        add_topics(text);
        return true;
    }
    for (size_t i = 0; i < sizeof pages / sizeof pages[0]; i++) {
        if (is_meant(&search, pages[i].name)) {
            pages[i].add(text);
            return true;
        }
    }
    if (search_all(&search) > 0)
        return true;
    search.word = by_synonym(word);
    if (search.word != NULL && search_all(&search) > 0)
        return true;
    struct dfs_conf_text speaking = {0};
    const size_t found = strlen(word) > 2 ? add_speaking(&speaking, &sim_scenario_table, "", word) : 0;

    if (found > 0)
        dfs_conf_text_add(text, "unknown key, event, status or message \"%s\". These entries mention it:\n%s",
                          dfs_quote_text(word).text, speaking.bytes);
    dfs_conf_text_close(&speaking);
    if (found > 0)
        return true;
    dfs_why_set(ret_why, "unknown key, event, status or message \"%s\"%s", dfs_quote_text(word).text,
                dfs_words_suggest_see(word, search.names, search.count, SIM_REFERENCE).text);
    return false;
}
