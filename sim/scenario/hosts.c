#include "sim/scenario/hosts.h"

#include "core/base/assert.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static const struct {
    const char *word;
    enum sim_host_kind kind;
} words[] = {
    {"auth", SIM_HOST_AUTH},           {"meta", SIM_HOST_META},       {"data", SIM_HOST_ALL_DATA},
    {"clients", SIM_HOST_ALL_CLIENTS}, {"all", SIM_HOST_ALL},         {"rest", SIM_HOST_REST},
    {"metadata", SIM_HOST_ALL_META},   {"journal", SIM_HOST_JOURNAL}, {"leader", SIM_HOST_LEADER},
    {"standby", SIM_HOST_STANDBY},     {"spare", SIM_HOST_SPARE},     {"gateways", SIM_HOST_ALL_GATEWAYS},
};

uint32_t sim_host_set_count(const struct sim_host_set *set)
{
    uint32_t count = 0;

    for (size_t i = 0; i < sizeof set->words / sizeof set->words[0]; i++)
        count += (uint32_t)__builtin_popcountll(set->words[i]);
    return count;
}

/* The cluster uses the same names for its zones. */
#define ZONE_PREFIX "zone-"
#define SITE_PREFIX "site-"
#define AUTH2 "auth2"
#define META_PREFIX "meta" /* of "meta2" */
static_assert(sizeof ZONE_PREFIX == sizeof SITE_PREFIX,
              "the parser assumes that ZONE_PREFIX and SITE_PREFIX have the same length");

/* Digits only, and few enough for an index. */
static bool is_number(const char *text)
{
    const size_t count = strlen(text);

    return count >= 1 && count <= 4 && strspn(text, "0123456789") == count;
}

bool sim_host_ref_parse(const char *text, struct sim_host_ref *ret_ref)
{
    for (size_t i = 0; i < sizeof words / sizeof words[0]; i++) {
        if (strcmp(words[i].word, text) == 0) {
            *ret_ref = (struct sim_host_ref){.kind = (uint8_t)words[i].kind};
            return true;
        }
    }
    if (strcmp(text, AUTH2) == 0) {
        *ret_ref = (struct sim_host_ref){.kind = SIM_HOST_AUTH, .index = 1};
        return true;
    }
    const bool is_site = strncmp(text, SITE_PREFIX, sizeof SITE_PREFIX - 1) == 0;

    if (is_site || strncmp(text, ZONE_PREFIX, sizeof ZONE_PREFIX - 1) == 0) {
        text += sizeof ZONE_PREFIX - 1;
        if (!is_number(text) || (text[0] == '0' && text[1] != '\0'))
            return false;
        *ret_ref = (struct sim_host_ref){.kind = is_site ? SIM_HOST_SITE : SIM_HOST_ZONE,
                                         .index = (uint16_t)strtoul(text, NULL, 10)};
        return true;
    }
    if (strncmp(text, META_PREFIX, sizeof META_PREFIX - 1) == 0) {
        text += sizeof META_PREFIX - 1;
        if (text[0] < '2' || text[0] > '9' || text[1] != '\0')
            return false;
        *ret_ref = (struct sim_host_ref){.kind = SIM_HOST_META, .index = (uint16_t)(text[0] - '1')};
        return true;
    }
    if ((text[0] != 'd' && text[0] != 'c' && text[0] != 'g') || text[1] == '0' || !is_number(text + 1))
        return false;
    *ret_ref = (struct sim_host_ref){.kind = text[0] == 'd'   ? SIM_HOST_DATA
                                             : text[0] == 'c' ? SIM_HOST_CLIENT
                                                              : SIM_HOST_GATEWAY,
                                     .index = (uint16_t)(strtoul(text + 1, NULL, 10) - 1)};
    return true;
}

void sim_host_ref_print(struct sim_host_ref ref, char *text)
{
    if (ref.kind == SIM_HOST_NOBODY)
        ref = (struct sim_host_ref){.kind = (uint8_t)ref.index};
    if (ref.kind == SIM_HOST_AUTH && ref.index == 1) {
        (void)snprintf(text, SIM_HOST_NAME_BYTES, AUTH2);
        return;
    }
    for (size_t i = 0; i < sizeof words / sizeof words[0]; i++) {
        if ((uint8_t)words[i].kind == ref.kind && (ref.kind != SIM_HOST_META || ref.index == 0)) {
            (void)snprintf(text, SIM_HOST_NAME_BYTES, "%s", words[i].word);
            return;
        }
    }
    if (ref.kind == SIM_HOST_ZONE || ref.kind == SIM_HOST_SITE) {
        (void)snprintf(text, SIM_HOST_NAME_BYTES, "%s%u", ref.kind == SIM_HOST_ZONE ? ZONE_PREFIX : SITE_PREFIX,
                       ref.index);
        return;
    }
    if (ref.kind == SIM_HOST_META) {
        (void)snprintf(text, SIM_HOST_NAME_BYTES, META_PREFIX "%u", ref.index + 1u);
        return;
    }
    (void)snprintf(text, SIM_HOST_NAME_BYTES, "%c%u",
                   ref.kind == SIM_HOST_DATA     ? 'd'
                   : ref.kind == SIM_HOST_CLIENT ? 'c'
                                                 : 'g',
                   ref.index + 1u);
}

