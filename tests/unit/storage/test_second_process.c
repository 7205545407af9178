/* test_second_process.c - somebody takes the file `lock` for a stale one, removes it, and starts
 * a second server in the directory of one that runs, again and again, as a supervisor does. It is
 * refused each time, and the first one loses nothing. */
#define _GNU_SOURCE
#include <stdio.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>

#include "tests/support/runner.h"
#include "tests/unit/storage/fixture.h"

enum { TRIES_MIN = 300, COMMITS_MIN = 100, KEEPS = 50 };

struct shared {
    _Atomic uint64_t acknowledged;
    _Atomic bool stop, failed;
};

static enum store_result commit(struct store *s, uint64_t slot, uint32_t bytes)
{
    struct effect floor = {.kind = EFFECT_PERSIST_FLOOR, .last_slot = slot - KEEPS};
    enum store_result r = fixture_commit(s, slot, bytes);

    if (r == STORE_OK && slot > KEEPS && slot % KEEPS == 0)
        r = store_commit(s, &floor, 1);
    return r;
}

/* The first server. */
_Noreturn static void work(struct fixture *f, struct shared *shared, uint32_t bytes)
{
    struct store *s = fixture_open(f, NULL);
    enum store_result r = s == NULL ? STORE_FAILED : STORE_OK;

    while (r == STORE_OK && !shared->stop) {
        r = commit(s, shared->acknowledged + 1, bytes);
        if (r == STORE_OK)
            shared->acknowledged++;
        if (r == STORE_OK)
            r = store_maintain(s);
    }
    if (r != STORE_OK)
        fprintf(stderr, "the first one: %s\n", s == NULL ? f->why : store_why(s));
    shared->failed = r != STORE_OK;
    store_close(s);
    _exit(0);
}

static void check(uint32_t bytes)
{
    struct shared *shared =
        mmap(NULL, sizeof *shared, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    char lock[FIXTURE_PATH_BYTES];
    struct fixture f;
    struct store *s;
    uint64_t last = 0;
    pid_t first;

    CU_ASSERT_NOT_EQUAL_FATAL(shared, MAP_FAILED);
    fixture_make(&f);
    fixture_path(&f, "lock", lock);
    CU_ASSERT_EQUAL_FATAL(fixture_initialise(&f), STORE_OK);
    first = fork();
    if (first == 0)
        work(&f, shared, bytes);
    while (shared->acknowledged == 0 && !shared->failed)
        usleep(100);
    for (uint32_t tries = 0;
         !shared->failed && (tries < TRIES_MIN || shared->acknowledged < COMMITS_MIN); tries++) {
        enum store_result r;

        (void)unlink(lock);
        s = fixture_open(&f, &r);
        CU_ASSERT_EQUAL(r, STORE_LOCKED);
        store_close(s);
    }
    shared->stop = true;
    CU_ASSERT_EQUAL(waitpid(first, NULL, 0), first);
    CU_ASSERT_FALSE(shared->failed);
    s = fixture_open(&f, NULL);
    CU_ASSERT_PTR_NOT_NULL_FATAL(s);
    CU_ASSERT_EQUAL(fixture_read(s, 1, &last), STORE_OK);
    CU_ASSERT_EQUAL(last, shared->acknowledged);
    store_close(s);
    munmap(shared, sizeof *shared);
    fixture_remove(&f);
}

static void test_second_process__it_is_refused_also_without_the_lock_file(void)
{
    check(2000);
}

/* Commits that take longer: it meets them in the middle. */
static void test_second_process__it_is_refused_in_the_middle_of_a_commit(void)
{
    check(300000);
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_second_process__it_is_refused_also_without_the_lock_file),
        TEST(test_second_process__it_is_refused_in_the_middle_of_a_commit),
    };
    return run_suite("second_process", cases, sizeof cases / sizeof cases[0], argc, argv);
}
