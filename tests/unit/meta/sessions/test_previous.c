/* Programs of the previous release are served, and earlier ones are told to upgrade. */
#include "tests/support/sessions_test.h"

#include "core/wire/version.h"
#include "core/wire/xattrs.h"

static struct dfs_m_hello hello_of(uint16_t least, uint16_t most)
{
    static char token[DFS_TOKEN_BYTES_MAX + 1];

    crig_token(&r, 2, "rw:/", r.n.f.wall / DFS_SECONDS + DFS_TOKEN_LIFETIME_S_MAX, token);
    return (struct dfs_m_hello){.is_extended = true, .least = least, .most = most, .token = dfs_text_of(token)};
}

/* The agreed version; 0: none. */
static uint16_t offer(dfs_conn conn, uint16_t least, uint16_t most)
{
    const struct dfs_m_hello hello = hello_of(least, most);
    const struct fake_message in = crig_ask(&r, conn, DFS_MSG_HELLO, &hello);

    return in.number == DFS_MSG_WELCOME ? in.body->welcome.version : 0;
}

static void expect_remedy(const char *phrase)
{
    assert_status(r.status, DFS_BAD_REQUEST);
    assert_non_null(strstr(r.words, phrase));
}

static void a_client_without_a_common_version_is_told_what_to_upgrade(void **state)
{
    const dfs_conn old = crig_connect(&r, 2);

    (void)state;
    assert_int_equal(offer(crig_connect(&r, 2), 1, DFS_PROTOCOL_PREVIOUS), DFS_PROTOCOL_PREVIOUS);
    assert_int_equal(offer(old, 1, DFS_PROTOCOL_PREVIOUS - 1), 0);
    expect_remedy("upgrade dfs on this host");
    (void)crig_ask(&r, old, DFS_MSG_STAT, &(struct dfs_m_stat){.path = dfs_text_of("dir/file")});
    expect_remedy("upgrade dfs on this host");
    assert_int_equal(offer(crig_connect(&r, 2), DFS_PROTOCOL_MOST + 1, DFS_PROTOCOL_MOST + 2), 0);
    expect_remedy("upgrade the servers first");
}

static void an_earlier_data_server_cannot_join(void **state)
{
    struct dfs_m_join join = nrig_join_message(&r.n, 4);

    (void)state;
    join.least = 1;
    join.most = DFS_PROTOCOL_PREVIOUS - 1;
    nrig_connect(&r.n, 4);
    (void)crig_ask(&r, r.n.nodes[4].conn, DFS_MSG_JOIN, &join);
    expect_remedy("upgrade dfs on this host");
}

static void the_first_hello_is_sent_back_and_serves_nothing(void **state)
{
    const dfs_conn conn = crig_connect(&r, 2);
    const struct dfs_m_hello hello = {.version = 1, .token = hello_of(1, 1).token};

    (void)state;
    (void)crig_ask(&r, conn, DFS_MSG_HELLO, &hello);
    assert_ok(r.status);
    assert_string_equal(r.words, "metadata knows HELLO_2");
    (void)crig_ask(&r, conn, DFS_MSG_STAT, &(struct dfs_m_stat){.path = dfs_text_of("dir/file")});
    expect_remedy("upgrade dfs on this host");
    assert_int_equal(offer(conn, 1, DFS_PROTOCOL_PREVIOUS), DFS_PROTOCOL_PREVIOUS);
}

static void only_a_control_host_may_offer_protocol_6(void **state)
{
    const struct dfs_peer host = {.kind = DFS_PEER_NODE, .role = DFS_ROLE_META, .node = {{9}}};

    (void)state;
    assert_int_equal(offer(fake_accept(&r.n.f, &host), 6, 6), DFS_PROTOCOL_PREVIOUS);
    assert_int_equal(offer(crig_connect(&r, 2), 6, 6), 0);
}

/* u::rw-, u:7:rw-, g::---, m::rw-, o::---, so the mode is 0660 although the group has no access. */
static void set_acl(const char *path)
{
    static const uint8_t acl[] = {2,  0, 0, 0,                     /* the version */
                                  1,  0, 6, 0, 255, 255, 255, 255, /* the owner */
                                  2,  0, 6, 0, 7,   0,   0,   0,   /* user 7 */
                                  4,  0, 0, 0, 255, 255, 255, 255, /* the group */
                                  16, 0, 6, 0, 255, 255, 255, 255, /* the mask */
                                  32, 0, 0, 0, 255, 255, 255, 255};
    struct dfs_xattrs_text text;

    assert_ok(dfs_xattr_encode(DFS_XATTR_ACCESS_ACL, acl, sizeof acl, &text));
    const struct dfs_m_set_xattr set = {
        .operation = crig_operation(&r), .path = dfs_text_of(path), .xattr = dfs_xattrs_view(&text)};

    (void)crig_ask(&r, ann, DFS_MSG_SET_XATTR, &set);
    assert_ok(r.status);
}

static void a_previous_mount_that_ignores_acls_sees_a_mode_that_grants_no_more(void **state)
{
    (void)state;
    set_acl("dir/file");
    assert_int_equal(mount_look(&two, entry, "").item.attributes.mode, 0660);
    for (uint8_t has_acls = 0; has_acls <= 1; has_acls++) {
        one.conn = crig_connect(&r, 2);
        assert_int_equal(offer(one.conn, 1, DFS_PROTOCOL_PREVIOUS), DFS_PROTOCOL_PREVIOUS);
        assert_int_not_equal(mount_look(&one, 0, "dir").item.entry, 0);
        (void)mount_look(&one, entry, "");
        assert_status(r.status, DFS_UNAVAILABLE);

        const struct dfs_m_renew renew = {.session = one.session, .last = 1, .has_acls = has_acls};

        (void)crig_ask(&r, one.conn, DFS_MSG_RENEW, &renew);
        assert_int_equal(mount_look(&one, entry, "").item.attributes.mode, has_acls != 0 ? 0660 : 0600);
    }
}

/* Tier: quick. */
int main(void)
{
    const struct CMUnitTest tests[] = {
        test(a_client_without_a_common_version_is_told_what_to_upgrade),
        test(an_earlier_data_server_cannot_join),
        test(the_first_hello_is_sent_back_and_serves_nothing),
        test(only_a_control_host_may_offer_protocol_6),
        test(a_previous_mount_that_ignores_acls_sees_a_mode_that_grants_no_more),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
