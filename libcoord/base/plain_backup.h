/* plain_backup.h - the file that a client downloads from a Byzantine cell.
 *
 * The source may lie, so the file is no database: a client can check all of it while it arrives.
 *
 *   header, two pages: magic (16), format (4), member (4), epoch (8), slot (8), the cell's name
 *                      with its length (4), zeros, and the checksum of seal.h
 *   records, to the end, keys rising: 1 (1), key and value, each with its length (4)
 *
 * Little-endian. The first record is the state's META record (coordd/state/record.h). Pure. */
#ifndef COORD_BASE_PLAIN_BACKUP_H
#define COORD_BASE_PLAIN_BACKUP_H

#include "libcoord/base/seal.h"

#define PLAIN_BACKUP_MAGIC "Coord Byzantine" /* with its NUL */

enum {
    PLAIN_BACKUP_FORMAT = 1,
    PLAIN_BACKUP_HEADER_BYTES = SEAL_OFFSET + SEAL_BYTES,
    PLAIN_BACKUP_NAME_BYTES = 256,
    PLAIN_BACKUP_PART_BYTES_MAX = 8 * 1024 * 1024, /* a longer key or value is malformed */
};

struct plain_backup_header {
    uint32_t format, member;
    uint64_t epoch, slot;
    char name[PLAIN_BACKUP_NAME_BYTES];
};

/* The checksum is left as zeros. */
void plain_backup_put_header(const struct plain_backup_header *h, struct buffer *file);

/* Begins zeroed. */
struct plain_backup_reader {
    bool has_header;
    struct plain_backup_header header;
    uint64_t records_count;
    uint8_t cell[16]; /* these three are from the first record */
    uint64_t revision, time_ms;
    struct buffer rest, last_key;
};

/* Returns false to stop. */
typedef bool plain_backup_take(void *context, struct slice key, struct slice value);

/* Reads the next part of the file. False if it is malformed or of another format, or if `take` has
 * stopped; the reader is then good for release only. `take` may be NULL. */
bool plain_backup_read(struct plain_backup_reader *r, struct slice part, plain_backup_take *take,
                       void *context);
/* Whether the file may end here. */
bool plain_backup_is_whole(const struct plain_backup_reader *r);
void plain_backup_release(struct plain_backup_reader *r); /* and zeroes it */

#endif
