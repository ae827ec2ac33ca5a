/*
 * Searches for an order of all name steps that respects their times and explains their results (Wing and Gong's
 * algorithm, with Lowe's cache of visited configurations).
 *
 * A new file is reserved: its name is taken, but only the hosts that created it see it. It is published by a step of
 * its own, between the first call that may have committed it and the first that certainly has. A step with an unknown
 * outcome may happen at any later time, or never.
 */
#include "sim/posix/history.h"

#include <stdlib.h>
#include <string.h>

#define PUBLISH SIM_POSIX_FSYNC
#define ABANDON SIM_POSIX_CLOSE
#define COUNT_LINKS SIM_POSIX_READ

/* The entry that a step with an unknown outcome has made, until a later step finds it. Its low bits are the step's
 * index. */
#define UNSEEN (UINT64_C(1) << 63)

/* The search gives up after so many configurations. */
#define VISITS_MAX ((size_t)1 << 20)

struct slot {
    uint64_t entry;   /* 0: the name is free */
    uint64_t holders; /* bits of the hosts that share its reservation; 0: it is published */
    uint64_t type;    /* enum sim_posix_type, without padding */
    uint64_t unseen;  /* what `entry` was until a holder found it; 0: the file was published by then */
};

/* Row 0 is the top directory, and the others are its subdirectories. */
struct tree {
    struct slot rows[1 + SIM_POSIX_SUBDIRECTORIES][SIM_POSIX_NAMES];
};

struct event {
    struct sim_posix_step step;
    uint64_t host; /* as a bit; 0: a client without a session */
    bool is_exclusive;
    bool is_optional;
    uint64_t bit;        /* identifies one of the first 64 optional events; 0: any other */
    uint64_t first_seen; /* when the first step that returned this entry ended */
    uint64_t doubters;   /* hosts that may have lost their reservation of this entry */
    struct event *previous;
    struct event *next; /* among those that are not ordered yet */
};

struct choice {
    struct tree tree; /* before it */
    struct event *event;
    bool is_forced;
};

struct configuration {
    uint64_t hash; /* of the tree and the ordered events without a bit; 0: an empty slot */
    uint64_t used; /* the bits of the other ordered events */
};

struct search {
    const struct sim_posix_history *history;
    struct event *events;
    size_t count;
    struct event head;
    size_t required;  /* events that are not optional and not ordered yet */
    uint64_t ordered; /* a hash of the set of ordered events without a bit */
    uint64_t used;    /* the bits of the other ordered events */
    struct choice *choices;
    size_t depth;
    struct configuration *visited;
    size_t visited_room;
    size_t visited_count;
    const struct event *obstacle; /* the latest event that could not be ordered */
};

/* The model -------------------------------------------------------------------------------------------------------- */

static struct slot *row_of(struct tree *tree, uint8_t name)
{
    return tree->rows[1 + name - SIM_POSIX_FILES];
}

/* NULL: the directory has been removed. */
static struct slot *slot_at(struct tree *tree, uint64_t parent, uint8_t name)
{
    if (parent == 0)
        return &tree->rows[0][name];
    for (uint8_t i = SIM_POSIX_FILES; i < SIM_POSIX_NAMES; i++) {
        if (tree->rows[0][i].entry == parent)
            return &row_of(tree, i)[name];
    }
    return NULL;
}

static bool is_visible(const struct slot *slot, const struct event *event)
{
    return slot != NULL && slot->entry != 0 && (slot->holders == 0 || (slot->holders & event->host) != 0);
}

/* A host whose session has ended no longer sees its reservations. */
static bool may_be_invisible(const struct search *search, const struct slot *slot, const struct event *event)
{
    if (!is_visible(slot, event))
        return true;
    if (slot->holders == 0 || event->step.ended < search->history->faults_from)
        return false;
    for (size_t i = 0; i < search->count; i++) {
        const struct event *other = &search->events[i];

        if (other->step.kind == ABANDON && other->step.entry == slot->entry && (other->doubters & event->host) != 0)
            return true;
    }
    return false;
}

