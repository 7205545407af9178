/* state_file.c - see state_file.h. The file is an array of slots, and the first is its header. */
#define _GNU_SOURCE
#include "tools/gateway/state_file.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include "libcoord/base/hash.h"
#include "tools/common/disk.h"
#include "tools/common/memory.h"
#include "tools/common/text.h"

#define FORMAT       "coord-gateway claims 1"
#define BOOT_ID_FILE "/proc/sys/kernel/random/boot_id"

enum {
    LOCK_WAIT_MS = 3000, /* longer than a hand-over; the start then fails */
    LOCK_PAUSE_MS = 5,
    BOOT_ID_BYTES = 36,
    HEADER_BYTES = 128,
};

struct record {
    uint64_t checksum; /* of the rest */
    int64_t unused;    /* 0.7.0 has a time here, and drops records without a promise if it is 0 */
    struct saved_claim claim;
};

static int fd = -1;
static char *path; /* owned */
static bool is_kept;
static uint32_t slots_count = 1;
static struct buffer free_slots; /* of uint32_t */

static off_t offset_of(uint32_t slot)
{
    return (off_t)slot * (off_t)sizeof(struct record);
}

static uint64_t checksum_of(const struct record *r)
{
    return hash_bytes(
        0, slice_of((const char *)r + sizeof(r->checksum), sizeof(*r) - sizeof(r->checksum)));
}

/* ---- opening ---- */

static bool lock(struct problem *why)
{
    int64_t end_ms = loop_now_ms() + LOCK_WAIT_MS;
    while (flock(fd, LOCK_EX | LOCK_NB) != 0) {
        if (errno != EWOULDBLOCK)
            return problem_errno(why, "lock", path);
        if (loop_now_ms() >= end_ms)
            return problem_set(why, "another gateway uses %s", path);
        (void)poll(NULL, 0, LOCK_PAUSE_MS);
    }
    return true;
}

/* Goes on without the file, and returns true. It is emptied, because an outdated record could make
 * the next gateway resume a claim that was reported as lost. */
static bool give_up(void)
{
    text_message("gateway: cannot write %s, so the next restart ends all claims: %s", path,
                 strerror(errno));
    CHECK(fd < 0 || ftruncate(fd, 0) == 0 || unlink(path) == 0);
    is_kept = false;
    return true;
}

/* Empties a file whose header is not the one that this gateway would write. */
static bool claim_file(const struct stat *status, struct problem *why)
{
    char boot[BOOT_ID_BYTES + 1] = "", ours[HEADER_BYTES] = "", found[HEADER_BYTES] = "";
    int boot_fd = open(BOOT_ID_FILE, O_RDONLY | O_CLOEXEC);
    bool has_boot = boot_fd >= 0 && read(boot_fd, boot, BOOT_ID_BYTES) == BOOT_ID_BYTES;
    disk_close(boot_fd);
    if (!has_boot)
        return problem_errno(why, "read", BOOT_ID_FILE);
    snprintf(ours, sizeof(ours), FORMAT " %s %ju %ju\n", boot, (uintmax_t)status->st_dev,
             (uintmax_t)status->st_ino);
    ssize_t count = pread(fd, found, sizeof(found), 0);
    is_kept = true;
    if (count == HEADER_BYTES && memcmp(ours, found, sizeof(ours)) == 0)
        return true;
    if (count != 0)
        text_message(
            "gateway: %s is a copy, is damaged, or is from another boot; its claims expire", path);
    errno = ENOSPC; /* of a short write */
    return (ftruncate(fd, 0) == 0 && pwrite(fd, ours, sizeof(ours), 0) == HEADER_BYTES) ||
           give_up();
}

static bool lacks_space(void)
{
    return errno == ENOSPC || errno == EDQUOT;
}

bool state_file_open(const char *folder, struct problem *why)
{
    struct stat status;
    path = memory_join(folder, "/", "gateway-claims");
    if (mkdir(folder, S_IRWXU) != 0 && errno != EEXIST)
        return lacks_space() ? give_up() : problem_errno(why, "create", folder);
    fd = open(path, O_RDWR | O_CREAT | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC, S_IRUSR | S_IWUSR);
    if (fd < 0 || fstat(fd, &status) != 0)
        return lacks_space() ? give_up() : problem_errno(why, "open", path);
    if (!S_ISREG(status.st_mode) || status.st_uid != geteuid() ||
        (status.st_mode & (S_IRWXG | S_IRWXO)) != 0)
        return problem_set(why,
                           "%s holds secrets, so it must be a file of the gateway's user with mode "
                           "0600; remove it",
                           path);
    return lock(why) && claim_file(&status, why);
}

bool state_file_is_kept(void)
{
    return is_kept;
}

/* ---- writing ---- */

static void put(uint32_t slot, const struct saved_claim *saved)
{
    struct record r;
    memset(&r, 0, sizeof(r));
    if (saved != NULL)
        memcpy(&r.claim, saved, sizeof(*saved));
    r.checksum = checksum_of(&r);
    errno = ENOSPC; /* of a short write */
    if (is_kept && pwrite(fd, &r, sizeof(r), offset_of(slot)) != (ssize_t)sizeof(r))
        (void)give_up();
}

static void free_slot(uint32_t slot)
{
    buffer_put(&free_slots, &slot, sizeof(slot));
}

void state_file_write(uint32_t *slot, const struct saved_claim *saved)
{
    if (*slot == 0 && free_slots.length > 0) {
        free_slots.length -= sizeof(*slot);
        memcpy(slot, free_slots.data + free_slots.length, sizeof(*slot));
    } else if (*slot == 0) {
        *slot = slots_count++;
    }
    put(*slot, saved);
}

void state_file_erase(uint32_t slot)
{
    if (slot == 0)
        return;
    put(slot, NULL);
    free_slot(slot);
}

/* ---- reading ---- */

/* False at the end of the file. A damaged record reads as a free slot. */
static bool get(uint32_t slot, struct record *r)
{
    if (!is_kept || pread(fd, r, sizeof(*r), offset_of(slot)) != (ssize_t)sizeof(*r))
        return false;
    if (r->checksum != checksum_of(r)) {
        text_message("gateway: record %" PRIu32 " of %s is damaged; its claim expires", slot, path);
        memset(r, 0, sizeof(*r));
        put(slot, NULL);
    }
    return true;
}

void state_file_read(void (*take)(const struct saved_claim *saved, uint32_t slot))
{
    for (struct record r; get(slots_count, &r); slots_count++) {
        if (r.claim.session != 0)
            take(&r.claim, slots_count);
        else
            free_slot(slots_count);
    }
}
