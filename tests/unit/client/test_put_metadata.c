/* PUT when metadata loses the upload, refuses, restarts or is silent, and when answers are invalid. */
#include "tests/unit/client/stories.h"
#include "core/wire/version.h"

/* Metadata ------------------------------------------------------------------------------------------------------------------- */

static bool lose_block_once(struct client_rig *r, dfs_conn conn, struct rig_node *node, const struct fake_message *m)
{
    struct dfs_w_number lost[] = {{.value = 1}, {.value = 3}};
    const struct dfs_m_put_done done = {.status = DFS_BLOCK_LOST, .file = r->file.id, .lost = lost, .lost_count = 2};

    (void)node;
    if (m->number != DFS_MSG_PUT_COMMIT || r->story++ > 0)
        return false;
    fake_receive(&r->f, conn, m->request, DFS_MSG_PUT_DONE, &done, NULL, 0);
    return true;
}

static void blocks_lost_before_the_commit_are_placed_again_and_no_others(void **state)
{
    struct client_rig *r = *state;

    r->on_message = lose_block_once;
    client_rig_put(r, 1, "a/one", 600000);
    assert_ok(r, 1);
    client_rig_check_stored(r, 3);
    assert_int_equal(r->asked[DFS_MSG_BLOCK_WRITE], 6 + 2);
    assert_int_equal(r->asked[DFS_MSG_PUT_COMMIT], 2);
    assert_int_equal(r->file.placed[1].generation, 2);
    assert_int_equal(r->file.placed[2].generation, 1);
    assert_int_equal(r->pulled_bytes, 800000);
}

static bool refuse_commit(struct client_rig *r, dfs_conn conn, struct rig_node *node, const struct fake_message *m)
{
    (void)node;
    if (m->number != DFS_MSG_PUT_COMMIT)
        return false;
    client_rig_status(r, conn, m->request, (enum dfs_status)r->story, "metadata's words");
    return true;
}

static void a_refused_commit_fails_the_put_with_its_status(void **state)
{
    static const enum dfs_status refusals[] = {DFS_EXISTS, DFS_PRECONDITION_FAILED, DFS_QUOTA_EXCEEDED, DFS_DENIED,
                                               DFS_RECEIPT_INVALID};
    struct client_rig *r = *state;

    r->on_message = refuse_commit;
    for (uint64_t i = 0; i < sizeof refusals / sizeof *refusals; i++) {
        r->story = refusals[i];
        client_rig_put(r, i + 1, "a/one", 1000);
        assert_status(r, i + 1, refusals[i]);
        assert_words(r, i + 1, "put a/one: metadata's words");
        assert_true(r->file.aborted);
    }
}

static bool refuse_open(struct client_rig *r, dfs_conn conn, struct rig_node *node, const struct fake_message *m)
{
    (void)node;
    if (m->number != DFS_MSG_PUT_OPEN || r->story == 0)
        return false;
    r->story--;
    client_rig_status(r, conn, m->request, DFS_UNAVAILABLE, "warming up");
    return true;
}

static void a_metadata_that_never_serves_is_given_up(void **state)
{
    struct client_rig *r = *state;

    r->on_message = refuse_open;
    r->story = UINT64_MAX;
    client_rig_put(r, 1, "a/one", 1000);
    client_rig_pass(r, 19 * DFS_SECONDS);
    assert_running(r, 1);
    client_rig_pass(r, 2 * DFS_SECONDS);
    assert_status(r, 1, DFS_UNAVAILABLE);
    assert_words(r, 1, "warming up");
    assert_words(r, 1, "gave up");
    assert_in_range(r->asked[DFS_MSG_PUT_OPEN], 10, 100); /* with back-off */
}

/* Metadata that was restarted, or whose lease for the upload ended, does not know the upload. It gives this answer
 * `story` times. */
struct loss {
    uint32_t message;
    enum dfs_status status;
};
static struct loss loss;
static struct dfs_id opened[8];

static bool lose_upload(struct client_rig *r, dfs_conn conn, struct rig_node *node, const struct fake_message *m)
{
    (void)node;
    if (m->number == DFS_MSG_PUT_OPEN && r->asked[m->number] <= 8)
        opened[r->asked[m->number] - 1] = m->body->put_open.operation;
    if (m->number == DFS_MSG_PUT_OPEN && !dfs_id_is_zero(&m->body->put_open.file)) {
        client_rig_status(r, conn, m->request, DFS_UPLOAD_LOST, "it cannot be resumed");
        return true;
    }
    if (m->number != loss.message || r->story == 0)
        return false;
    r->story--;
    client_rig_status(r, conn, m->request, loss.status, "server restarted");
    return true;
}

