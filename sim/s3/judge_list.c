/*
 * s3_list: a page is ordered, and continues the previous one. Each entry existed during the request, with its ETag and
 * size. Each key that existed during the whole request is there, or in a common prefix, or beyond the page's end.
 */
#include "sim/s3/internal.h"

#include "core/base/mem.h"
#include "sim/workload/kernel.h"
#include "sim/workload/workload.h"

#include <stdlib.h>
#include <string.h>

struct page {
    struct sim_s3_request *request;
    const char **entries; /* keys and common prefixes */
    size_t count;
    const char *last; /* the greatest */
};

/* The key, or the common prefix that stands for it. NULL: the listing does not cover it. */
static const char *entry_of(const struct sim_s3_request *request, const char *key)
{
    const struct sim_s3_listing *listing = &request->listing;
    const size_t bytes = strlen(listing->prefix);

    if (strncmp(key, listing->prefix, bytes) != 0)
        return NULL;
    const char *found = listing->delimiter != NULL ? strstr(key + bytes, listing->delimiter) : NULL;
    const size_t kept = found != NULL ? (size_t)(found - key) + strlen(listing->delimiter) : strlen(key);
    const char *entry = sim_s3_print(&request->s3->arena, "%.*s", (int)kept, key);

    return strcmp(entry, listing->after) > 0 ? entry : NULL;
}

static bool had_object(const struct sim_s3_request *request, const char *path, const char *contents)
{
    const char *from_etag = contents;
    const char *etag = sim_s3_element_next(request, &from_etag, "ETag");
    const char *size = sim_s3_element_next(request, &contents, "Size");

    if (path[strlen(path) - 1] == '/')
        return sim_s3_was(request, path, SIM_S3_EXPLICIT);
    for (size_t state = request->from; state <= request->to && etag != NULL && size != NULL; state++) {
        const struct sim_s3_name *name = sim_s3_at(&request->s3->history, state, path);
        const struct sim_s3_file *file = name->file;

        if (file != NULL && sim_s3_etag_fits(request, path, file, etag) && file->size == strtoull(size, NULL, 10)) {
            sim_s3_judge_finished(request, name);
            return true;
        }
    }
    return false;
}

static bool had_prefix(const struct sim_s3_request *request, const char *prefix)
{
    for (size_t state = request->from; state <= request->to; state++) {
        const struct sim_s3_state *in = &request->s3->history.states[state];

        for (size_t i = 0; i < in->count; i++) {
            if (strncmp(in->names[i].path, prefix, strlen(prefix)) == 0)
                return true;
        }
    }
    return false;
}

static void read_entries(struct page *page, bool are_prefixes)
{
    const struct sim_s3_request *request = page->request;
    const char *at = (const char *)request->exchange.bytes;
    const char *previous = "";

    for (const char *text; (text = sim_s3_element_next(request, &at, are_prefixes ? "CommonPrefixes" : "Contents"));) {
        const char *inner = text;
        const char *key = sim_s3_element_next(request, &inner, are_prefixes ? "Prefix" : "Key");
        const char *entry = key == NULL ? NULL : entry_of(request, key);

        if (entry == NULL || strcmp(entry, key) != 0 || strcmp(key, previous) <= 0) {
            sim_s3_violation(request, "s3_list", "lists \"%s\" out of place, after \"%s\" with the prefix \"%s\"", text,
                             previous[0] != '\0' ? previous : request->listing.after, request->listing.prefix);
            continue;
        }
        const char *path = sim_s3_path(request->s3, request->bucket, key);

        if (are_prefixes ? !had_prefix(request, path) : !had_object(request, path, text))
            sim_s3_violation(request, "s3_list", "lists what did not exist during the request: %s", text);
        page->entries = dfs_grow_array(page->entries, page->count, sizeof *page->entries);
        page->entries[page->count++] = previous = key;
        page->last = strcmp(key, page->last) > 0 ? key : page->last;
    }
}

static bool lacks(const struct page *page, const char *path)
{
    const struct sim_s3_request *request = page->request;
    const char *entry = entry_of(request, path + strlen(request->bucket_path));

    if (entry == NULL || (request->listing.is_truncated && strcmp(entry, page->last) > 0))
        return false;
    for (size_t i = 0; i < page->count; i++) {
        if (strcmp(page->entries[i], entry) == 0)
            return false;
    }
    return true;
}

static void find_omissions(const struct page *page)
{
    const struct sim_s3_request *request = page->request;
    const struct sim_s3_state *first = &request->s3->history.states[request->from];

    for (size_t i = 0; i < first->count; i++) {
        const struct sim_s3_name *name = &first->names[i];

        if ((name->kind == SIM_S3_OBJECT || name->kind == SIM_S3_EXPLICIT) &&
            strncmp(name->path, request->bucket_path, strlen(request->bucket_path)) == 0 &&
            !sim_s3_was_not(request, name->path, name->kind) && lacks(page, name->path))
            sim_s3_violation(request, "s3_list", "omits %s, after \"%s\" with the prefix \"%s\"", name->path,
                             request->listing.after, request->listing.prefix);
    }
}

/* Nobody else changes the file that a program has just closed. Only its mount or a fault can lose it. */
static void find_closed(const struct page *page)
{
    const struct sim_s3_request *request = page->request;
    const struct sim_run *run = request->s3->run;

    for (uint32_t i = 0; i < run->cluster->options.mounts; i++) {
        if (sim_kernel_lost_since(sim_workload_kernels(run->workload)[i]) != DFS_NEVER)
            return;
    }
    if (request->closed != NULL && !sim_s3_has_fault(request->s3, SIM_FAULT_COUNT) && lacks(page, request->closed))
        sim_s3_violation(request, "s3_list", "omits %s, which a mount had closed before", request->closed);
}

void sim_s3_judge_page(struct sim_s3_request *request)
{
    struct sim_s3_listing *listing = &request->listing;
    struct page page = {.request = request, .last = listing->after};
    const char *is_truncated = sim_s3_element(request, "IsTruncated");
    const char *token = sim_s3_element(request, listing->is_version_2 ? "NextContinuationToken" : "NextMarker");

    listing->is_truncated = is_truncated != NULL && strcmp(is_truncated, "true") == 0;
    read_entries(&page, false);
    read_entries(&page, true);
    if (page.count > listing->limit)
        sim_s3_violation(request, "s3_list", "has %zu entries, but max-keys is %u", page.count, listing->limit);
    if (listing->is_truncated && token == NULL &&
        (listing->is_version_2 || listing->delimiter != NULL || page.count == 0))
        sim_s3_violation(request, "s3_list", "is truncated, and does not say where to continue");
    if (!sim_s3_was_not(request, request->bucket_path, SIM_S3_ABSENT))
        sim_s3_violation(request, "s3_list", "lists a bucket that did not exist");
    find_omissions(&page);
    find_closed(&page);
    listing->after = listing->is_version_2 || token == NULL ? page.last : token;
    listing->token = listing->is_version_2 ? token : NULL;
    dfs_free(page.entries);
}