static bool has_children(struct tree *tree, uint8_t name)
{
    for (uint8_t i = 0; name >= SIM_POSIX_FILES && i < SIM_POSIX_FILES; i++) {
        if (row_of(tree, name)[i].entry != 0)
            return true;
    }
    return false;
}

/* Returns the number of its names, and in *ret_slot one of them or NULL. */
static uint32_t names_of(const struct tree *tree, uint64_t entry, const struct slot **ret_slot)
{
    uint32_t count = 0;

    *ret_slot = NULL;
    for (size_t row = 0; row <= SIM_POSIX_SUBDIRECTORIES; row++) {
        for (const struct slot *slot = tree->rows[row]; slot < tree->rows[row] + SIM_POSIX_FILES; slot++) {
            count += slot->entry == entry;
            *ret_slot = slot->entry == entry ? slot : *ret_slot;
        }
    }
    return count;
}

static const struct sim_posix_call *call_of(const struct search *search, const struct event *event)
{
    return &search->history->calls[event->step.call];
}

static enum sim_posix_type type_made_by(enum sim_posix_kind kind)
{
    return kind == SIM_POSIX_MKFIFO ? SIM_POSIX_FIFO : kind == SIM_POSIX_BIND ? SIM_POSIX_SOCKET : SIM_POSIX_ORDINARY;
}

static uint64_t new_entry(const struct search *search, const struct event *event)
{
    return event->step.entry != 0 ? event->step.entry : UNSEEN | (uint64_t)(event - search->events);
}

/* Whether the slot holds the entry that the step has returned, if it has returned one. */
static bool identify(const struct search *search, struct slot *slot, const struct event *event)
{
    if (event->step.entry == 0)
        return true;
    if ((slot->entry & UNSEEN) != 0 && search->events[slot->entry & ~UNSEEN].step.began < event->first_seen) {
        slot->unseen = slot->holders != 0 ? slot->entry : 0;
        slot->entry = event->step.entry;
    }
    return slot->entry == event->step.entry;
}

static bool has_result(const struct event *event, enum sim_posix_result result)
{
    return event->is_optional ? result == SIM_POSIX_OK : event->step.result == result;
}

static bool apply_make(const struct search *search, struct slot *slot, const struct event *event)
{
    const bool is_create = event->step.kind == SIM_POSIX_OPEN;

    if (slot == NULL)
        return has_result(event, SIM_POSIX_NOT_FOUND);
    /* Entries are never reused, and never change their type. */
    if (slot->entry == 0 || (event->step.kind == SIM_POSIX_PUT && slot->type != SIM_POSIX_ORDINARY)) {
        *slot = (struct slot){.entry = new_entry(search, event),
                              .holders = is_create ? event->host : 0,
                              .type = type_made_by(event->step.kind)};
        return has_result(event, SIM_POSIX_OK) && (event->step.entry == 0 || event->step.began < event->first_seen);
    }
    if (event->is_exclusive || slot->type != SIM_POSIX_ORDINARY)
        return has_result(event, SIM_POSIX_EXISTS);
    if (slot->holders != 0)
        slot->holders = is_create ? slot->holders | event->host : 0;
    return has_result(event, SIM_POSIX_OK) && identify(search, slot, event);
}

static bool apply_rename(const struct search *search, struct tree *tree, struct slot *from, const struct event *event)
{
    const struct sim_posix_step *step = &event->step;
    struct slot *to = slot_at(tree, step->to_parent, step->to_name);

    if (has_result(event, SIM_POSIX_NOT_FOUND))
        return to == NULL || may_be_invisible(search, from, event);
    if (to == NULL || !is_visible(from, event))
        return false;
    if (to->entry != 0 && event->is_exclusive)
        return has_result(event, SIM_POSIX_EXISTS);
    if (to->entry == from->entry) /* both names stay */
        return has_result(event, SIM_POSIX_OK);
    if (has_children(tree, step->to_name))
        return has_result(event, SIM_POSIX_NOT_EMPTY);
    if (step->name >= SIM_POSIX_FILES) {
        memcpy(row_of(tree, step->to_name), row_of(tree, step->name), sizeof tree->rows[0]);
        memset(row_of(tree, step->name), 0, sizeof tree->rows[0]);
    }
    *to = *from;
    *from = (struct slot){.entry = 0};
    return has_result(event, SIM_POSIX_OK);
}

