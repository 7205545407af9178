/* harsh_disk.c - see harsh_disk.h. The real file is what the cache holds; beside it an image of
 * each file is kept, which is what the disk holds. */
#define _GNU_SOURCE
#include "tests/unit/storage/harsh_disk.h"

#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include "libcoord/base/check.h"
#include "libcoord/base/prng.h"
#include "tests/support/vfs_shim.h"

enum { PAGE = 4096, SECTOR = 512, SECTORS = PAGE / SECTOR, FILES_MAX = 8, PATH_BYTES = 256 };

enum block {
    BLOCK_NEW, /* nothing was ever written to it */
    BLOCK_WRITTEN,
    BLOCK_LOST, /* its first write failed, and no write reaches it while its page is cached */
};

struct image {
    char path[PATH_BYTES]; /* "": not in use */
    ino_t inode;           /* another file got the name since: that is durable */
    uint64_t size;
    uint64_t pages;  /* that there is room for */
    uint8_t *bytes;  /* owned, like the next */
    bool *dirty;     /* by page: the cache has something else, and knows */
    uint8_t *blocks; /* owned; an enum block for each page */
};

struct harsh {
    struct vfs_shim shim; /* first: SQLite's pointer is ours */
    struct harsh_plan plan;
    struct prng prng;
    uint64_t seeded;
};

static struct harsh *disk; /* one for each process */
static struct image images[FILES_MAX];

static struct prng *dice(void)
{
    if (disk->seeded != disk->plan.seed) {
        disk->seeded = disk->plan.seed;
        prng_init(&disk->prng, disk->plan.seed);
    }
    return &disk->prng;
}

static uint64_t pages_of(uint64_t bytes)
{
    return (bytes + PAGE - 1) / PAGE;
}

/* What is new is zeros, as on a disk. */
static void make_room(struct image *i, uint64_t bytes)
{
    uint64_t pages = pages_of(bytes);

    if (pages <= i->pages)
        return;
    pages = pages > 2 * i->pages ? pages : 2 * i->pages;
    i->bytes = check_realloc(i->bytes, pages * PAGE);
    i->dirty = check_realloc(i->dirty, pages * sizeof *i->dirty);
    i->blocks = check_realloc(i->blocks, pages);
    memset(i->blocks + i->pages, BLOCK_NEW, pages - i->pages);
    memset(i->bytes + i->pages * PAGE, 0, (pages - i->pages) * PAGE);
    memset(i->dirty + i->pages, 0, (pages - i->pages) * sizeof *i->dirty);
    i->pages = pages;
}

static void forget(struct image *i)
{
    free(i->bytes);
    free(i->dirty);
    free(i->blocks);
    *i = (struct image){0};
}

/* The disk has what the file has. */
static void load(struct image *i)
{
    char path[PATH_BYTES];
    struct stat found;
    int fd;

    memcpy(path, i->path, sizeof path);
    forget(i);
    memcpy(i->path, path, sizeof path);
    fd = open(path, O_RDONLY | O_CLOEXEC);
    if (fd < 0)
        return;
    CHECK(fstat(fd, &found) == 0);
    i->inode = found.st_ino;
    i->size = (uint64_t)found.st_size;
    make_room(i, i->size);
    CHECK(pread(fd, i->bytes, i->size, 0) == (ssize_t)i->size);
    for (uint64_t page = 0; page < pages_of(i->size); page++)
        i->blocks[page] = BLOCK_WRITTEN;
    close(fd);
}

static bool is_same_file(const struct image *i)
{
    struct stat found;

    return stat(i->path, &found) == 0 && found.st_ino == i->inode;
}

/* ---- from the cache to the disk ---- */

