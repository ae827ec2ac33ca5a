/* The fields for the S3 gateway reach the metadata server in every attempt. */
#include "tests/unit/client/stories.h"

static enum dfs_status commit_loss;    /* the answer to the next commit, unless it is OK */
static enum dfs_status resume_refusal; /* likewise for a PUT_OPEN that resumes */
static char committed[16];             /* the value of the last commit's property */

static bool serve(struct client_rig *r, dfs_conn conn, struct rig_node *node, const struct fake_message *m)
{
    const struct dfs_m_put_open *open = &m->body->put_open;
    const struct dfs_m_put_commit *commit = &m->body->put_commit;
    enum dfs_status status = DFS_OK;

    (void)node;
    if (m->number == DFS_MSG_PUT_OPEN) {
        assert_true(open->is_object && open->discards && dfs_text_equal(open->required, dfs_text_of("b/")) &&
                    dfs_text_equal(open->consumed, dfs_text_of("u")));
        status = dfs_id_is_zero(&open->file) ? DFS_OK : resume_refusal;
    }
    if (m->number == DFS_MSG_PUT_COMMIT) {
        assert_int_equal(commit->properties_count, 1);
        memset(committed, 0, sizeof committed);
        memcpy(committed, commit->properties[0].value.at, commit->properties[0].value.count);
        status = commit_loss;
        commit_loss = DFS_OK;
    }
    if (status != DFS_OK)
        client_rig_status(r, conn, m->request, status, "refused");
    return status != DFS_OK;
}

static struct dfs_client_put object(struct client_rig *r, uint64_t bytes)
{
    static const struct dfs_w_property etag = {{"s3.etag", 7}, {"first", 5}};
    struct dfs_client_put put = client_rig_put_of(r, "b/k", bytes);

    commit_loss = resume_refusal = DFS_OK;
    r->on_message = serve;
    r->source_bytes = bytes;
    put.is_object = put.discards = true;
    put.required = "b/";
    put.consumed = "u";
    put.properties = &etag;
    put.properties_count = 1;
    return put;
}

static void a_restarted_upload_has_the_same_fields(void **state)
{
    struct client_rig *r = *state;

    for (uint64_t id = 1; id <= 2; id++) {
        const struct dfs_client_put put = object(r, (id - 1) * 250000);

        commit_loss = DFS_UPLOAD_LOST;
        client_rig_do(r, id, DFS_CLIENT_PUT, &put);
        assert_ok(r, id);
        assert_int_equal(r->asked[DFS_MSG_PUT_OPEN], 2 * id);
        assert_string_equal(committed, "first");
    }
}

static void a_growing_upload_copies_its_last_properties(void **state)
{
    struct client_rig *r = *state;
    struct dfs_client_put put = object(r, DFS_SIZE_UNKNOWN);
    char value[] = "last";
    const struct dfs_w_property etag = {{"s3.etag", 7}, {value, 4}};
    const struct dfs_client_put_grew grew = {
        .command = 1, .bytes = 1000, .is_whole = true, .properties = &etag, .properties_count = 1};

    put.grows = true;
    r->source_bytes = grew.bytes;
    client_rig_do(r, 1, DFS_CLIENT_PUT, &put);
    fake_command(&r->f, 2, DFS_CLIENT_PUT_GREW, &grew);
    value[0] = 'x';
    client_rig_run(r);
    assert_ok(r, 1);
    assert_string_equal(committed, "last");
}

static void a_refused_object_is_not_committed(void **state)
{
    struct client_rig *r = *state;
    struct dfs_client_put put = object(r, 1000);

    commit_loss = DFS_NOT_FOUND;
    client_rig_do(r, 1, DFS_CLIENT_PUT, &put);
    assert_status(r, 1, DFS_NOT_FOUND);
    assert_false(r->results[1].may_be_committed);

    put.rereadable = false;
    commit_loss = DFS_UPLOAD_LOST;
    resume_refusal = DFS_EXISTS;
    client_rig_do(r, 2, DFS_CLIENT_PUT, &put);
    assert_status(r, 2, DFS_EXISTS);
    assert_false(r->results[2].may_be_committed);

    commit_loss = DFS_UPLOAD_LOST;
    resume_refusal = DFS_DENIED; /* the server says this before it looks for the commit */
    client_rig_do(r, 3, DFS_CLIENT_PUT, &put);
    assert_status(r, 3, DFS_DENIED);
    assert_true(r->results[3].may_be_committed);
}

static void invalid_fields_are_refused_before_anything_is_sent(void **state)
{
    static char large[DFS_PROPERTIES_BYTES_MAX];
    struct client_rig *r = *state;
    const struct dfs_w_property properties[] = {
        {{"a", 1}, {memset(large, 'x', sizeof large), sizeof large}}, {{"", 0}, {"x", 1}}, {{"a", 1}, {"\xff", 1}}};
    struct dfs_client_put put = object(r, 1000);

    put.consumed = "\xff";
    client_rig_do(r, 1, DFS_CLIENT_PUT, &put);
    assert_status(r, 1, DFS_BAD_REQUEST);
    assert_words(r, 1, "consumed");
    put.consumed = NULL;
    for (size_t i = 0; i < sizeof properties / sizeof *properties; i++) {
        put.properties = &properties[i];
        client_rig_do(r, 2, DFS_CLIENT_PUT, &put);
        client_rig_do(r, 3, DFS_CLIENT_CLONE, &(struct dfs_client_clone){.put = put});
        assert_status(r, 2, DFS_BAD_REQUEST);
        assert_status(r, 3, DFS_BAD_REQUEST);
    }
    assert_int_equal(r->asked[DFS_MSG_PUT_OPEN], 0);
}

/* Tier: quick. */
int main(void)
{
    const struct CMUnitTest tests[] = {
        STORY(a_restarted_upload_has_the_same_fields),
        STORY(a_growing_upload_copies_its_last_properties),
        STORY(a_refused_object_is_not_committed),
        STORY(invalid_fields_are_refused_before_anything_is_sent),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
