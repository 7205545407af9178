/* harsh_disk.h - an SQLite VFS for one process, over a disk that has a page cache.
 *
 * What is written is in the cache: it can be read. It reaches the disk with a sync, or
 * earlier, in any order. A sync that fails marks the cache's pages as written, whether they
 * reached the disk or not, as Linux does: the next sync leaves them out, and they can be read
 * until the cache drops them. If such a page had never reached the disk, writing it again does not
 * help either until the cache has dropped it, as on ext4. There may be little space.
 *
 * It also replaces fdatasync, posix_fadvise and mincore in the test program, so that it sees when
 * the store drops the cache. */
#ifndef COORD_TESTS_STORAGE_HARSH_DISK_H
#define COORD_TESTS_STORAGE_HARSH_DISK_H

#include <stdbool.h>
#include <stdint.h>

enum { HARSH_SPACE = 1 << 30 };

/* What a power cut leaves of what was not synced. */
enum harsh_loss {
    HARSH_ANY, /* one of the others, drawn for each file */
    HARSH_LOSES_ALL,
    HARSH_LOSES_NONE,
    HARSH_LOSES_SOME, /* any sectors of 512 bytes */
    HARSH_LOSES_ONE,  /* sector */
    HARSH_KEEPS_ONE,
    HARSH_LOSSES,
};

/* Changed by the test at will. */
struct harsh_plan {
    uint64_t seed;         /* for what is drawn */
    uint64_t operations;   /* writes, truncations and syncs are counted here */
    uint64_t kill_at;      /* in the middle of this one the process dies: nothing happens any more;
                              0: never */
    uint64_t fail_sync_at; /* the first sync from this one on fails; 0: none */
    int64_t free_bytes;    /* what files may still grow by */
    bool full_kills;       /* the process dies once a write has found too little */
    uint32_t early_one_in; /* so often a write has some pages reach the disk early; 0: never */
    enum harsh_loss loss;
    bool keeps_cache; /* the cache cannot be dropped, but writing a page again always helps */
    bool dead;        /* it was killed */
    bool failed_sync; /* one has failed */
};

/* Borrowed for ever. A failed check if SQLite refuses. */
struct harsh_plan *harsh_register(const char *name);

/* The next three are called while all files are closed. The power fails: what did not reach
 * the disk is gone, or there in part. */
void harsh_power_cut(void);
/* The cache drops what it takes for written: what is read next comes from the disk. */
void harsh_evict(void);
/* All files are what they are, durably; to be called before they are removed, or changed. */
void harsh_forget(void);

#endif