static void an_upload_that_metadata_has_lost_begins_again(void **state)
{
    static const struct loss losses[] = {{DFS_MSG_PUT_COMMIT, DFS_UPLOAD_LOST},
                                         {DFS_MSG_PUT_PLACE, DFS_UPLOAD_LOST},
                                         {DFS_MSG_PUT_COMMIT, DFS_LEASE_EXPIRED},
                                         {DFS_MSG_PUT_PLACE, DFS_LEASE_EXPIRED}};
    struct client_rig *r = *state;

    r->on_message = lose_upload;
    r->placement_page = 2; /* the next page is a PUT_PLACE */
    for (uint64_t i = 0; i < sizeof losses / sizeof *losses; i++) {
        loss = losses[i];
        r->story = 1;
        r->asked[DFS_MSG_PUT_OPEN] = 0;
        client_rig_put(r, i + 1, "a/one", 600000);
        assert_ok(r, i + 1);
        assert_int_equal(r->results[i + 1].bytes, 600000);
        client_rig_check_stored(r, 3);
        assert_int_equal(r->asked[DFS_MSG_PUT_OPEN], 2);
        assert_false(
            /* otherwise a late plan of the first upload could be taken for that of the second */
            dfs_id_equal(&opened[0], &opened[1]));
    }
}

/* Also when the length is only known at the end. */
static void a_file_of_unknown_size_begins_again_too(void **state)
{
    struct client_rig *r = *state;
    const struct dfs_client_put put = client_rig_put_of(r, "a/one", DFS_SIZE_UNKNOWN);

    loss = (struct loss){DFS_MSG_PUT_COMMIT, DFS_UPLOAD_LOST};
    r->on_message = lose_upload;
    r->story = 1;
    r->source_bytes = 250000;
    client_rig_do(r, 1, DFS_CLIENT_PUT, &put);
    assert_ok(r, 1);
    client_rig_check_stored(r, 3);
    assert_int_equal(r->asked[DFS_MSG_PUT_OPEN], 2);
}

static void a_file_that_is_being_written_begins_again_too(void **state)
{
    struct client_rig *r = *state;
    struct dfs_client_put put = client_rig_put_of(r, "a/one", DFS_SIZE_UNKNOWN);
    struct dfs_client_put_grew grew = {.command = 1, .bytes = 250000};

    put.grows = true;
    loss = (struct loss){DFS_MSG_PUT_COMMIT, DFS_UPLOAD_LOST};
    r->on_message = lose_upload;
    r->story = 1;
    r->block_max = 100000;
    r->source_bytes = 350000;
    client_rig_do(r, 1, DFS_CLIENT_PUT, &put);
    client_rig_do(r, 2, DFS_CLIENT_PUT_GREW, &grew);
    assert_int_equal(r->pulled_bytes, 200000);
    grew.bytes = r->source_bytes;
    grew.is_whole = true;
    client_rig_do(r, 3, DFS_CLIENT_PUT_GREW, &grew);
    assert_ok(r, 1);
    client_rig_check_stored(r, 3);
    assert_int_equal(r->asked[DFS_MSG_PUT_OPEN], 2);
}

static void a_lost_upload_of_a_pipe_fails_with_advice(void **state)
{
    static const struct loss losses[] = {{DFS_MSG_PUT_PLACE, DFS_UPLOAD_LOST},
                                         {DFS_MSG_PUT_COMMIT, DFS_LEASE_EXPIRED},
                                         {DFS_MSG_PUT_PLACE, DFS_LEASE_EXPIRED}};
    struct client_rig *r = *state;

    r->on_message = lose_upload;
    for (uint64_t i = 0; i < sizeof losses / sizeof *losses; i++) {
        loss = losses[i];
        r->story = 1;
        of_unknown_size(r, i + 1, 250000);
        assert_status(r, i + 1, losses[i].status);
        assert_words(r, i + 1, "cannot be reread");
    }
}