static uint32_t zones_of(struct sim_host_counts counts)
{
    return counts.zones > 0 ? counts.zones : 1;
}

uint32_t sim_host_zone(struct sim_host_counts counts, uint32_t number)
{
    if (counts.zone_of != NULL)
        return counts.zone_of[sim_host_place(counts, number)];
    return number >= 2 && number < 2 + counts.data ? (number - 2) % zones_of(counts) : SIM_ZONE_NONE;
}

uint32_t sim_host_slot(struct sim_host_counts counts, uint32_t per_host, uint32_t number, uint32_t *ret_first)
{
    uint32_t before = 0;

    *ret_first = number;
    if (per_host <= 1 || number < 2 || number >= 2 + counts.data)
        return 0;
    for (uint32_t other = 2; other <= number; other++) {
        if (sim_host_zone(counts, other) == sim_host_zone(counts, number) && before++ % per_host == 0)
            *ret_first = other;
    }
    return (before - 1) % per_host;
}

static uint32_t sites_of(struct sim_host_counts counts)
{
    return counts.sites > 0 ? counts.sites : 1;
}

uint32_t sim_host_site(struct sim_host_counts counts, uint32_t number)
{
    const uint32_t zone = sim_host_zone(counts, number);

    if (zone != SIM_ZONE_NONE)
        return zone % sites_of(counts);
    if (sim_host_is_auth(counts, number))
        return number == 0 ? 0 : 1 % sites_of(counts);
    if (number >= 2 + counts.data + counts.clients)
        return (number - 1 - counts.data - counts.clients) % sites_of(counts);
    return number < 2 ? 0 : (number - 2 - counts.data) % sites_of(counts);
}

bool sim_host_ref_is_there(struct sim_host_ref ref, struct sim_host_counts counts)
{
    if (ref.kind == SIM_HOST_AUTH)
        return ref.index == 0 || counts.has_auth2;
    if (ref.kind == SIM_HOST_META)
        return ref.index < sim_metas_count(counts);
    if (ref.kind == SIM_HOST_JOURNAL || ref.kind == SIM_HOST_STANDBY)
        return sim_metas_count(counts) > 1;
    if (ref.kind == SIM_HOST_SPARE)
        return sim_metas_count(counts) > 2;
    if (ref.kind == SIM_HOST_DATA)
        return ref.index < counts.data;
    if (ref.kind == SIM_HOST_CLIENT)
        return ref.index < counts.clients - counts.gateways;
    if (ref.kind == SIM_HOST_GATEWAY || ref.kind == SIM_HOST_ALL_GATEWAYS)
        return ref.index < counts.gateways;
    if (ref.kind == SIM_HOST_ZONE)
        return ref.index < zones_of(counts);
    if (ref.kind == SIM_HOST_SITE)
        return ref.index < sites_of(counts);
    return true;
}

static uint32_t first_gateway(struct sim_host_counts counts)
{
    return 2 + counts.data + counts.clients - counts.gateways;
}

static void add_range(struct sim_host_set *set, uint32_t first, uint32_t count)
{
    for (uint32_t i = 0; i < count; i++)
        sim_host_set_add(set, first + i);
}

