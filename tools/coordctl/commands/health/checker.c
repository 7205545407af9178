/* checker.c - see checker.h. */
#define _GNU_SOURCE
#include "tools/coordctl/commands/health/checker.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <poll.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include "libcoord/base/check.h"
#include "tools/common/disk.h"
#include "tools/common/memory.h"
#include "tools/common/paths.h"
#include "tools/coordctl/cli/check_process.h"
#include "tools/coordctl/cli/notice.h"
#include "tools/coordctl/cli/signals.h"

const struct option_row option_health_check = {
    .name = "check",
    .own_process = true,
    .runs_command = true,
    .kind = OPTION_TEXT,
    .argument = "CHECK",
    .help = "a shell command that exits with 0 while all is well"};
const struct option_row option_check_interval = {
    .name = "check-interval",
    .kind = OPTION_DURATION,
    .argument = "DURATION",
    .help = "time between two checks (default 2s); a check is killed\n"
            "after this time, or after 2s if that is longer",
    .default_ms = 2000,
    .minimum_ms = 10,
    .maximum_ms = UNITS_DURATION_MS_MAX,
    .needs = &option_health_check};
const struct option_row option_start_period = {
    .name = "start-period",
    .kind = OPTION_DURATION,
    .argument = "DURATION",
    .help = "ignore a new leader's failures this long, or until its\n"
            "check first passes (default 5m)",
    .default_ms = 300000,
    .maximum_ms = UNITS_DURATION_MS_MAX,
    .needs = &option_health_check};

struct checker {
    const char *command, *subject; /* borrowed from the arguments */
    char **environment;            /* owned, with its strings; ends with NULL */
    size_t environment_count;
    pthread_t thread;
    int bell; /* an eventfd that ends a wait of the thread */

    /* Only the thread uses these three. */
    struct verdict verdict;
    struct check_process process;
    bool is_starting; /* a leader whose check has not passed yet */

    _Atomic enum verdict_kind shown;
    atomic_uint asked_count, confirmed_count; /* see checker_confirm */
    atomic_bool is_over;
};

bool checker_is_wanted(const struct arguments *a)
{
    const char *command = option_text(a, &option_health_check);
    return command != NULL && command[0] != '\0';
}

/* ---- the thread ---- */

/* Returns true when `fd` is readable, and false at end_ms or after the bell. `fd` may be -1. */
static bool await(const struct checker *c, int fd, int64_t end_ms)
{
    struct pollfd sources[] = {{.fd = fd, .events = POLLIN}, {.fd = c->bell, .events = POLLIN}};
    int64_t left_ms = end_ms - signals_now_ms();
    eventfd_t rung;
    (void)poll(sources, 2, left_ms > 0 ? (int)left_ms : 0);
    if (sources[1].revents != 0)
        (void)eventfd_read(c->bell, &rung);
    return sources[0].revents != 0;
}

/* The process gets none of our streams, because it may outlive us. Returns 0 or an errno. */
static int start_process(struct checker *c)
{
    int nothing = open("/dev/null", O_RDWR | O_CLOEXEC);
    const struct run_plan plan = {.environment = c->environment,
                                  .descriptors = {nothing, nothing, nothing}};
    int error = nothing < 0 ? errno : check_process_start(&c->process, c->command, NULL, plan);
    disk_close(nothing);
    return error;
}

/* Returns whether the check has passed. */
static bool run_once(struct checker *c, struct check_result *result)
{
    int64_t timeout_ms = verdict_timeout_ms(&c->verdict);
    int64_t end_ms = signals_now_ms() + timeout_ms + CHECK_LATE_MS;
    int error = c->process.socket < 0 ? start_process(c) : 0;
    if (error != 0) {
        *result = (struct check_result){.code = EXIT_FAILURE};
        snprintf(result->how, sizeof(result->how), "not started: %s", strerror(error));
        return false;
    }
    bool is_asked = check_process_ask(&c->process, timeout_ms, true);
    while (is_asked && !await(c, c->process.socket, end_ms) && !atomic_load(&c->is_over) &&
           signals_now_ms() < end_ms)
        continue;
    if (!check_process_take(&c->process, result))
        check_process_dismiss(&c->process);
    return result->code == 0;
}

static void announce(const struct checker *c, const struct check_result *r)
{
    const char *colon = r->output[0] != '\0' ? ": " : "";
    if (r->code == 0)
        notice("%s: healthy: the check passes%s%s", c->subject, colon, r->output);
    else
        notice("%s: unhealthy: the check fails (%s)%s%s", c->subject, r->how, colon, r->output);
    if (c->is_starting)
        notice("%s: the check has not passed since the start; if the service needs more time, give "
               "a longer --start-period",
               c->subject);
}