static void swap(struct slot *a, struct slot *b)
{
    const struct slot kept = *a;

    *a = *b;
    *b = kept;
}

static bool is_published(const struct slot *slot)
{
    return slot != NULL && slot->entry != 0 && slot->holders == 0;
}

static bool apply_exchange(const struct search *search, struct tree *tree, struct slot *from, const struct event *event)
{
    const struct sim_posix_step *step = &event->step;
    struct slot *to = slot_at(tree, step->to_parent, step->to_name);

    if (has_result(event, SIM_POSIX_NOT_FOUND))
        return may_be_invisible(search, from, event) || may_be_invisible(search, to, event);
    if (!is_published(from) || !is_published(to))
        return false;
    for (size_t i = 0; step->name >= SIM_POSIX_FILES && i < SIM_POSIX_FILES; i++)
        swap(&row_of(tree, step->name)[i], &row_of(tree, step->to_name)[i]);
    swap(from, to);
    return has_result(event, SIM_POSIX_OK);
}

/* The source is an inode, whatever names it has by now. */
static bool apply_link(const struct search *search, struct tree *tree, const struct event *event)
{
    struct slot *to = slot_at(tree, event->step.to_parent, event->step.to_name);
    const struct slot *from;

    (void)names_of(tree, event->step.source, &from);
    if (has_result(event, SIM_POSIX_NOT_FOUND))
        return to == NULL || may_be_invisible(search, from, event);
    if (to != NULL && to->entry != 0)
        return has_result(event, SIM_POSIX_EXISTS);
    if (to == NULL || !is_published(from))
        return false;
    *to = *from;
    return has_result(event, SIM_POSIX_OK) && identify(search, to, event);
}

static bool has_link_count(const struct search *search, const struct tree *tree, const struct event *event)
{
    const uint32_t links = call_of(search, event)->links;
    const struct slot *slot;

    return names_of(tree, event->step.entry, &slot) == links || (links == 0 && may_be_invisible(search, slot, event));
}

static bool is_reservation_of(const struct slot *slot, uint64_t entry)
{
    return slot != NULL && slot->holders != 0 && (slot->entry == entry || slot->unseen == entry);
}

static void apply_to_reservation(struct tree *tree, const struct sim_posix_step *step)
{
    for (size_t row = 0; row <= SIM_POSIX_SUBDIRECTORIES; row++) {
        for (struct slot *slot = tree->rows[row]; slot < tree->rows[row] + SIM_POSIX_FILES; slot++) {
            if (is_reservation_of(slot, step->entry))
                *slot = (struct slot){.entry = step->kind == PUBLISH ? slot->entry : 0};
        }
    }
}

/* false: the event cannot happen in this tree, which is then undefined. */
static bool apply(const struct search *search, struct tree *tree, const struct event *event)
{
    const struct sim_posix_step *step = &event->step;
    struct slot *slot = slot_at(tree, step->parent, step->name);

    switch ((int)step->kind) {
    case PUBLISH:
    case ABANDON:
        apply_to_reservation(tree, step);
        return true;
    case COUNT_LINKS:
        return has_link_count(search, tree, event);
    case SIM_POSIX_LINK:
        return apply_link(search, tree, event);
    case SIM_POSIX_EXCHANGE:
        return apply_exchange(search, tree, slot, event);
    case SIM_POSIX_OPEN:
    case SIM_POSIX_MKFIFO:
    case SIM_POSIX_BIND:
    case SIM_POSIX_MKDIR:
    case SIM_POSIX_PUT:
        return apply_make(search, slot, event);
    case SIM_POSIX_RENAME:
    case SIM_POSIX_MOVE:
        return apply_rename(search, tree, slot, event);
    default:
        break;
    }
    if (has_result(event, SIM_POSIX_NOT_FOUND))
        return may_be_invisible(search, slot, event);
    if (!is_visible(slot, event))
        return false;
    if (step->kind == SIM_POSIX_STAT)
        return has_result(event, SIM_POSIX_OK) && slot->type == step->type && identify(search, slot, event);
    if (has_children(tree, step->name))
        return has_result(event, SIM_POSIX_NOT_EMPTY);
    *slot = (struct slot){.entry = 0};
    return has_result(event, SIM_POSIX_OK);
}

