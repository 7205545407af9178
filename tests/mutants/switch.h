/* switch.h - the run-time switches of the faults that tests/mutants/generate plants.
 *
 * One build holds all faults. The test's standard input is a file with a byte for each. A fault is
 * on if its byte is FAULT_ON. Otherwise the byte becomes FAULT_MATTERS as soon as the fault would
 * have changed a value. No macro evaluates an operand twice. */
#ifndef COORD_TESTS_MUTANTS_SWITCH_H
#define COORD_TESTS_MUTANTS_SWITCH_H
#pragma GCC system_header

#define _POSIX_C_SOURCE 200809L
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/resource.h>
#include <time.h>

enum { FAULT_ON = 1, FAULT_MATTERS = 2, FAULTS_MAX = 65536 };

__attribute__((weak)) unsigned char *fault_bytes;

/* Maps the switches, and ends a test that a fault makes loop or allocate without end. */
__attribute__((constructor)) static void fault_start(void)
{
    static unsigned char all_off[FAULTS_MAX];
    const char *limit = getenv("COORD_FAULT_CPU_MS");

    if (fault_bytes != NULL)
        return;
    fault_bytes = all_off;
    if (limit == NULL)
        return;
    long ms = strtol(limit, NULL, 10);
    fault_bytes = mmap(NULL, FAULTS_MAX, PROT_READ | PROT_WRITE, MAP_SHARED, 0, 0);
    /* A timer of the whole process would make clock() coarse, which some tests read. */
    timer_t timer;
    if (fault_bytes == MAP_FAILED || timer_create(CLOCK_THREAD_CPUTIME_ID, NULL, &timer) != 0)
        abort();
    timer_settime(timer, 0, &(struct itimerspec){.it_value = {ms / 1000, ms % 1000 * 1000000}},
                  NULL);
    setrlimit(RLIMIT_AS, &(struct rlimit){4ul << 30, 4ul << 30});
    setrlimit(RLIMIT_CORE, &(struct rlimit){0, 0});
}

/* Returns whether the fault takes effect. `matters`: it would change a value now. */
static inline int fault_strikes(int id, int matters)
{
    if (matters && fault_bytes[id] == 0)
        fault_bytes[id] = FAULT_MATTERS;
    return matters && fault_bytes[id] == FAULT_ON;
}

#define FAULT_TRUE(id, ...)  ((__VA_ARGS__) || fault_strikes(id, 1))
#define FAULT_FALSE(id, ...) ((__VA_ARGS__) && !fault_strikes(id, 1))

/* A call that is left out does not evaluate its arguments, and always matters. */
#define FAULT_CALL(id, ...) (fault_strikes(id, 1) ? (void)0 : (void)(__VA_ARGS__))

#define FAULT_BOUND(id, left, op, right)                                             \
    ({                                                                               \
        __auto_type fault_left = left + 0;                                           \
        __auto_type fault_right = right + 0;                                         \
        (fault_left op fault_right) != fault_strikes(id, fault_left == fault_right); \
    })

/* The comma operator lets a bit-field initialize an __auto_type. */
#define FAULT_STORE(id, pointer, field, op, value)                                    \
    ({                                                                                \
        __auto_type fault_at = pointer;                                               \
        __auto_type fault_old = (0, fault_at->field);                                 \
        __auto_type fault_new = (0, fault_at->field op value);                        \
        if (fault_strikes(id, memcmp(&fault_old, &fault_new, sizeof fault_old) != 0)) \
            fault_at->field = fault_old;                                              \
    })

#endif
