/*
 * hosts.h - names of hosts in a scenario: "auth", "auth2", "meta", "meta2", "d1", "c2", "g1", the sets "metadata", "data", "clients",
 * "gateways", "all", "zone-0", "site-0" and "rest", and lists of these. "journal" is the place of the journal that several metadata
 * servers share: links and partitions reach it, but no machine runs there. "leader", "standby" and "spare" are roles:
 * each names one metadata server, but only a running cluster knows which.
 *
 * A reference is kept as it was written, and turned into hosts when it is used, because the number of servers may come
 * later in the file. Plain data.
 */
#ifndef DFS_SIM_SCENARIO_HOSTS_H
#define DFS_SIM_SCENARIO_HOSTS_H

#include <stddef.h>
#include <stdint.h>

/* A list may name this many hosts one by one; for more, use a set. */
#define SIM_HOST_REFS_MAX 64

enum sim_host_kind {
    SIM_HOST_AUTH,   /* index: 0 is "auth", 1 "auth2" */
    SIM_HOST_META,   /* index: 0 is "meta", 1 "meta2" */
    SIM_HOST_DATA,   /* index */
    SIM_HOST_CLIENT, /* index */
    SIM_HOST_ALL_DATA,
    SIM_HOST_ALL_CLIENTS,
    SIM_HOST_ALL,
    SIM_HOST_ZONE, /* index: the data servers of this zone */
    SIM_HOST_SITE, /* index: all hosts of this site */
    SIM_HOST_REST, /* in a partition: all hosts that its other groups do not name */
    SIM_HOST_ALL_META,
    SIM_HOST_JOURNAL, /* of several metadata servers */
    SIM_HOST_LEADER,
    SIM_HOST_STANDBY,
    SIM_HOST_GATEWAY, /* index */
    SIM_HOST_ALL_GATEWAYS,
    SIM_HOST_SPARE,
    SIM_HOST_NOBODY /* a role that no server had when it was resolved; index: the kind of that role */
};

struct sim_host_ref {
    uint8_t kind;   /* enum sim_host_kind */
    uint16_t index; /* 0 is d1, c1, zone-0, site-0 */
};

static inline bool sim_host_ref_is_role(struct sim_host_ref ref)
{
    return ref.kind == SIM_HOST_LEADER || ref.kind == SIM_HOST_STANDBY || ref.kind == SIM_HOST_SPARE;
}

/* Gateways are clients of the cluster too. */
static inline bool sim_host_ref_is_client(struct sim_host_ref ref)
{
    return ref.kind == SIM_HOST_CLIENT || ref.kind == SIM_HOST_ALL_CLIENTS || ref.kind == SIM_HOST_GATEWAY ||
           ref.kind == SIM_HOST_ALL_GATEWAYS;
}

struct sim_host_refs {
    uint32_t count;
    struct sim_host_ref refs[SIM_HOST_REFS_MAX];
};

/* The numbers of hosts in a cluster. Hosts are always ordered as auth, meta, d1, d2, ..., c1, c2, ..., meta2, meta3, ...,
 * auth2. So a data server or client has the same number however many other servers there are. */
struct sim_host_counts {
    uint32_t data;
    uint32_t clients;
    uint32_t zones; /* 0 counts as 1 */
    uint32_t sites; /* 0 counts as 1 */
    const uint16_t
        *zone_of;      /* by sim_host_place; NULL: data server i (from 0) is in zone i mod zones, others in none */
    uint32_t metadata; /* servers; 0 counts as 1 */
    bool has_auth2;
    uint32_t gateways; /* so many of `clients`, the last ones, are the S3 gateways g1, g2, ... */
    uint32_t members;  /* of etcd, if any of them runs on one of these hosts; 0: none does */
};

/* A set of hosts, one bit for each in that order, SIM_HOSTS_MAX in all. */
#define SIM_DATA_MAX 4000   /* metadata can hold DFS_NODES_MAX; the rest of the 4096 is for the simulator */
#define SIM_CLIENTS_MAX 64  /* more than any test needs */
#define SIM_MOUNTS_ALL 1000 /* as a number of mounts: all, also those that a script adds */
#define SIM_GATEWAYS_MAX 4  /* they count as clients */
#define SIM_METADATA_MAX 5
#define SIM_AUTH_MAX 2
#define SIM_JOURNAL_PLACES_MAX 9 /* one for each member */
#define SIM_ETCD_MEMBERS_USUAL 3
#define SIM_HOSTS_MAX (SIM_AUTH_MAX + SIM_METADATA_MAX + SIM_DATA_MAX + SIM_CLIENTS_MAX + SIM_JOURNAL_PLACES_MAX)

struct sim_host_set {
    uint64_t words[(SIM_HOSTS_MAX + 63) / 64];
};

static inline bool sim_host_set_has(const struct sim_host_set *set, uint32_t host)
{
    return (set->words[host / 64] >> host % 64 & 1u) != 0;
}

static inline void sim_host_set_add(struct sim_host_set *set, uint32_t host)
{
    set->words[host / 64] |= UINT64_C(1) << host % 64;
}

static inline void sim_host_set_remove(struct sim_host_set *set, uint32_t host)
{
    set->words[host / 64] &= ~(UINT64_C(1) << host % 64);
}

uint32_t sim_host_set_count(const struct sim_host_set *set);

static inline uint32_t sim_metas_count(struct sim_host_counts counts)
{
    return counts.metadata > 0 ? counts.metadata : 1;
}