/* Events ----------------------------------------------------------------------------------------------------------- */

static uint64_t earlier(uint64_t a, uint64_t b)
{
    return a < b ? a : b;
}

/* The kernel updates its name cache when it gets the reply to its own change, and FUSE cannot invalidate a name while
 * the change holds the directory's lock. Until then, a cached lookup counts as concurrent with that change. */
static uint64_t cached_since(const struct sim_posix_history *history, const struct sim_posix_step *lookup)
{
    for (const struct sim_posix_step *step = history->steps; step < history->steps + history->steps_count; step++) {
        const bool moves = step->kind == SIM_POSIX_RENAME || step->kind == SIM_POSIX_EXCHANGE;
        const bool is_source = step->parent == lookup->parent && step->name == lookup->name;
        const bool is_target = step->to_parent == lookup->parent && step->to_name == lookup->name;

        if ((moves ? is_source || is_target : step->kind == SIM_POSIX_RMDIR && is_source) &&
            history->calls[step->call].host == history->calls[lookup->call].host && step->began < lookup->began &&
            step->ended > lookup->began)
            return step->began;
    }
    return lookup->began;
}

static void add_step(struct search *search, const struct sim_posix_step *step)
{
    const struct sim_posix_history *history = search->history;
    const struct sim_posix_call *call = &history->calls[step->call];
    struct event event = {.step = *step,
                          .host = step->kind >= SIM_POSIX_PUT ? 0 : UINT64_C(1) << call->host,
                          .is_exclusive = step->kind == SIM_POSIX_MKDIR ||
                                          type_made_by(step->kind) != SIM_POSIX_ORDINARY ||
                                          (call->request.flags & SIM_POSIX_EXCLUSIVE) != 0,
                          .is_optional = step->result >= SIM_POSIX_FAILED,
                          .first_seen = SIM_POSIX_NEVER};

    if (event.is_optional && step->kind == SIM_POSIX_STAT)
        return;
    if (step->is_cached)
        event.step.began = cached_since(history, step);
    for (size_t i = 0; i < history->steps_count && step->entry != 0; i++) {
        if (history->steps[i].entry == step->entry)
            event.first_seen = earlier(event.first_seen, history->steps[i].ended);
    }
    search->events[search->count++] = event;
}

/* A host learns from the reply which file its own change has unlinked. Until then it may show the earlier count. */
static void add_link_count(struct search *search, const struct sim_posix_call *stat)
{
    const struct sim_posix_history *history = search->history;
    struct sim_posix_step count = {.kind = COUNT_LINKS,
                                   .call = (uint32_t)(stat - history->calls),
                                   .began = stat->began,
                                   .ended = stat->ended,
                                   .entry = stat->entry};

    for (const struct sim_posix_step *step = history->steps; step < history->steps + history->steps_count; step++) {
        if ((step->kind == SIM_POSIX_UNLINK || step->kind == SIM_POSIX_RENAME || step->kind == SIM_POSIX_LINK) &&
            history->calls[step->call].host == stat->host &&
            (step->ended > stat->began || step->result == SIM_POSIX_FAILED))
            count.began = earlier(count.began, step->began);
    }
    add_step(search, &count);
}

/* The first time at which the host of this create may have committed the file. */
static uint64_t may_publish_at(const struct sim_posix_history *history, const struct sim_posix_step *create)
{
    const uint32_t host = history->calls[create->call].host;
    const uint64_t at = sim_posix_may_commit_at(history, host, create->entry, create->ended);

    for (const struct sim_posix_call *call = history->calls; call < history->calls + history->calls_count; call++) {
        if (call->entry == create->entry && call->request.kind == SIM_POSIX_WRITE &&
            (sim_posix_open_flags(history, call) & SIM_POSIX_APPENDS) != 0)
            return earlier(at, call->began);
    }
    return at;
}

static struct event *reservation_event(struct search *search, enum sim_posix_kind kind, const struct event *create)
{
    const uint64_t entry = new_entry(search, create);
    struct event *event = search->events;

