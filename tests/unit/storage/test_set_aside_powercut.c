/* test_set_aside_powercut.c - whenever the power fails while a state.db is set aside, and a new
 * one is made in its place, the old state is there as a whole, with what only its -wal holds. Also
 * if the new one is set aside, too, before it had a state. */
#include <signal.h>
#include <stdio.h>
#include <sys/wait.h>
#include <unistd.h>

#include "tests/support/runner.h"
#include "tests/unit/storage/directory_cut.h"
#include "tests/unit/storage/state_fixture.h"

enum { NAMES_MAX = 100 };

static void make(struct fixture *f)
{
    struct checkpoint *c;

    fixture_make(f);
    c = state_open(f, NULL);
    CU_ASSERT_PTR_NOT_NULL_FATAL(c);
    CU_ASSERT_EQUAL(state_write(c, 1, true), STORE_OK);
    CU_ASSERT_EQUAL(checkpoint_maintain(c), STORE_OK);
    CU_ASSERT_EQUAL(state_write(c, 2, false), STORE_OK);
    checkpoint_close(c);
}

/* As a server that finds damage at its start. */
static enum store_result replace(struct fixture *f)
{
    enum store_result r = checkpoint_set_aside(f->directory, f->why, sizeof f->why);

    if (r == STORE_OK)
        checkpoint_close(state_open(f, &r));
    return r;
}

/* True if it died before the change of that number. */
static bool replace_twice(struct fixture *f, uint64_t dies_at, bool forgets)
{
    int status;
    pid_t child = fork();

    if (child == 0) {
        directory_cut_forgets(forgets);
        directory_cut_at(dies_at);
        _exit(replace(f) == STORE_OK && replace(f) == STORE_OK ? 0 : 2);
    }
    CU_ASSERT_EQUAL(waitpid(child, &status, 0), child);
    CU_ASSERT_TRUE(WIFSIGNALED(status) ? WTERMSIG(status) == SIGKILL : WEXITSTATUS(status) == 0);
    return WIFSIGNALED(status);
}

/* A person gives the old files their names back. */
static void give_back(const struct fixture *f)
{
    static const char *const names[][2] = {{CHECKPOINT_DAMAGED, "state.db"},
                                           {CHECKPOINT_DAMAGED "-wal", "state.db-wal"}};
    char from[FIXTURE_PATH_BYTES], to[FIXTURE_PATH_BYTES];

    for (int i = 0; i < 2; i++) {
        fixture_path(f, names[i][0], from);
        fixture_path(f, names[i][1], to);
        (void)unlink(to);
        (void)rename(from, to); /* without a -wal all is in the database */
    }
}

static void test_set_aside_powercut__the_old_state_is_whole(void)
{
    for (int forgets = 0; forgets < 2; forgets++) {
        uint64_t name = 1;
        bool died = true;

        for (; died; name++) {
            struct checkpoint *c;
            struct fixture f;

            CU_ASSERT_TRUE_FATAL(name < NAMES_MAX);
            make(&f);
            died = replace_twice(&f, name, forgets);
            checkpoint_close(state_open(&f, NULL)); /* the next start, */
            CU_ASSERT_EQUAL(replace(&f), STORE_OK); /* and damage once more */
            give_back(&f);
            c = state_open(&f, NULL);
            CU_ASSERT_PTR_NOT_NULL_FATAL(c);
            CU_ASSERT_EQUAL(state_number(c), 2);
            checkpoint_close(c);
            fixture_remove(&f);
        }
        CU_ASSERT_TRUE(name > 10);
    }
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_set_aside_powercut__the_old_state_is_whole),
    };
    return run_suite("set_aside_powercut", cases, sizeof cases / sizeof cases[0], argc, argv);
}