static void write_page(struct shim_file *f, struct image *i, uint64_t page)
{
    uint64_t at = page * PAGE;
    sqlite3_int64 size = 0;

    CHECK(f->real->pMethods->xFileSize(f->real, &size) == SQLITE_OK);
    memset(i->bytes + at, 0, PAGE);
    if (at >= (uint64_t)size) {
        i->blocks[page] = BLOCK_NEW;
    } else if (i->blocks[page] != BLOCK_LOST) {
        uint64_t bytes = (uint64_t)size - at < PAGE ? (uint64_t)size - at : PAGE;

        CHECK(f->real->pMethods->xRead(f->real, i->bytes + at, (int)bytes, (sqlite3_int64)at) ==
              SQLITE_OK);
        if (i->size < at + bytes)
            i->size = at + bytes;
        i->blocks[page] = BLOCK_WRITTEN;
    }
    i->dirty[page] = false;
}

/* Each dirty page, if the dice say so. */
static void write_some(struct shim_file *f, struct image *i, uint64_t one_in)
{
    for (uint64_t page = 0; page < i->pages; page++)
        if (i->dirty[page] && (one_in == 1 || prng_chance(dice(), 1, one_in)))
            write_page(f, i, page);
}

static void change(struct image *i, sqlite3_int64 from, sqlite3_int64 to)
{
    make_room(i, (uint64_t)to);
    for (uint64_t page = (uint64_t)from / PAGE; page < pages_of((uint64_t)to); page++)
        i->dirty[page] = true;
}

/* ---- what SQLite asks for ---- */

/* True: the process is dead, or dies now. */
static bool dies(struct harsh_plan *plan)
{
    if (!plan->dead && ++plan->operations == plan->kill_at)
        plan->dead = true;
    return plan->dead;
}

static int on_opened(struct shim_file *f, bool existed)
{
    struct image *vacant = NULL;

    (void)existed;
    CHECK(f->name != NULL && strlen(f->name) < PATH_BYTES);
    for (int k = 0; k < FILES_MAX && f->extra == NULL; k++) {
        if (strcmp(images[k].path, f->name) == 0)
            f->extra = &images[k];
        else if (images[k].path[0] == '\0')
            vacant = &images[k];
    }
    if (f->extra != NULL && is_same_file(f->extra))
        return SQLITE_OK;
    if (f->extra == NULL)
        f->extra = vacant;
    CHECK(f->extra != NULL);
    (void)snprintf(((struct image *)f->extra)->path, PATH_BYTES, "%s", f->name);
    load(f->extra);
    return SQLITE_OK;
}

/* So many of the bytes have a place. */
static int take_space(struct harsh_plan *plan, sqlite3_int64 size, sqlite3_int64 offset, int bytes)
{
    sqlite3_int64 grows = offset + bytes > size ? offset + bytes - size : 0, lacks;

    if (grows <= plan->free_bytes) {
        plan->free_bytes -= grows;
        return bytes;
    }
    lacks = grows - plan->free_bytes;
    plan->free_bytes = 0;
    return lacks >= bytes ? 0 : bytes - (int)lacks;
}

static int on_write(struct shim_file *f, const void *data, int bytes, sqlite3_int64 offset)
{
    struct harsh_plan *plan = &disk->plan;
    struct image *i = f->extra;
    sqlite3_int64 size = 0;
    bool killed;
    int fits;

    if (plan->dead)
        return SQLITE_IOERR_WRITE;
    if (plan->early_one_in != 0 && prng_chance(dice(), 1, plan->early_one_in))
        write_some(f, i, 2);
    CHECK(f->real->pMethods->xFileSize(f->real, &size) == SQLITE_OK);
    fits = take_space(plan, size, offset, bytes);
    killed = dies(plan);
    if (killed)
        fits = (int)prng_below(dice(), (uint64_t)fits + 1);
    if (fits > 0)
        change(i, offset, offset + fits);
    if (fits == bytes && !killed)
        return SQLITE_OK;
    if (fits > 0)
        (void)f->real->pMethods->xWrite(f->real, data, fits, offset);
    plan->dead |= plan->full_kills;
    return killed ? SQLITE_IOERR_WRITE : SQLITE_FULL;
}