    while (event < search->events + search->count && (event->step.kind != kind || event->step.entry != entry))
        event++;
    if (event == search->events + search->count) {
        search->count++;
        event->step = (struct sim_posix_step){.kind = kind,
                                              .call = create->step.call,
                                              .entry = entry,
                                              .began = SIM_POSIX_NEVER,
                                              .ended = SIM_POSIX_NEVER};
        event->is_optional = true;
    }
    return event;
}

/* Adds the events that may end the reservation which a create has made or joined. */
static void add_reservation(struct search *search, const struct event *create)
{
    const struct sim_posix_history *history = search->history;
    const struct sim_posix_call *commit =
        create->is_optional ? NULL : sim_posix_next_commit(history, &history->calls[create->step.call]);

    if (!create->is_optional) {
        struct event *publish = reservation_event(search, PUBLISH, create);

        const struct sim_posix_call *open = &history->calls[create->step.call];

        publish->step.began =
            earlier(publish->step.began, open->is_posix ? create->step.began : may_publish_at(history, &create->step));
        if (sim_posix_shows_at_once(open))
            commit = open;
        /* An unlock commits only if something was written. */
        while (commit != NULL && commit->request.kind == SIM_POSIX_UNLOCK && commit->result == SIM_POSIX_OK)
            commit = sim_posix_next_commit(history, commit);
        if (commit != NULL && commit->result == SIM_POSIX_OK) {
            publish->step.ended = earlier(publish->step.ended, commit->ended);
            publish->is_optional = false;
            return;
        }
    } else if (history->calls[create->step.call].is_posix) {
        /* The request itself publishes the file, even if its reply is lost. */
        reservation_event(search, PUBLISH, create)->step.began = create->step.began;
    }
    struct event *abandon = reservation_event(search, ABANDON, create);

    abandon->step.began = earlier(abandon->step.began, create->step.began);
    abandon->doubters |= create->host;
}

static int by_beginning(const void *a, const void *b)
{
    const struct event *x = *(struct event *const *)a;
    const struct event *y = *(struct event *const *)b;

    return x->step.began != y->step.began ? (x->step.began > y->step.began) - (x->step.began < y->step.began)
                                          : (x > y) - (x < y);
}

static void link_events(struct search *search)
{
    struct event **sorted = sim_posix_alloc(search->count, sizeof(struct event *));
    struct event *last = &search->head;
    uint64_t bit = 1;

    for (size_t i = 0; i < search->count; i++) {
        sorted[i] = &search->events[i];
        search->required += !sorted[i]->is_optional;
        if (sorted[i]->is_optional) {
            sorted[i]->bit = bit;
            bit <<= 1;
        }
    }
    qsort(sorted, search->count, sizeof(struct event *), by_beginning);
    sorted[search->count] = &search->head;
    for (size_t i = 0; i <= search->count; i++) {
        last->next = sorted[i];
        sorted[i]->previous = last;
        last = sorted[i];
    }
    free(sorted);
}

/* The search ------------------------------------------------------------------------------------------------------- */

static uint64_t mix(uint64_t x)
{
    x = (x ^ x >> 30) * UINT64_C(0xbf58476d1ce4e5b9);
    x = (x ^ x >> 27) * UINT64_C(0x94d049bb133111eb);
    return x ^ x >> 31;
}

static uint64_t event_hash(const struct search *search, const struct event *event)
{
    return event->bit != 0 ? 0 : mix((uint64_t)(event - search->events) + 1);
}

/* An optional event has no deadline, so leaving it unused never hurts. A configuration is therefore redundant if the
 * same tree was reached with a subset of its optional events. */
static bool set_insert(struct configuration *set, size_t room, struct configuration added)
{
    size_t at = (size_t)(added.hash >> 1) % room;

    for (; set[at].hash != 0; at = (at + 1) % room) {
        if (set[at].hash == added.hash && (set[at].used & ~added.used) == 0)
            return false;
    }
    set[at] = added;
    return true;
}

