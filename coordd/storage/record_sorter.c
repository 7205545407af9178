/* record_sorter.c - see record_sorter.h. */
#define _GNU_SOURCE
#include "coordd/storage/record_sorter.h"

#include <stdlib.h>

#include "libcoord/base/check.h"

enum { PREFETCH_BYTES = 256, CACHE_LINE_BYTES = 64, RUN_RECORDS = 256 };

/* `record` is an offset in `chunks`, and `key` is an offset in `keys`. */
struct entry {
    uint32_t record, key, key_bytes;
};

static struct entry *entries_of(const struct record_sorter *s)
{
    return (void *)s->entries.data;
}

static size_t count_of(const struct record_sorter *s)
{
    return s->entries.length / sizeof(struct entry);
}

struct chunk_record record_sorter_at(const struct record_sorter *s, size_t index)
{
    CHECK(index < count_of(s));
    uint32_t offset = entries_of(s)[index].record;
    struct reader reader = reader_of(slice_of(s->chunks.data + offset, s->chunks.length - offset));
    struct chunk_record record;

    CHECK(chunk_next(&reader, &record));
    /* Prefetch the next record, which is rarely in the CPU's cache. */
    if (index + 1 < count_of(s)) {
        size_t next = entries_of(s)[index + 1].record;

        for (size_t at = next; at < next + PREFETCH_BYTES && at < s->chunks.length;
             at += CACHE_LINE_BYTES)
            __builtin_prefetch(s->chunks.data + at);
    }
    return record;
}

static struct slice key_of(const struct record_sorter *s, const struct entry *e)
{
    return slice_of(e->key_bytes == 0 ? NULL : s->keys.data + e->key, e->key_bytes);
}

static int compare(const void *first, const void *second, void *sorter)
{
    const struct entry *a = first, *b = second;
    int order = slice_compare(key_of(sorter, a), key_of(sorter, b));

    return order != 0 ? order : (a->record > b->record) - (a->record < b->record);
}

void record_sorter_add(struct record_sorter *s, struct slice chunk)
{
    struct reader reader = reader_of(chunk);
    uint32_t offset = (uint32_t)s->chunks.length;

    buffer_put(&s->chunks, chunk.data, chunk.length);
    CHECK(s->chunks.length <= UINT32_MAX);
    for (struct chunk_record record; chunk_next(&reader, &record);) {
        struct entry entry = {offset, (uint32_t)s->keys.length, (uint32_t)record.key.length};

        buffer_put(&s->keys, record.key.data, record.key.length);
        if (!s->unordered && count_of(s) > 0)
            s->unordered = compare(&entries_of(s)[count_of(s) - 1], &entry, s) > 0;
        buffer_put(&s->entries, &entry, sizeof entry);
        offset = (uint32_t)(s->chunks.length - reader.left);
    }
    CHECK(reader_done(&reader));
}

size_t record_sorter_bytes(const struct record_sorter *s)
{
    return s->chunks.length + s->keys.length + s->entries.length;
}

/* Keeps the last of the sorted entries of each key, and returns their number. */
static size_t drop_superseded(struct record_sorter *s)
{
    struct entry *e = entries_of(s);
    size_t count = count_of(s), kept = 0;

    for (size_t i = 0; i < count; i++)
        if (i + 1 == count || slice_compare(key_of(s, &e[i]), key_of(s, &e[i + 1])) != 0)
            e[kept++] = e[i];
    return kept;
}

/* Appends the sorted entries in runs, with the middle run first. SQLite compares a new key with the
 * next higher row, and copies that row's whole value to do so. In one ascending run, a million keys
 * could all have the same row of several MiB above them. In this order, only a logarithmic number
 * of runs lies beside any old row. */
static void put_runs(struct buffer *to, const struct entry *sorted, size_t count)
{
    if (count == 0)
        return;
    size_t start = (count - 1) / RUN_RECORDS / 2 * RUN_RECORDS;
    size_t end = count - start < RUN_RECORDS ? count : start + RUN_RECORDS;

    buffer_put(to, sorted + start, (end - start) * sizeof *sorted);
    put_runs(to, sorted, start);
    put_runs(to, sorted + end, count - end);
}

size_t record_sorter_sort(struct record_sorter *s)
{
    if (s->unordered) {
        struct buffer runs = BUFFER_INIT;

        qsort_r(entries_of(s), count_of(s), sizeof(struct entry), compare, s);
        put_runs(&runs, entries_of(s), drop_superseded(s));
        buffer_release(&s->entries);
        s->entries = runs;
    }
    return count_of(s);
}

void record_sorter_release(struct record_sorter *s)
{
    buffer_release(&s->chunks);
    buffer_release(&s->keys);
    buffer_release(&s->entries);
    *s = (struct record_sorter){.unordered = false};
}
