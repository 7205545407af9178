/* test_reload.c - the small files leave the page cache before a server relies on them, and so do
 * pages that a process has mapped. This program replaces posix_fadvise to see which file is meant.
 */
#define _GNU_SOURCE
#include <errno.h>
#include <fcntl.h>
#include <linux/filter.h>
#include <linux/magic.h>
#include <linux/seccomp.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/syscall.h>
#include <sys/vfs.h>
#include <sys/wait.h>
#include <unistd.h>

#include "coordd/storage/epoch_file.h"
#include "coordd/storage/joining.h"
#include "coordd/storage/page_cache.h"
#include "coordd/storage/positions_file.h"
#include "tests/support/runner.h"
#include "tests/unit/storage/fixture.h"

static bool is_unwritten; /* the disk has only zeros of the next file whose cache is dropped */
static bool fails_sync;   /* once */

/* The kernel gets no advice, so every page stays in its cache. */
int posix_fadvise(int fd, off_t offset, off_t length, int advice)
{
    struct stat about;

    if (!is_unwritten || advice != POSIX_FADV_DONTNEED || offset != 0 || length != 0)
        return 0;
    is_unwritten = false;
    CU_ASSERT(fstat(fd, &about) == 0 && ftruncate(fd, 0) == 0 && ftruncate(fd, about.st_size) == 0);
    return 0;
}

int fdatasync(int fd)
{
    if (!fails_sync)
        return (int)syscall(SYS_fdatasync, fd);
    fails_sync = false;
    errno = EIO;
    return -1;
}

static uint64_t free_bytes = UINT64_MAX;

int fstatvfs(int fd, struct statvfs *ret)
{
    (void)fd;
    *ret = (struct statvfs){.f_frsize = 1, .f_bavail = free_bytes};
    return 0;
}

/* Returns the length of the saved table. */
static size_t open_positions(struct fixture *f, struct positions_file *ret)
{
    struct buffer table = BUFFER_INIT;
    bool copied;

    CU_ASSERT_EQUAL(positions_file_open(ret, f->directory, 1, &table, &copied, NULL, 0), STORE_OK);
    size_t length = table.length;
    buffer_release(&table);
    return length;
}

static void test_reload__positions_are_read_from_the_disk_and_outlive_a_failed_sync(void)
{
    struct positions_file file;
    struct fixture f;

    fixture_make(&f);
    CU_ASSERT_EQUAL(open_positions(&f, &file), 0);
    CU_ASSERT_EQUAL(positions_file_write(&file, slice_of_string("table")), 0);
    fails_sync = is_unwritten = true;
    CU_ASSERT_EQUAL(positions_file_sync(&file), EIO);
    positions_file_close(&file);
    CU_ASSERT_EQUAL(open_positions(&f, &file), strlen("table"));
    positions_file_close(&file);
    is_unwritten = true;
    CU_ASSERT_EQUAL(open_positions(&f, &file), 0);
    positions_file_close(&file);
    fixture_remove(&f);
}

static void test_reload__a_join_takes_no_incarnation_that_only_the_cache_has(void)
{
    struct joining j;
    struct fixture f;

    fixture_make(&f);
    for (uint64_t incarnation = 1; incarnation <= 2; incarnation++) {
        is_unwritten = incarnation == 2;
        CU_ASSERT_EQUAL(joining_begin(&j, f.directory, incarnation, 1, NULL, 0), STORE_OK);
        CU_ASSERT_EQUAL(j.incarnation, incarnation);
        joining_end(&j);
    }
    fixture_remove(&f);
}

static void test_reload__the_facts_of_an_epoch_are_those_of_the_disk(void)
{
    struct epoch_facts facts = {.founded = true};
    struct fixture f;

    fixture_make(&f);
    CU_ASSERT_EQUAL(epoch_file_write(f.directory, 7, &facts, NULL, 0), STORE_OK);
    fails_sync = is_unwritten = true; /* no process has been told of the failed write yet */
    CU_ASSERT_EQUAL(epoch_file_reload(f.directory, 7, NULL, 0), STORE_OK);
    epoch_file_read(f.directory, 7, &facts);
    CU_ASSERT_FALSE(facts.founded);
    fixture_remove(&f);
}