/* false: this configuration was visited before, or is redundant. */
static bool visit(struct search *search, const struct tree *tree, const struct event *event)
{
    uint64_t hash = search->ordered ^ event_hash(search, event);

    for (size_t row = 0; row <= SIM_POSIX_SUBDIRECTORIES; row++) {
        for (size_t name = 0; name < SIM_POSIX_NAMES; name++)
            hash = mix(mix(hash + tree->rows[row][name].entry) + (tree->rows[row][name].type << 62) +
                       tree->rows[row][name].holders) +
                   tree->rows[row][name].unseen;
    }
    if (2 * search->visited_count >= search->visited_room) {
        const size_t room = 4 * search->visited_room + 1024;
        struct configuration *larger = sim_posix_alloc(room, sizeof *larger);

        for (size_t i = 0; i < search->visited_room; i++) {
            if (search->visited[i].hash != 0)
                (void)set_insert(larger, room, search->visited[i]);
        }
        free(search->visited);
        search->visited = larger;
        search->visited_room = room;
    }
    const bool is_new =
        set_insert(search->visited, search->visited_room, (struct configuration){hash | 1, search->used | event->bit});

    search->visited_count += is_new;
    return is_new;
}

/* The required event that ends first. Only those that began before then can be next. */
static struct event *most_urgent(const struct search *search)
{
    struct event *urgent = NULL;

    for (struct event *event = search->head.next;
         event != &search->head && (urgent == NULL || event->step.began < urgent->step.ended); event = event->next) {
        if (!event->is_optional && (urgent == NULL || event->step.ended < urgent->step.ended))
            urgent = event;
    }
    return urgent;
}

static bool only_observes(const struct event *event)
{
    return !event->is_optional && event->step.kind != PUBLISH &&
           (event->step.kind == SIM_POSIX_STAT || event->step.kind == COUNT_LINKS ||
            event->step.result != SIM_POSIX_OK);
}

static void order(struct search *search, struct tree *tree, const struct tree *after, struct event *event,
                  bool is_forced)
{
    search->choices[search->depth++] = (struct choice){.tree = *tree, .event = event, .is_forced = is_forced};
    *tree = *after;
    event->previous->next = event->next;
    event->next->previous = event->previous;
    search->ordered ^= event_hash(search, event);
    search->used ^= event->bit;
    search->required -= !event->is_optional;
}

static const struct choice *take_back(struct search *search, struct tree *tree)
{
    const struct choice *choice = &search->choices[--search->depth];
    struct event *event = choice->event;

    *tree = choice->tree;
    event->previous->next = event->next->previous = event;
    search->ordered ^= event_hash(search, event);
    search->used ^= event->bit;
    search->required += !event->is_optional;
    return choice;
}

/* An observation that fits the tree can be ordered at once, without loss of generality. */
static bool order_observation(struct search *search, struct tree *tree, uint64_t deadline)
{
    for (struct event *event = search->head.next; event != &search->head && event->step.began < deadline;
         event = event->next) {
        struct tree after = *tree;

        if (only_observes(event) && apply(search, &after, event) && memcmp(&after, tree, sizeof after) == 0) {
            order(search, tree, &after, event, true);
            return true;
        }
    }
    return false;
}

/* A choice that was tried before is skipped, because its configuration has been visited. */
static bool try_change(struct search *search, struct tree *tree, struct event *event)
{
    struct tree after = *tree;

    if (!apply(search, &after, event) || (event->is_optional && memcmp(&after, tree, sizeof after) == 0) ||
        !visit(search, &after, event))
        return false;
    order(search, tree, &after, event, false);
    return true;
}

/* Whether an event that can be next may need to see this reserved entry. Otherwise its publication can wait without
 * loss of generality. Publishing it too early may be refuted only hundreds of events later. */