static int on_truncate(struct shim_file *f, sqlite3_int64 to)
{
    struct image *i = f->extra;
    sqlite3_int64 size = 0;

    if (dies(&disk->plan))
        return SQLITE_IOERR_TRUNCATE;
    CHECK(f->real->pMethods->xFileSize(f->real, &size) == SQLITE_OK);
    if (size > to) {
        disk->plan.free_bytes += size - to;
        change(i, to, size);
        for (uint64_t page = pages_of((uint64_t)to); page < i->pages; page++)
            if (i->blocks[page] == BLOCK_LOST) /* its page leaves the cache */
                i->blocks[page] = BLOCK_NEW;
    }
    return SQLITE_OK;
}

static int on_sync(struct shim_file *f, bool *skip)
{
    struct harsh_plan *plan = &disk->plan;
    struct image *i = f->extra;
    sqlite3_int64 size = 0;

    *skip = true;
    if (dies(plan))
        return SQLITE_IOERR_FSYNC;
    if (plan->fail_sync_at != 0 && plan->operations >= plan->fail_sync_at) {
        plan->fail_sync_at = 0;
        plan->failed_sync = true;
        if (plan->loss != HARSH_LOSES_ALL && prng_chance(dice(), 1, 2))
            write_some(f, i, 2);
        for (uint64_t page = 0; page < i->pages && !plan->keeps_cache; page++)
            if (i->dirty[page] && i->blocks[page] == BLOCK_NEW)
                i->blocks[page] = BLOCK_LOST;
        for (uint64_t page = 0; page < i->pages; page++)
            i->dirty[page] = false; /* so the kernel says */
        return SQLITE_IOERR_FSYNC;
    }
    write_some(f, i, 1);
    CHECK(f->real->pMethods->xFileSize(f->real, &size) == SQLITE_OK);
    make_room(i, (uint64_t)size);
    i->size = (uint64_t)size;
    return SQLITE_OK;
}

static int on_read(struct shim_file *f, int bytes, sqlite3_int64 offset)
{
    (void)f;
    (void)bytes;
    (void)offset;
    return disk->plan.dead ? SQLITE_IOERR_READ : SQLITE_OK;
}

struct harsh_plan *harsh_register(const char *name)
{
    static const struct shim_hooks hooks = {
        .opened = on_opened,
        .write = on_write,
        .truncate = on_truncate,
        .sync = on_sync,
        .read = on_read,
    };

    CHECK(disk == NULL);
    disk = check_calloc(1, sizeof *disk);
    disk->seeded = UINT64_MAX; /* nobody's */
    CHECK(vfs_shim_register(&disk->shim, name, &hooks) == SQLITE_OK);
    return &disk->plan;
}

/* ---- what becomes of it ---- */

static enum harsh_loss draw_loss(void)
{
    if (disk->plan.loss != HARSH_ANY)
        return disk->plan.loss;
    return (enum harsh_loss)prng_between(dice(), HARSH_ANY + 1, HARSH_LOSSES - 1);
}

/* Has a dirty sector reached the disk? It is number `nth` of them, `one` was drawn. */
static bool arrives(enum harsh_loss loss, uint64_t nth, uint64_t one)
{
    switch (loss) {
    case HARSH_LOSES_NONE:
        return true;
    case HARSH_LOSES_SOME:
        return prng_chance(dice(), 1, 2);
    case HARSH_LOSES_ONE:
        return nth != one;
    case HARSH_KEEPS_ONE:
        return nth == one;
    default:
        return false;
    }
}

/* Is the cache to write it, and something else than the disk has? */
static bool is_new(const struct image *i, const uint8_t *cached, uint64_t sector)
{
    uint64_t at = sector * SECTOR;

    return i->dirty[sector / SECTORS] && i->blocks[sector / SECTORS] != BLOCK_LOST &&
           memcmp(cached + at, i->bytes + at, SECTOR) != 0;
}

/* The file as it is read from now on: from the disk, and as far as that is still to be
 * written, from the cache. */
