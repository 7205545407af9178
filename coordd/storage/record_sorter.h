/* record_sorter.h - collects the records of chunks, and returns them in runs of adjacent keys.
 * A record may be left out if a later one has its key, and never follows that one. */
#ifndef COORD_STORAGE_RECORD_SORTER_H
#define COORD_STORAGE_RECORD_SORTER_H

#include "coordd/contract/chunk.h"

/* Begins as zeros, and holds less than 4 GiB. */
struct record_sorter {
    struct buffer chunks;  /* one after the other */
    struct buffer keys;    /* copies, so that sorting touches little memory */
    struct buffer entries; /* one for each record */
    bool unordered;        /* a record came after one with a higher key */
};

void record_sorter_add(struct record_sorter *s, struct slice chunk);
size_t record_sorter_bytes(const struct record_sorter *s);
/* Returns the number of records. Until the next change, record_sorter_at has them. */
size_t record_sorter_sort(struct record_sorter *s);
struct chunk_record record_sorter_at(const struct record_sorter *s, size_t index);
/* It is empty afterwards, and can be used again. */
void record_sorter_release(struct record_sorter *s);

#endif
