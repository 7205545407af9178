/* record_sorter.h - collects the records of chunks, and returns them in runs of adjacent keys. If
 * two records have the same key, the earlier one is left out or is returned first. */
#ifndef COORD_STORAGE_RECORD_SORTER_H
#define COORD_STORAGE_RECORD_SORTER_H

#include "coordd/contract/chunk.h"

/* Initialize a sorter with zeros. It holds less than 4 GiB. */
struct record_sorter {
    struct buffer chunks;  /* all added chunks, concatenated */
    struct buffer keys;    /* copies of the keys, so that sorting touches little memory */
    struct buffer entries; /* one for each record */
    bool unordered;        /* a record came after one with a higher key */
};

void record_sorter_add(struct record_sorter *s, struct slice chunk);
size_t record_sorter_bytes(const struct record_sorter *s);
/* Arranges the records in runs, and returns how many remain. record_sorter_at returns them until
 * the sorter changes. */
size_t record_sorter_sort(struct record_sorter *s);
struct chunk_record record_sorter_at(const struct record_sorter *s, size_t index);
/* Frees the records. The sorter is then empty, and can be used again. */
void record_sorter_release(struct record_sorter *s);

#endif