static bool is_awaited(const struct search *search, struct tree *tree, uint64_t entry, uint64_t deadline)
{
    for (const struct event *event = search->head.next; event != &search->head && event->step.began < deadline;
         event = event->next) {
        if (event->step.kind == PUBLISH || event->step.kind == ABANDON || event->step.kind == COUNT_LINKS ||
            has_result(event, SIM_POSIX_NOT_FOUND))
            continue;
        const struct slot *slot = slot_at(tree, event->step.parent, event->step.name);
        const struct slot *to = slot_at(tree, event->step.to_parent, event->step.to_name);
        const bool exchanges = event->step.kind == SIM_POSIX_EXCHANGE;
        const struct slot *source = NULL;

        if (event->step.source != 0)
            (void)names_of(tree, event->step.source, &source);
        if ((is_reservation_of(slot, entry) && (exchanges || !is_visible(slot, event))) ||
            (exchanges && is_reservation_of(to, entry)) || is_reservation_of(source, entry))
            return true;
    }
    return false;
}

/* Events are ordered as late as possible, and optional ones only if nothing else works. */
static bool order_change(struct search *search, struct tree *tree, struct event *urgent)
{
    if (try_change(search, tree, urgent))
        return true;
    for (int optional = 0; optional <= 1; optional++) {
        for (struct event *event = search->head.next; event != &search->head && event->step.began < urgent->step.ended;
             event = event->next) {
            if (event->is_optional == optional &&
                (event->step.kind != PUBLISH || is_awaited(search, tree, event->step.entry, urgent->step.ended)) &&
                try_change(search, tree, event))
                return true;
        }
    }
    return false;
}

static enum sim_posix_verdict run_search(struct search *search)
{
    struct tree tree;

    memset(&tree, 0, sizeof tree);
    while (search->required > 0) {
        struct event *urgent = most_urgent(search);

        if (urgent->step.ended >= search->history->losses_from)
            break;
        if (search->visited_count > VISITS_MAX)
            return SIM_POSIX_UNDECIDED;
        if (order_observation(search, &tree, urgent->step.ended) || order_change(search, &tree, urgent))
            continue;
        if (search->obstacle == NULL || urgent->step.ended > search->obstacle->step.ended)
            search->obstacle = urgent;
        do {
            if (search->depth == 0)
                return SIM_POSIX_VIOLATED;
        } while (take_back(search, &tree)->is_forced);
    }
    return SIM_POSIX_HOLDS;
}

static void explain(const struct search *search, struct sim_posix_violation *ret)
{
    static const char *const results[] = {"success", "ENOENT", "EEXIST", "ENOTEMPTY", "EAGAIN"};
    const struct sim_posix_step *step = &search->obstacle->step;
    const struct sim_posix_call *call = call_of(search, search->obstacle);

    if (step->kind == COUNT_LINKS) {
        (void)sim_posix_violated(
            search->history, call, ret,
            "found that inode %llu has %u links; no order of the concurrent calls explains this result",
            (unsigned long long)step->entry, call->links);
        return;
    }

    (void)sim_posix_violated(
        search->history, call, ret,
        "returned %s (inode %llu) when it %s the file \"%c\"; no order of the concurrent calls explains this result",
        results[step->result], (unsigned long long)step->entry,
        step->kind == SIM_POSIX_STAT ? "looked up" : "tried to change", 'a' + step->name);
}

enum sim_posix_verdict sim_posix_check_names(const struct sim_posix_history *history, struct sim_posix_violation *ret)
{
    const size_t room = 3 * history->steps_count; /* a create adds up to two events, and a stat one */
    struct search search = {.history = history,
                            .events = sim_posix_alloc(room, sizeof *search.events),
                            .choices = sim_posix_alloc(room, sizeof *search.choices)};

    for (size_t i = 0; i < history->steps_count; i++)
        add_step(&search, &history->steps[i]);
    for (size_t i = 0, steps = search.count; i < steps; i++) {
        const struct event *event = &search.events[i];

        if (event->step.kind == SIM_POSIX_OPEN && has_result(event, SIM_POSIX_OK))
            add_reservation(&search, event);
    }
    for (const struct sim_posix_call *call = history->calls; call < history->calls + history->calls_count; call++) {
        if (sim_posix_is_file_stat(call))
            add_link_count(&search, call);
    }
    link_events(&search);
    const enum sim_posix_verdict verdict = run_search(&search);

    if (verdict != SIM_POSIX_HOLDS && search.obstacle != NULL)
        explain(&search, ret);
    free(search.events);
    free(search.choices);
    free(search.visited);
    return verdict;
}
