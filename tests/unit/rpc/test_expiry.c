/* test_expiry.c - which certificates of connected clients a server reports. */
#include "coordd/rpc/expiry.h"
#include "tests/support/runner.h"

#include <CUnit/CUnit.h>
#include <stdio.h>
#include <time.h>

enum { DAY_S = 86400, CLIENTS = 100, STREAMS_EACH = 100 };

static void test_expiry__the_earliest_principals_are_named_once_up_to_the_bound(void)
{
    static struct connection connections[CLIENTS];
    static struct expiry streams[CLIENTS * STREAMS_EACH];
    static char names[CLIENTS][8];
    struct client_certificates report;
    struct avl all = AVL_INIT;
    int64_t now = time(NULL);

    for (int i = 0; i < CLIENTS; i++) {
        (void)snprintf(names[i], sizeof names[i], "c%d", i);
        connections[i].principal = names[i];
        connections[i].certificate_start_s = now - INT64_C(400) * DAY_S;
        connections[i].certificate_end_s = now + DAY_S - i;
    }
    for (uint64_t id = 0; id < sizeof streams / sizeof streams[0]; id++)
        expiry_add(&all, &streams[id], &connections[id % CLIENTS], id);
    expiry_report(&all, &report);
    CU_ASSERT_STRING_EQUAL(report.first.principal, names[CLIENTS - 1]);
    CU_ASSERT_EQUAL_FATAL(report.expiring_count, VALIDITY_CLIENTS_MAX);
    for (int i = 0; i < VALIDITY_CLIENTS_MAX; i++)
        CU_ASSERT_STRING_EQUAL(report.expiring[i].principal, names[CLIENTS - 1 - i]);
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_expiry__the_earliest_principals_are_named_once_up_to_the_bound),
    };
    return run_suite("expiry", cases, sizeof cases / sizeof cases[0], argc, argv);
}
