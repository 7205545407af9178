/* How much memory a server may have, from files as the kernel shows them. */
#define _GNU_SOURCE
#include "coordd/os/memory.h"

#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "tests/support/runner.h"

static char top[64];

static void begin(void)
{
    (void)snprintf(top, sizeof top, "/tmp/coord-memory-XXXXXX");
    CU_ASSERT_PTR_NOT_NULL_FATAL(mkdtemp(top));
}

static void put(const char *name, const char *text)
{
    char path[PATH_MAX];
    (void)snprintf(path, sizeof path, "%s%s", top, name);
    for (char *at = strchr(path + strlen(top) + 1, '/'); at != NULL; at = strchr(at + 1, '/')) {
        *at = '\0';
        (void)mkdir(path, 0755);
        *at = '/';
    }
    FILE *file = fopen(path, "we");
    CU_ASSERT_PTR_NOT_NULL_FATAL(file);
    CU_ASSERT(fputs(text, file) >= 0);
    CU_ASSERT_EQUAL(fclose(file), 0);
}

static void end(void)
{
    char command[128];
    (void)snprintf(command, sizeof command, "rm -r %s", top);
    CU_ASSERT_EQUAL(system(command), 0); /* NOLINT(cert-env33-c): a path of our own */
}

static const char machine[] = "MemTotal:        8388608 kB\nMemFree:         1 kB\n";
#define GIB (UINT64_C(1) << 30)

static void test_memory__it_is_the_machines_where_no_group_sets_less(void)
{
    begin();
    CU_ASSERT_EQUAL(memory_bytes(top), 0);
    put("/proc/meminfo", machine);
    CU_ASSERT_EQUAL(memory_bytes(top), 8 * GIB);
    put("/proc/self/cgroup", "0::/a/b\n");
    put("/sys/fs/cgroup/a/b/memory.max", "max\n");
    CU_ASSERT_EQUAL(memory_bytes(top), 8 * GIB);
    /* So version 1 says that there is none. */
    put("/proc/self/cgroup", "4:memory:/\n0::/a/b\n");
    put("/sys/fs/cgroup/memory/memory.limit_in_bytes", "9223372036854771712\n");
    CU_ASSERT_EQUAL(memory_bytes(top), 8 * GIB);
    end();
}

static void test_memory__a_group_or_one_above_it_sets_less(void)
{
    begin();
    put("/proc/meminfo", machine);
    put("/proc/self/cgroup", "0::/a/b\n");
    put("/sys/fs/cgroup/a/b/memory.max", "3221225472\n");
    CU_ASSERT_EQUAL(memory_bytes(top), 3 * GIB);
    put("/sys/fs/cgroup/a/memory.max", "2147483648\n");
    CU_ASSERT_EQUAL(memory_bytes(top), 2 * GIB);
    /* A container that sees its own group as the top, and the name of the host's. */
    put("/proc/self/cgroup", "5:cpu,cpuacct:/x\n4:memory:/docker/123\n0::/elsewhere\n");
    put("/sys/fs/cgroup/memory/memory.limit_in_bytes", "1073741824\n");
    CU_ASSERT_EQUAL(memory_bytes(top), GIB);
    end();
}

static void test_memory__the_limit_at_which_a_group_is_throttled_counts_too(void)
{
    begin();
    put("/proc/meminfo", machine);
    put("/proc/self/cgroup", "0::/a/b\n");
    put("/sys/fs/cgroup/a/b/memory.high", "max\n");
    CU_ASSERT_EQUAL(memory_bytes(top), 8 * GIB);
    put("/sys/fs/cgroup/a/b/memory.max", "4294967296\n");
    put("/sys/fs/cgroup/a/b/memory.high", "3221225472\n");
    CU_ASSERT_EQUAL(memory_bytes(top), 3 * GIB);
    put("/sys/fs/cgroup/a/memory.high", "2147483648\n");
    CU_ASSERT_EQUAL(memory_bytes(top), 2 * GIB);
    put("/sys/fs/cgroup/a/b/memory.max", "1073741824\n");
    CU_ASSERT_EQUAL(memory_bytes(top), GIB);
    end();
}

/* Measured: a member with a state of 78 MiB took 193 MiB while it fetched a snapshot. */
static void test_memory__a_state_at_the_default_limit_leaves_room_for_a_snapshot(void)
{
    begin();
    CU_ASSERT_EQUAL(memory_for_state(top), 0);
    put("/proc/meminfo", machine);
    CU_ASSERT(memory_for_state(top) > 0);
    CU_ASSERT(memory_for_state(top) * 193 / 78 < memory_bytes(top));
    CU_ASSERT(3 * memory_for_state(top) + (100 << 20) <= memory_bytes(top));
    end();
}

static void test_memory__the_default_of_connections_grows_with_it_within_bounds(void)
{
    begin();
    CU_ASSERT_EQUAL(memory_for_connections(top), 20000);
    put("/proc/meminfo", "MemTotal: 9600000 kB\n");
    CU_ASSERT_EQUAL(memory_for_connections(top), 50000);
    put("/proc/meminfo", "MemTotal: 96000000 kB\n");
    CU_ASSERT_EQUAL(memory_for_connections(top), 120000);
    end();
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_memory__it_is_the_machines_where_no_group_sets_less),
        TEST(test_memory__a_group_or_one_above_it_sets_less),
        TEST(test_memory__the_limit_at_which_a_group_is_throttled_counts_too),
        TEST(test_memory__a_state_at_the_default_limit_leaves_room_for_a_snapshot),
        TEST(test_memory__the_default_of_connections_grows_with_it_within_bounds),
    };
    return run_suite("memory", cases, sizeof cases / sizeof cases[0], argc, argv);
}
