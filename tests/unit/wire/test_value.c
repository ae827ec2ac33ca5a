/* Copying and validating messages by their layouts, and the rules of the table. */
#include "core/wire/value.h"

#include "core/base/mem.h"
#include "tests/support/sample.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>

#include <cmocka.h>

#define TEXT_BYTES (1 << 18)

static void a_copy_of_every_message_outlives_its_source(void **state)
{
    static char before[TEXT_BYTES];
    static char after[TEXT_BYTES];

    (void)state;
    for (uint32_t type = 0; type <= DFS_MSG_NUMBER_MAX; type++) {
        const struct dfs_layout *layout = dfs_message_layout(type);
        union dfs_any_message message = {.hello.is_extended = false};
        char reason[DFS_WORDS_BYTES_MAX];
        struct dfs_arena arena;

        if (layout == NULL)
            continue;
        dfs_arena_init(&arena, SIZE_MAX);
        sample_fill(layout, &message, &arena, type);
        if (layout->encoding != DFS_ENCODING_ONLY)
            message.hello.is_extended = layout->encoding == DFS_ENCODING_EXTENDED;
        assert_int_equal(dfs_message_type(dfs_message_number(type), &message), type);
        (void)dfs_print(layout, &message, before, sizeof before);
        void *copy = dfs_message_copy(dfs_message_number(type), &message);

        dfs_arena_close(&arena);
        (void)dfs_print(layout, copy, after, sizeof after);
        assert_string_equal(before, after);
        assert_true(dfs_message_is_valid(dfs_message_number(type), copy, reason));
        dfs_free(copy);
    }
}

static void a_copy_of_nothing_has_empty_terminated_texts(void **state)
{
    struct dfs_m_move *move = dfs_message_copy(DFS_MSG_MOVE, NULL);

    (void)state;
    assert_string_equal(move->path.at, "");
    assert_string_equal(move->to_path.at, "");
    assert_true(dfs_id_is_zero(&move->operation));
    dfs_free(move);
}

static void assert_refused(uint32_t number, const void *message, const char *field)
{
    char reason[DFS_WORDS_BYTES_MAX];

    assert_false(dfs_message_is_valid(number, message, reason));
    assert_non_null(strstr(reason, field));
}

static void an_invalid_field_is_named(void **state)
{
    static char large[DFS_PROPERTIES_BYTES_MAX + 1];
    struct dfs_w_property properties[DFS_PROPERTIES_MAX + 1] = {{.name = dfs_text_of("\xff")}};
    struct dfs_m_set_properties set = {.properties = properties, .properties_count = 1};

    (void)state;
    memset(large, 'x', sizeof large - 1);
    assert_refused(DFS_MSG_STAT, &(struct dfs_m_stat){.path = dfs_text_of(large)}, "path");
    assert_refused(DFS_MSG_LIST, &(struct dfs_m_list){.limit = 0}, "limit");
    assert_refused(DFS_MSG_SET_ATTRIBUTES, &(struct dfs_m_set_attributes){.attributes.mode = 010000}, "mode");
    assert_refused(DFS_MSG_SET_PROPERTIES, &set, "name");
    for (size_t i = 0; i <= DFS_PROPERTIES_MAX; i++)
        properties[i] = (struct dfs_w_property){.name = dfs_text_of("n"), .value = dfs_text_of(large)};
    set.properties_count = DFS_PROPERTIES_MAX + 1;
    assert_refused(DFS_MSG_SET_PROPERTIES, &set, "properties");
    set.properties_count = DFS_PROPERTIES_MAX;
    assert_refused(DFS_MSG_SET_PROPERTIES, &set, "too large");
}

static void fields_that_an_encoding_lacks_decode_as_zero(void **state)
{
    const struct dfs_m_get_open sent = {.path = dfs_text_of("a"), .first_block = 2, .offset = 7};
    struct dfs_m_get_open got;
    uint8_t bytes[64];
    struct dfs_wr w = dfs_wr_make(bytes, sizeof bytes);

    (void)state;
    memset(&got, 1, sizeof got);
    dfs_encode(dfs_message_layout(DFS_TYPE_GET_OPEN), &sent, &w);
    struct dfs_rd r = dfs_rd_make(bytes, dfs_wr_count(&w));

    assert_int_equal(dfs_decode(dfs_message_layout(DFS_TYPE_GET_OPEN), &r, NULL, &got), DFS_OK);
    assert_false(got.is_extended);
    assert_int_equal(got.first_block, 2);
    assert_int_equal(got.offset, 0);
}

static void a_request_that_is_applied_once_begins_with_its_operation(void **state)
{
    static const unsigned flags[DFS_MSG_NUMBER_MAX + 1] = {
#define X(number, NAME, name, encodings, description, REPLY, scope, flags_, verb) [number] = (flags_),
        DFS_REQUEST_MAP(X)
#undef X
    };

    (void)state;
    for (uint32_t number = 0; number <= DFS_MSG_NUMBER_MAX; number++) {
        if ((flags[number] & DFS_ONCE) != 0)
            assert_string_equal(dfs_message_layout(number)->fields[0].name, "operation");
    }
}

/* The client sends a page of receipts with either runs, or patches and their sources. */
static void the_largest_page_of_a_commit_fits_a_frame(void **state)
{
    static struct dfs_w_receipt receipts[DFS_RECEIPT_PAGE_MAX];
    static struct dfs_w_run runs[DFS_RUNS_PAGE_MAX];
    static struct dfs_w_patch patches[DFS_PATCHES_PAGE_MAX];
    static struct dfs_w_source sources[DFS_SOURCES_PAGE_MAX];
    static char text[DFS_XATTRS_TEXT_BYTES];
    struct dfs_w_property properties[DFS_PROPERTIES_MAX] = {{.value = {text, DFS_PROPERTIES_BYTES_MAX}}};
    struct dfs_w_exact exact = {.xattrs = {text, sizeof text}};
    struct dfs_m_put_commit pages[] = {
        {.from = {text, DFS_PATH_BYTES_MAX}, .runs = runs, .runs_count = DFS_RUNS_PAGE_MAX},
        {.patches = patches, .patches_count = DFS_PATCHES_PAGE_MAX},
        {.patches = patches,
         .patches_count = DFS_SOURCES_PAGE_MAX,
         .sources = sources,
         .sources_count = DFS_SOURCES_PAGE_MAX}};

    (void)state;
    for (struct dfs_m_put_commit *page = pages; page < pages + sizeof pages / sizeof *pages; page++) {
        page->is_extended = true;
        page->receipts = receipts;
        page->receipts_count = DFS_RECEIPT_PAGE_MAX;
        page->properties = properties;
        page->properties_count = DFS_PROPERTIES_MAX;
        page->exact = &exact;
        page->exact_count = 1;
        assert_in_range(dfs_encoded_bytes(dfs_message_layout(dfs_message_type(DFS_MSG_PUT_COMMIT, page)), page),
                        DFS_FRAME_BODY_BYTES_MAX / 2, DFS_FRAME_BODY_BYTES_MAX);
    }
}

/* Tier: quick. */
int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_copy_of_every_message_outlives_its_source),
        cmocka_unit_test(a_copy_of_nothing_has_empty_terminated_texts),
        cmocka_unit_test(the_largest_page_of_a_commit_fits_a_frame),
        cmocka_unit_test(an_invalid_field_is_named),
        cmocka_unit_test(fields_that_an_encoding_lacks_decode_as_zero),
        cmocka_unit_test(a_request_that_is_applied_once_begins_with_its_operation),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