/* Speaks the newest version, and closes the connection at the first commit. `story` counts the commits. */
static bool lose_first_commit(struct client_rig *r, dfs_conn conn, struct rig_node *node, const struct fake_message *m)
{
    const struct dfs_m_welcome welcome = {.version = DFS_PROTOCOL_MOST};

    (void)node;
    if (m->type == DFS_TYPE_HELLO_2) {
        fake_receive(&r->f, conn, m->request, DFS_MSG_WELCOME, &welcome, NULL, 0);
        return true;
    }
    if (m->number != DFS_MSG_PUT_COMMIT)
        return false;
    assert_int_equal(m->type, DFS_TYPE_PUT_COMMIT_2);
    if (r->story++ > 0)
        return false;
    fake_closed(&r->f, conn, DFS_UNREACHABLE);
    return true;
}

/* Only the newer commit can say that the source cannot be read again. */
static void a_commit_keeps_its_version_on_a_new_connection(void **state)
{
    struct client_rig *r = *state;
    struct dfs_client_put put = client_rig_put_of(r, "a/one", 100000);

    r->on_message = lose_first_commit;
    r->source_bytes = 100000;
    put.rereadable = false;
    client_rig_do(r, 1, DFS_CLIENT_PUT, &put);
    client_rig_pass(r, DFS_SECONDS);
    assert_ok(r, 1);
    assert_int_equal(r->story, 2);
}

static bool lose_answer_then_token(struct client_rig *r, dfs_conn conn, struct rig_node *node,
                                   const struct fake_message *m)
{
    (void)node;
    if (m->number != DFS_MSG_PUT_COMMIT)
        return false;
    if (r->story++ == 0)
        fake_closed(&r->f, conn, DFS_UNREACHABLE);
    else
        client_rig_status(r, conn, m->request, DFS_TOKEN_REVOKED, "log in again");
    return true;
}

/* The first commit came with a good token, so metadata may have stored the file. The words must say so. */
static void a_token_that_ends_during_the_commit_leaves_it_open(void **state)
{
    struct client_rig *r = *state;

    r->on_message = lose_answer_then_token;
    client_rig_put(r, 1, "a/one", 100000);
    client_rig_pass(r, DFS_SECONDS);
    assert_status(r, 1, DFS_TOKEN_REVOKED);
    assert_words(r, 1, "may have been stored anyway");
}

static void a_lost_upload_is_noticed_before_the_commit(void **state)
{
    struct client_rig *r = *state;

    loss = (struct loss){DFS_MSG_PUT_PLACE, DFS_UPLOAD_LOST};
    r->lease_ns = 4 * DFS_SECONDS;
    r->source_stalls = true;
    r->on_message = lose_upload;
    r->story = 1;
    client_rig_put(r, 1, "a/one", 100000);
    client_rig_pass(r, 3 * DFS_SECONDS);
    assert_running(r, 1);
    assert_int_equal(r->asked[DFS_MSG_PUT_OPEN], 2);
    r->source_stalls = false;
    client_rig_run(r); /* late bytes of the first attempt belong to no block */
    assert_ok(r, 1);
    client_rig_check_stored(r, 3);
}

static bool refuse_page(struct client_rig *r, dfs_conn conn, struct rig_node *node, const struct fake_message *m)
{
    const struct dfs_m_put_placed none = {.first = 0};

    (void)node;
    if (m->number != DFS_MSG_PUT_PLACE)
        return false;
    switch (r->story) {
    case 0: /* not enough nodes for a while */
        if (r->asked[DFS_MSG_PUT_PLACE] > 4)
            return false;
        client_rig_status(r, conn, m->request, DFS_NOT_ENOUGH_NODES, "too few nodes");
        return true;
    case 1:
        client_rig_status(r, conn, m->request, DFS_QUOTA_EXCEEDED, "over your quota");
        return true;
    default:
        fake_receive(&r->f, conn, m->request, DFS_MSG_PUT_PLACED, &none, NULL, 0);
        return true;
    }
}

static void the_next_page_may_take_a_while_or_be_refused(void **state)
{
    static const enum dfs_status outcome[] = {DFS_OK, DFS_QUOTA_EXCEEDED, DFS_BAD_REQUEST};
    struct client_rig *r = *state;

    r->placement_page = 2;
    r->on_message = refuse_page;
    for (uint64_t i = 0; i < 3; i++) {
        r->story = i;
        client_rig_put(r, i + 1, "a/one", 500000);
        client_rig_pass(r, 10 * DFS_SECONDS);
        assert_status(r, i + 1, outcome[i]);
    }
}