/* Reloads in a child that dies of mincore, as under systemd's SystemCallFilter=@system-service. */
static int reload_under_a_filter(int fd)
{
    struct sock_filter rules[] = {
        BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, nr)),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, SYS_mincore, 0, 1),
        BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_KILL_PROCESS),
        BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ALLOW),
    };
    const struct sock_fprog filter = {sizeof rules / sizeof rules[0], rules};
    int status = -1;
    pid_t child = fork();

    if (child == 0)
        _exit(prctl(PR_SET_NO_NEW_PRIVS, 1L, 0L, 0L, 0L) != 0 ||
              prctl(PR_SET_SECCOMP, (long)SECCOMP_MODE_FILTER, &filter) != 0 ||
              page_cache_reload(fd) != 0 || !page_cache_was_mincore_refused());
    CU_ASSERT_EQUAL(waitpid(child, &status, 0), child);
    return status;
}

enum { BYTES = 3 * 1024 * 1024 + 77 };

/* The file is in /var/tmp, because TMPDIR is often a tmpfs. */
static void check_mapped_pages(int (*reload)(int fd), uint64_t space_bytes, bool is_rewritten)
{
    static unsigned char cached[BYTES / 4096 + 1];
    char path[] = "/var/tmp/coord-reload-XXXXXX";
    struct statfs system = {0};
    int fd = mkstemp(path);

    CU_ASSERT_FATAL(fd >= 0 && unlink(path) == 0 && fstatfs(fd, &system) == 0);
    if (system.f_type != EXT4_SUPER_MAGIC && system.f_type != XFS_SUPER_MAGIC) {
        runner_skip("/var/tmp is neither on ext4 nor on xfs");
        close(fd);
        return;
    }
    struct blob *value = fixture_value(1, BYTES);
    CU_ASSERT_EQUAL(write(fd, blob_slice(value).data, BYTES), BYTES);
    void *mapped = mmap(NULL, BYTES, PROT_READ, MAP_SHARED | MAP_POPULATE, fd, 0);
    free_bytes = space_bytes;
    CU_ASSERT_EQUAL(reload(fd), 0);
    CU_ASSERT_EQUAL_FATAL(mincore(mapped, BYTES, cached), 0);
    /* Cutting the padding off reads the last page again. */
    CU_ASSERT_EQUAL(memchr(cached, 1, BYTES / (size_t)sysconf(_SC_PAGESIZE)) == NULL, is_rewritten);
    CU_ASSERT_EQUAL(lseek(fd, 0, SEEK_END), BYTES);
    CU_ASSERT_EQUAL(memcmp(mapped, blob_slice(value).data, BYTES), 0);
    munmap(mapped, BYTES);
    blob_unref(value);
    close(fd);
}

static void test_reload__mapped_pages_leave_the_cache_and_keep_their_bytes(void)
{
    check_mapped_pages(page_cache_reload, 0, true);
    CU_ASSERT_FALSE(page_cache_was_mincore_refused());
}

static void test_reload__a_filter_that_kills_for_mincore_ends_no_start(void)
{
    check_mapped_pages(reload_under_a_filter, BYTES, true);
}

static void test_reload__a_blind_rewrite_needs_space_for_the_whole_file(void)
{
    check_mapped_pages(reload_under_a_filter, BYTES - 1, false);
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        /* These two come first, because a process tries mincore only once. */
        TEST(test_reload__a_filter_that_kills_for_mincore_ends_no_start),
        TEST(test_reload__a_blind_rewrite_needs_space_for_the_whole_file),
        TEST(test_reload__positions_are_read_from_the_disk_and_outlive_a_failed_sync),
        TEST(test_reload__a_join_takes_no_incarnation_that_only_the_cache_has),
        TEST(test_reload__the_facts_of_an_epoch_are_those_of_the_disk),
        TEST(test_reload__mapped_pages_leave_the_cache_and_keep_their_bytes),
    };
    return run_suite("reload", cases, sizeof cases / sizeof cases[0], argc, argv);
}