static void *repeat_check(void *context)
{
    struct checker *c = context;
    while (!atomic_load(&c->is_over)) {
        unsigned asked_count = atomic_load(&c->asked_count);
        int64_t run_ms = signals_now_ms();
        struct check_result result;
        bool has_passed = run_once(c, &result);
        if (atomic_load(&c->is_over))
            break;
        if (!checker_is_confirmed(c)) /* the candidate is published as the leader meanwhile */
            verdict_be_strict(&c->verdict);
        c->is_starting &= !has_passed;
        if (verdict_take(&c->verdict, has_passed, run_ms))
            announce(c, &result);
        atomic_store(&c->shown, c->verdict.now);
        if (has_passed)
            atomic_store(&c->confirmed_count, asked_count);
        signals_wake();
        int64_t next_ms = verdict_next_run_ms(&c->verdict, run_ms);
        while (!atomic_load(&c->is_over) && atomic_load(&c->asked_count) == asked_count &&
               signals_now_ms() < next_ms)
            (void)await(c, -1, next_ms);
    }
    check_process_dismiss(&c->process);
    return NULL;
}

/* ---- the main thread ---- */

static void add_variable(struct checker *c, const char *name, const char *value)
{
    c->environment = memory_grow(c->environment, c->environment_count, sizeof(char *));
    c->environment[c->environment_count++] = name != NULL ? memory_join(name, value, "") : NULL;
}

static bool describes_lock(const char *variable)
{
    static const char *const names[] = {
        "COORD_LOCK_TOKEN=", "COORD_LOCK_SEQUENCER=", "COORD_LOCK_SEQUENCERS=", "COORD_LOCK_PATH="};
    for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++)
        if (strncmp(variable, names[i], strlen(names[i])) == 0)
            return true;
    return false;
}

static struct checker *checker_new(const struct arguments *a, bool inherits_lock)
{
    struct checker *c = memory_resize(NULL, 1, sizeof(*c));
    *c = (struct checker){.command = option_text(a, &option_health_check),
                          .subject = a->operands[0],
                          .process.socket = -1};
    for (char **variable = environ; *variable != NULL; variable++)
        if (inherits_lock || !describes_lock(*variable))
            add_variable(c, *variable, "");
    return c;
}

static struct checker *launch(struct checker *c, const struct arguments *a, enum verdict_kind first,
                              int64_t start_period_ms)
{
    add_variable(c, NULL, NULL);
    c->verdict = verdict_begin(first, option_ms(a, &option_check_interval), start_period_ms,
                               signals_now_ms());
    atomic_init(&c->shown, first);
    c->bell = eventfd(0, EFD_CLOEXEC);
    CHECK(c->bell >= 0 && pthread_create(&c->thread, NULL, repeat_check, c) == 0);
    return c;
}

/* The start period only speeds up the first pass, and spares an ordinary start its complaint. */
struct checker *checker_start_for_service(const struct arguments *a)
{
    if (!checker_is_wanted(a))
        return NULL;
    int64_t start_period_ms = a->child != NULL ? option_ms(a, &option_check_interval) : 0;
    return launch(checker_new(a, true), a, VERDICT_UNKNOWN, start_period_ms);
}

struct checker *checker_start_for_candidate(const struct arguments *a)
{
    return checker_is_wanted(a) ? launch(checker_new(a, false), a, VERDICT_UNKNOWN, 0) : NULL;
}

struct checker *checker_start_for_leader(const struct arguments *a, const coord_lock *lock)
{
    if (!checker_is_wanted(a))
        return NULL;
    char token[sizeof("18446744073709551615")];
    snprintf(token, sizeof(token), "%" PRIu64, coord_lock_token(lock));
    struct checker *c = checker_new(a, false);
    add_variable(c, "COORD_LOCK_TOKEN=", token);
    add_variable(c, "COORD_LOCK_SEQUENCER=", coord_lock_sequencer(lock));
    add_variable(c, "COORD_LOCK_PATH=", paths_inside(a->operands[0]));
    c->is_starting = true;
    return launch(c, a, VERDICT_HEALTHY, option_ms(a, &option_start_period));
}

enum verdict_kind checker_verdict(struct checker *c)
{
    return c != NULL ? atomic_load(&c->shown) : VERDICT_HEALTHY;
}

void checker_confirm(struct checker *c)
{
    atomic_fetch_add(&c->asked_count, 1);
    (void)eventfd_write(c->bell, 1);
}

bool checker_is_confirmed(struct checker *c)
{
    return atomic_load(&c->confirmed_count) == atomic_load(&c->asked_count);
}

void checker_stop(struct checker *c)
{
    if (c == NULL)
        return;
    atomic_store(&c->is_over, true);
    (void)eventfd_write(c->bell, 1);
    pthread_join(c->thread, NULL);
    close(c->bell);
    for (size_t i = 0; i < c->environment_count; i++)
        free(c->environment[i]);
    free(c->environment);
    free(c);
}