void sim_host_refs_expand(const struct sim_host_refs *refs, struct sim_host_counts counts, struct sim_host_set *set)
{
    for (uint32_t i = 0; i < refs->count; i++) {
        const struct sim_host_ref ref = refs->refs[i];

        if (!sim_host_ref_is_there(ref, counts))
            continue; /* the reader refuses it, but may expand it before */
        switch ((enum sim_host_kind)ref.kind) {
        case SIM_HOST_AUTH:
            sim_host_set_add(set, ref.index == 0 ? 0 : sim_host_auth2(counts));
            break;
        case SIM_HOST_META:
            sim_host_set_add(set, sim_host_meta(counts, ref.index));
            break;
        case SIM_HOST_ALL_META:
        case SIM_HOST_LEADER:
        case SIM_HOST_STANDBY:
        case SIM_HOST_SPARE:
            for (uint32_t m = 0; m < sim_metas_count(counts); m++)
                sim_host_set_add(set, sim_host_meta(counts, m));
            break;
        case SIM_HOST_JOURNAL:
            add_range(set, sim_host_journal(counts), sim_journal_places(counts));
            break;
        case SIM_HOST_DATA:
            sim_host_set_add(set, 2u + ref.index);
            break;
        case SIM_HOST_CLIENT:
            sim_host_set_add(set, 2 + counts.data + ref.index);
            break;
        case SIM_HOST_ALL_DATA:
            add_range(set, 2, counts.data);
            break;
        case SIM_HOST_ALL_CLIENTS:
            add_range(set, 2 + counts.data, counts.clients - counts.gateways);
            break;
        case SIM_HOST_GATEWAY:
            sim_host_set_add(set, first_gateway(counts) + ref.index);
            break;
        case SIM_HOST_ALL_GATEWAYS:
            add_range(set, first_gateway(counts), counts.gateways);
            break;
        case SIM_HOST_ALL:
            add_range(set, 0, sim_hosts_count(counts));
            break;
        case SIM_HOST_ZONE:
            for (uint32_t d = 0; d < counts.data; d++) {
                if (sim_host_zone(counts, 2 + d) == ref.index)
                    sim_host_set_add(set, 2 + d);
            }
            break;
        case SIM_HOST_SITE:
            for (uint32_t number = 0; number < sim_hosts_count(counts); number++) {
                if (sim_host_site(counts, number) == ref.index)
                    sim_host_set_add(set, number);
            }
            break;
        case SIM_HOST_REST:
        case SIM_HOST_NOBODY:
            break;
        }
    }
}

static bool says_rest(const struct sim_host_refs *refs)
{
    for (uint32_t i = 0; i < refs->count; i++) {
        if (refs->refs[i].kind == SIM_HOST_REST)
            return true;
    }
    return false;
}

bool sim_host_refs_include_site(const struct sim_host_refs *refs, uint32_t site)
{
    for (uint32_t i = 0; i < refs->count; i++) {
        if (refs->refs[i].kind == SIM_HOST_ALL || (refs->refs[i].kind == SIM_HOST_SITE && refs->refs[i].index == site))
            return true;
    }
    return false;
}

/* Adds those hosts of `from` to `set` that are in no set yet, and notes them in `taken`. */
static void take_free(struct sim_host_set *set, const struct sim_host_set *from, struct sim_host_set *taken)
{
    for (size_t i = 0; i < sizeof set->words / sizeof set->words[0]; i++) {
        set->words[i] |= from->words[i] & ~taken->words[i];
        taken->words[i] |= from->words[i];
    }
}

void sim_host_groups_expand(const struct sim_host_refs *groups, uint32_t count, struct sim_host_counts counts,
                            struct sim_host_set *sets)
{
    struct sim_host_set taken = {{0}};
    struct sim_host_set all = {{0}};

    add_range(&all, 0, sim_places_count(counts));
    memset(sets, 0, count * sizeof *sets);
    for (uint32_t g = 0; g < count; g++) {
        struct sim_host_set named = {{0}};

        sim_host_refs_expand(&groups[g], counts, &named);
        for (uint32_t member = 0; member < sim_journal_places(counts); member++) {
            if (sim_host_refs_include_site(&groups[g], member % sites_of(counts)))
                sim_host_set_add(&named, sim_host_journal(counts) + member);
        }
        take_free(&sets[g], &named, &taken);
    }
    for (uint32_t g = 0; g < count; g++) {
        if (says_rest(&groups[g]))
            take_free(&sets[g], &all, &taken);
    }
}

void sim_host_refs_add(struct sim_host_refs *refs, enum sim_host_kind kind, uint32_t index)
{
    DFS_ASSERT(refs->count < SIM_HOST_REFS_MAX && index < SIM_HOSTS_MAX);
    refs->refs[refs->count++] = (struct sim_host_ref){.kind = (uint8_t)kind, .index = (uint16_t)index};
}

void sim_host_refs_add_number(struct sim_host_refs *refs, struct sim_host_counts counts, uint32_t number)
{
    const uint32_t first_client = 2 + counts.data;

    if (number < 2)
        sim_host_refs_add(refs, number == 0 ? SIM_HOST_AUTH : SIM_HOST_META, 0);
    else if (number < first_client)
        sim_host_refs_add(refs, SIM_HOST_DATA, number - 2);
    else if (number < first_gateway(counts))
        sim_host_refs_add(refs, SIM_HOST_CLIENT, number - first_client);
    else if (number < first_client + counts.clients)
        sim_host_refs_add(refs, SIM_HOST_GATEWAY, number - first_gateway(counts));
    else if (number >= sim_host_journal(counts))
        sim_host_refs_add(refs, SIM_HOST_JOURNAL, 0);
    else if (sim_host_is_auth(counts, number))
        sim_host_refs_add(refs, SIM_HOST_AUTH, 1);
    else
        sim_host_refs_add(refs, SIM_HOST_META, number + 1 - first_client - counts.clients);
}