static void put_back(struct image *i, enum harsh_loss loss)
{
    int fd = open(i->path, O_RDWR | O_CLOEXEC);
    uint64_t sectors, one, count = 0, nth = 0, size;
    struct stat found;
    uint8_t *cached;

    if (fd < 0)
        return;
    CHECK(fstat(fd, &found) == 0);
    size = (uint64_t)found.st_size;
    make_room(i, size);
    cached = check_calloc(1, i->pages * PAGE);
    CHECK(pread(fd, cached, size, 0) == (ssize_t)size);
    sectors = (size + SECTOR - 1) / SECTOR;
    for (uint64_t sector = 0; sector < sectors; sector++)
        count += is_new(i, cached, sector);
    one = prng_below(dice(), count + 1);
    for (uint64_t sector = 0; sector < sectors; sector++)
        if (!is_new(i, cached, sector) || !arrives(loss, nth++, one))
            memcpy(cached + sector * SECTOR, i->bytes + sector * SECTOR, SECTOR);
    if (loss == HARSH_LOSES_ALL || (loss != HARSH_LOSES_NONE && prng_chance(dice(), 1, 2)))
        size = i->size;
    if (size > i->pages * PAGE)
        size = i->pages * PAGE;
    CHECK(ftruncate(fd, 0) == 0 && pwrite(fd, cached, size, 0) == (ssize_t)size);
    for (uint64_t page = 0; page < i->pages; page++)
        if (i->blocks[page] == BLOCK_LOST && !i->dirty[page])
            i->blocks[page] = BLOCK_NEW;
    close(fd);
    free(cached);
}

static void put_all_back(bool power_cut)
{
    for (int k = 0; k < FILES_MAX; k++) {
        struct image *i = &images[k];

        if (i->path[0] == '\0')
            continue;
        if (is_same_file(i))
            put_back(i, power_cut ? draw_loss() : HARSH_LOSES_NONE);
        if (power_cut || !is_same_file(i))
            load(i);
        if (i->inode == 0)
            forget(i); /* it was removed */
    }
}

void harsh_power_cut(void)
{
    put_all_back(true);
}

void harsh_evict(void)
{
    put_all_back(false);
}

void harsh_forget(void)
{
    for (int k = 0; k < FILES_MAX; k++)
        forget(&images[k]);
}

/* ---- what the store asks of the kernel without SQLite ---- */

static struct image *image_of(int fd)
{
    struct stat found;

    CHECK(fstat(fd, &found) == 0);
    for (struct image *i = images; i < images + FILES_MAX; i++)
        if (i->inode == found.st_ino && is_same_file(i))
            return i;
    return NULL;
}

int fdatasync(int fd)
{
    struct image *i = image_of(fd);

    if (i == NULL || disk->plan.dead)
        return 0;
    i->size = (uint64_t)lseek(fd, 0, SEEK_END);
    CHECK(lseek(fd, 0, SEEK_SET) == 0);
    for (uint64_t page = 0; page < i->pages; page++) {
        if (i->dirty[page] && i->blocks[page] != BLOCK_LOST) {
            uint8_t *block = memset(i->bytes + page * PAGE, 0, PAGE);

            i->blocks[page] =
                pread(fd, block, PAGE, (off_t)(page * PAGE)) > 0 ? BLOCK_WRITTEN : BLOCK_NEW;
        }
        i->dirty[page] = false;
    }
    return 0;
}

int posix_fadvise(int fd, off_t offset, off_t length, int advice)
{
    bool drops_all = advice == POSIX_FADV_DONTNEED && offset == 0 && length == 0;
    struct image *i = drops_all ? image_of(fd) : NULL;

    if (i != NULL && !disk->plan.dead && !disk->plan.keeps_cache)
        put_back(i, HARSH_LOSES_NONE);
    return 0;
}

/* The real cache under the model is of no interest. */
int mincore(void *start, size_t length, unsigned char *pages)
{
    (void)start;
    memset(pages, 0, length / (size_t)sysconf(_SC_PAGESIZE));
    return 0;
}