/* The number of the secondary auth server, if there is one. */
static inline uint32_t sim_host_auth2(struct sim_host_counts counts)
{
    return 1 + sim_metas_count(counts) + counts.data + counts.clients;
}

/* All hosts with machines. */
static inline uint32_t sim_hosts_count(struct sim_host_counts counts)
{
    return sim_host_auth2(counts) + counts.has_auth2;
}

/* The number of the journal that several metadata servers share: the next one after all hosts. */
static inline uint32_t sim_host_journal(struct sim_host_counts counts)
{
    return sim_hosts_count(counts);
}

/* How many places the journal has, from that number on. Members share one only in an external etcd on one site. */
static inline uint32_t sim_journal_places(struct sim_host_counts counts)
{
    if (sim_metas_count(counts) == 1)
        return 0;
    if (counts.members > 0)
        return counts.members;
    return counts.sites > 1 ? SIM_ETCD_MEMBERS_USUAL : 1;
}

/* Where the members of etcd run, by the journal's places. */
#define SIM_OWN_HOST UINT32_MAX /* a witness, or a member of an external etcd; member i is in site i mod sites */
struct sim_etcd {
    uint32_t places;
    uint32_t hosts[SIM_JOURNAL_PLACES_MAX]; /* numbers */
    uint32_t failed;                        /* further members, which never run */
};

/* All that links and partitions reach. */
static inline uint32_t sim_places_count(struct sim_host_counts counts)
{
    return sim_hosts_count(counts) + sim_journal_places(counts);
}

/* The number of metadata server `index`, from 0. */
static inline uint32_t sim_host_meta(struct sim_host_counts counts, uint32_t index)
{
    return index == 0 ? 1 : 1 + counts.data + counts.clients + index;
}

static inline bool sim_host_is_meta(struct sim_host_counts counts, uint32_t number)
{
    return number == 1 || (number > 1 + counts.data + counts.clients && number < sim_host_auth2(counts));
}

static inline bool sim_host_is_auth(struct sim_host_counts counts, uint32_t number)
{
    return number == 0 || (counts.has_auth2 && number == sim_host_auth2(counts));
}

/* The place of the host with this number in a list of all hosts. It stays the same when the cluster gets fewer servers or
 * clients. The second function returns the length of such a list. */
static inline uint32_t sim_host_place(struct sim_host_counts counts, uint32_t number)
{
    if (number < 2)
        return number;
    if (sim_host_is_auth(counts, number))
        return 1 + SIM_METADATA_MAX + SIM_CLIENTS_MAX;
    if (number >= 2 + counts.data + counts.clients)
        return number - counts.data - counts.clients + SIM_CLIENTS_MAX;
    return number < 2 + counts.data ? SIM_METADATA_MAX + SIM_CLIENTS_MAX + number : number - counts.data;
}

static inline uint32_t sim_host_places(struct sim_host_counts counts)
{
    return SIM_AUTH_MAX + SIM_METADATA_MAX + SIM_CLIENTS_MAX + counts.data;
}

/* Returns the zone of the host with this number. */
#define SIM_ZONE_NONE UINT16_MAX
uint32_t sim_host_zone(struct sim_host_counts counts, uint32_t number);

/* Data servers that share an IP address; each listens on its own port. */
#define SIM_PER_HOST_MAX 16

/* The place of a data server among those that share its address, if `per_host` of a zone do. *ret_first: the number of
 * the one in place 0. All other hosts are alone. */
uint32_t sim_host_slot(struct sim_host_counts counts, uint32_t per_host, uint32_t number, uint32_t *ret_first);

/* Returns its site: that of its zone, which is zone mod sites. Without a zone, client i, metadata server i and auth
 * server i (from 0) are in site i mod sites. */
uint32_t sim_host_site(struct sim_host_counts counts, uint32_t number);

/* Whether one of the references stands for this whole site, and so for the members of the journal in it. */
bool sim_host_refs_include_site(const struct sim_host_refs *refs, uint32_t site);

/* Reads "d3" as DATA 2, "zone-1" as ZONE 1. false: it names no host and no set. */
bool sim_host_ref_parse(const char *text, struct sim_host_ref *ret_ref);

/* Prints the name into at least SIM_HOST_NAME_BYTES. */
#define SIM_HOST_NAME_BYTES 16
void sim_host_ref_print(struct sim_host_ref ref, char *text);

/* Tells whether the cluster has it. */
bool sim_host_ref_is_there(struct sim_host_ref ref, struct sim_host_counts counts);

/* Adds the hosts to the set; REST adds none. A role adds every metadata server, because any of them may get it. */
void sim_host_refs_expand(const struct sim_host_refs *refs, struct sim_host_counts counts, struct sim_host_set *set);

/* Fills `sets` with the hosts of each group of a partition. A host that two groups name is in the first. A host that
 * none names is in the group with REST. */
void sim_host_groups_expand(const struct sim_host_refs *groups, uint32_t count, struct sim_host_counts counts,
                            struct sim_host_set *sets);

/* Adds a reference, for code that makes scenarios. Asserts that there is room. */
void sim_host_refs_add(struct sim_host_refs *refs, enum sim_host_kind kind, uint32_t index);

/* Adds the host with this number. */
void sim_host_refs_add_number(struct sim_host_refs *refs, struct sim_host_counts counts, uint32_t number);

#endif
