/* test_durable.c - the order of a replacement's syncs, and what their failures leave. */
#define _GNU_SOURCE
#include "libcoord/files/durable.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "tests/support/runner.h"

static char folder[32], path[64];
static char syncs[64]; /* for each: what was synced, and what `path` then contained */
static int file_error, folder_error;

static const char *content(void)
{
    static char text[8];
    memset(text, 0, sizeof text);
    const int fd = open(path, O_RDONLY | O_CLOEXEC);
    if (fd >= 0) {
        CU_ASSERT(read(fd, text, sizeof text - 1) >= 0);
        (void)close(fd);
    }
    return text;
}

/* NOLINTBEGIN(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp): the linker's name */
int __wrap_fsync(int fd);
int __wrap_fsync(int fd)
/* NOLINTEND(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp) */
{
    struct stat synced, parent;
    const bool is_folder =
        fstat(fd, &synced) == 0 && stat(folder, &parent) == 0 && synced.st_ino == parent.st_ino;
    const size_t length = strlen(syncs);
    (void)snprintf(syncs + length, sizeof syncs - length, "%s:%s ", is_folder ? "folder" : "file",
                   content());
    errno = is_folder ? folder_error : file_error;
    return errno != 0 ? -1 : 0;
}

static void begin(void)
{
    (void)snprintf(folder, sizeof folder, "/tmp/coord-durable-XXXXXX");
    CU_ASSERT_PTR_NOT_NULL_FATAL(mkdtemp(folder));
    (void)snprintf(path, sizeof path, "%s/file", folder);
    file_error = folder_error = 0;
    CU_ASSERT(durable_write(path, 0600, "old"));
    syncs[0] = '\0';
}

static void end_without_a_draft(void)
{
    CU_ASSERT(unlink(path) == 0 && rmdir(folder) == 0);
}

static void test_durable__the_draft_is_synced_before_the_rename_and_the_folder_after_it(void)
{
    struct stat about;
    begin();
    CU_ASSERT(durable_write(path, 0666, "new"));
    CU_ASSERT_STRING_EQUAL(syncs, "file:old folder:new ");
    CU_ASSERT(stat(path, &about) == 0 && (about.st_mode & ALLPERMS) == 0666);
    end_without_a_draft();
}

static void test_durable__a_failed_sync_is_reported(void)
{
    begin();
    file_error = ENOSPC;
    CU_ASSERT(!durable_write(path, 0600, "new") && errno == ENOSPC);
    CU_ASSERT_STRING_EQUAL(content(), "old");
    file_error = 0;
    folder_error = EIO;
    CU_ASSERT(!durable_write(path, 0600, "new") && errno == EIO);
    folder_error = EINVAL; /* this file system cannot sync a folder */
    CU_ASSERT(durable_write(path, 0600, "new"));
    end_without_a_draft();
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_durable__the_draft_is_synced_before_the_rename_and_the_folder_after_it),
        TEST(test_durable__a_failed_sync_is_reported),
    };
    return run_suite("durable", cases, sizeof cases / sizeof cases[0], argc, argv);
}