/* Metadata's answer to a message, and that of data servers to every block, until the time in `story`. */
struct lack {
    uint32_t message;
    enum dfs_status status;
    dfs_duration_ns patience_ns;
};
static struct lack lack;

static bool refuse_place(struct client_rig *r, dfs_conn conn, struct rig_node *node, const struct fake_message *m)
{
    (void)node;
    if (r->f.mono >= r->story || (m->number != lack.message && m->number != DFS_MSG_BLOCK_WRITE))
        return false;
    client_rig_status(r, conn, m->request, lack.status, "not now");
    return true;
}

static const struct lack lacks[] = {{DFS_MSG_PUT_OPEN, DFS_NO_SPACE, 10 * DFS_SECONDS},
                                    {DFS_MSG_PUT_PLACE, DFS_NO_SPACE, 10 * DFS_SECONDS},
                                    {DFS_MSG_PUT_OPEN, DFS_NOT_ENOUGH_NODES, 20 * DFS_SECONDS},
                                    {DFS_MSG_PUT_PLACE, DFS_NOT_ENOUGH_NODES, 20 * DFS_SECONDS}};
#define LACKS (sizeof lacks / sizeof *lacks)

static void a_lack_of_room_or_servers_that_ends_soon_fails_no_put(void **state)
{
    static const dfs_duration_ns lengths_ns[] = {200 * DFS_MILLISECONDS, 8 * DFS_SECONDS};
    struct client_rig *r = *state;
    uint64_t id = 0;

    r->on_message = refuse_place;
    for (size_t i = 0; i < LACKS; i++) {
        for (size_t k = 0; k < 2; k++) {
            lack = lacks[i];
            r->story = r->f.mono + lengths_ns[k];
            r->placement_page = k == 0 ? 2 : 64;
            client_rig_put(r, ++id, "a/one", 600000);
            assert_running(r, id);
            client_rig_pass(r, lengths_ns[k] + 3 * DFS_SECONDS);
            assert_ok(r, id);
            client_rig_check_stored(r, 3);
        }
    }
}

/* Block 0 finds first no room and then no servers, until `story` changes. `begun` has a bit for each block that was
 * begun. */
static uint32_t begun;

static bool no_servers_for_the_first(struct client_rig *r, dfs_conn conn, struct rig_node *node,
                                     const struct fake_message *m)
{
    (void)node;
    if (m->number == DFS_MSG_BLOCK_WRITE) {
        const struct dfs_m_block_write *write = &m->body->block_write;

        begun |= UINT32_C(1) << write->grant.block.index;
        if (write->grant.block.index != 0 || write->grant.block.generation != 1)
            return false;
        client_rig_status(r, conn, m->request, DFS_NO_SPACE, "full");
        return true;
    }
    if (m->number != DFS_MSG_PUT_PLACE || r->story != 0)
        return false;
    client_rig_status(r, conn, m->request, DFS_NOT_ENOUGH_NODES, "too few nodes");
    return true;
}

/* While a block waits for servers, its PUT begins no new block. When the block has servers, it takes a slot again and
 * the PUT goes on. */
static void a_block_that_waited_takes_a_slot_again(void **state)
{
    struct client_rig *r = *state;

    begun = 0;
    r->config.parallel = 2;
    boot_anew(r);
    r->on_message = no_servers_for_the_first;
    client_rig_put(r, 1, "a/one", 500000);
    client_rig_pass(r, DFS_SECONDS);
    assert_int_equal(begun, 3); /* two at a time: one is done, one waits */
    r->source_stalls = true;
    r->story = 1;
    client_rig_pass(r, 3 * DFS_SECONDS);
    assert_int_equal(begun, 7); /* the third runs beside the first, the fourth does not */
    r->source_stalls = false;
    client_rig_pass(r, 3 * DFS_SECONDS);
    assert_ok(r, 1);
    client_rig_check_stored(r, 3);
}

