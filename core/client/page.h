/*
 * page.h - grants and plans of blocks, copied out of metadata's messages.
 *
 * A page is one allocation. Its owner is the list of pages that it stands in.
 */
#ifndef DFS_CORE_CLIENT_PAGE_H
#define DFS_CORE_CLIENT_PAGE_H

#include "core/base/list.h"
#include "core/wire/link.h"

struct client_page {
    struct dfs_list link;
    uint32_t first; /* index of its first block */
    uint32_t count;
    uint32_t taken;                 /* grants that blocks have copied; the owner frees the page when it is `count` */
    struct dfs_w_plan_block *plan;  /* grants with their replicas; length and checksum only in the plan of a GET */
    struct dfs_w_slice *slices;     /* of a GET: where each block lies in the file */
    struct dfs_w_seal *seals;       /* as GET_PLAN_2 has them; NULL: no block is sealed */
    struct dfs_w_tag_key *tag_keys; /* of a PUT: DFS_REPLICAS_MAX for each block; NULL: no block has tags */
};

/* The placements in PUT_PLAN, PUT_PLACED or a newer form of these. false: it is another message, or keys are missing. */
[[nodiscard]] bool dfs_client_placements(const struct dfs_incoming *in, struct dfs_m_put_placed *ret_placed);

/* The caller puts the page into its list. */
struct client_page *dfs_client_page_of_grants(const struct dfs_m_put_placed *m);
struct client_page *dfs_client_page_of_plan(const struct dfs_m_get_plan *m);

/* The entry of block `index`, valid as long as its page; NULL: no page has it. `ret_page` may be NULL. */
const struct dfs_w_plan_block *dfs_client_page_find(struct dfs_list *pages, uint32_t index,
                                                    struct client_page **ret_page);
/* The key of a block of the page; NULL: it is not sealed. */
const struct dfs_w_seal *dfs_client_page_seal(const struct client_page *page, uint32_t index);
void dfs_client_page_free(struct client_page *page); /* it is in no list */
void dfs_client_pages_free(struct dfs_list *pages);  /* the list is empty then */

/* A grant with its own replicas. grant.replicas points into the struct: do not copy it by assignment. */
struct client_grant {
    struct dfs_w_grant grant;
    struct dfs_w_replica replicas[DFS_REPLICAS_MAX];
};
void dfs_client_grant_copy(const struct dfs_w_grant *from, struct client_grant *ret_grant);

#endif