static bool refuse_again(struct client_rig *r, dfs_conn conn, struct rig_node *node, const struct fake_message *m)
{
    const struct dfs_m_put_placed none = {.first = 7};

    (void)node;
    if (m->number != DFS_MSG_PUT_PLACE)
        return false;
    if (r->story == 0)
        client_rig_status(r, conn, m->request, DFS_QUOTA_EXCEEDED, "over your quota");
    else
        fake_receive(&r->f, conn, m->request, DFS_MSG_PUT_PLACED, &none, NULL, 0);
    return true;
}

static void a_block_may_not_be_placed_again(void **state)
{
    static const enum dfs_status outcome[] = {DFS_QUOTA_EXCEEDED, DFS_BAD_REQUEST};
    struct client_rig *r = *state;

    r->nodes[0].refuses = DFS_NO_SPACE;
    r->on_message = refuse_again;
    for (uint64_t i = 0; i < 2; i++) {
        r->story = i;
        client_rig_put(r, i + 1, "a/one", 100000);
        client_rig_pass(r, 10 * DFS_SECONDS);
        assert_status(r, i + 1, outcome[i]);
    }
}

/* Invalid answers -------------------------------------------------------------------------------------------------------------- */

static bool spoil_plan(struct client_rig *r, dfs_conn conn, struct rig_node *node, const struct fake_message *m)
{
    struct dfs_w_replica replica = {.node = r->nodes[0].id, .incarnation = 1, .addr = r->nodes[0].addr};
    struct dfs_w_grant grant = {.block = {.file = r->nodes[1].id, .index = 0, .generation = 1},
                                .length_max_bytes = 1000,
                                .operation = DFS_GRANT_WRITE,
                                .replicas = &replica,
                                .replicas_count = 1};
    struct dfs_m_put_plan plan = {.epoch = 1,
                                  .block_size_bytes = 1000,
                                  .blocks = 1,
                                  .ack = DFS_ACK_ALL,
                                  .durability = DFS_DURABILITY_SYNC,
                                  .copies_wanted = 1,
                                  .grants = &grant,
                                  .grants_count = 1};

    (void)node;
    if (m->number != DFS_MSG_PUT_OPEN)
        return false;
    switch (r->story) {
    case 0: /* blocks of another file */
        break;
    case 1: /* more blocks than the size allows */
        plan.blocks = 2000;
        plan.grants_count = 0;
        break;
    case 2: /* no blocks, though the file has bytes */
        plan.blocks = 0;
        plan.grants_count = 0;
        break;
    case 3: /* an unknown acknowledgement rule */
        plan.ack = DFS_ACK_DEFAULT;
        break;
    case 4: { /* a message of another kind */
        const struct dfs_m_changed changed = {.status = DFS_OK};

        fake_receive(&r->f, conn, m->request, DFS_MSG_CHANGED, &changed, NULL, 0);
        return true;
    }
    default:
        client_rig_status(r, conn, m->request, DFS_OK, "fine");
        return true;
    }
    fake_receive(&r->f, conn, m->request, DFS_MSG_PUT_PLAN, &plan, NULL, 0);
    return true;
}

static void invalid_plans_fail_the_put(void **state)
{
    struct client_rig *r = *state;

    r->on_message = spoil_plan;
    for (uint64_t i = 0; i < 6; i++) {
        r->story = i;
        client_rig_put(r, i + 1, "a/one", 1000);
        assert_status(r, i + 1, DFS_BAD_REQUEST);
    }
}

/* Tier: quick. */
int main(void)
{
    const struct CMUnitTest tests[] = {
        STORY(a_block_that_waited_takes_a_slot_again),
        STORY(blocks_lost_before_the_commit_are_placed_again_and_no_others),
        STORY(a_refused_commit_fails_the_put_with_its_status),
        STORY(a_metadata_that_never_serves_is_given_up),
        STORY(a_lost_upload_is_noticed_before_the_commit),
        STORY(the_next_page_may_take_a_while_or_be_refused),
        STORY(a_lack_of_room_or_servers_that_ends_soon_fails_no_put),
        STORY(an_upload_that_metadata_has_lost_begins_again),
        STORY(a_file_of_unknown_size_begins_again_too),
        STORY(a_file_that_is_being_written_begins_again_too),
        STORY(a_lost_upload_of_a_pipe_fails_with_advice),
        STORY(a_commit_keeps_its_version_on_a_new_connection),
        STORY(a_token_that_ends_during_the_commit_leaves_it_open),
        STORY(a_block_may_not_be_placed_again),
        STORY(invalid_plans_fail_the_put),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
