/* test_findings.c - the faults that are hard to plant in a real cell, and the rates of `top`. */
#include <string.h>

#include "tests/support/runner.h"
#include "tools/common/status_sample.h"

enum { COUNT = 3, NOW_MS = 1000 * 1000 * 1000, HOUR_MS = 3600 * 1000 };

struct scene {
    coord_member members[COUNT];
    coord_member_info infos[COUNT], *pointers[COUNT];
    coord_member_list list;
    coord_status status;
};

static struct scene now, earlier;

static void make_healthy(struct scene *s)
{
    static char none[] = "", role[] = "follower", version[] = "0.3.0";
    for (uint32_t i = 0; i < COUNT; i++) {
        s->members[i] = (coord_member){.id = i + 1,
                                       .pid = 7,
                                       .address = none,
                                       .role = role,
                                       .version = version,
                                       .unreached = none};
        s->infos[i] = (coord_member_info){.id = i + 1,
                                          .role = COORD_ROLE_VOTER,
                                          .zone = none,
                                          .backup_error = none,
                                          .program_level = 4,
                                          .alive = true,
                                          .vitals.known = true};
        s->pointers[i] = &s->infos[i];
    }
    s->list = (coord_member_list){.members = s->pointers, .count = COUNT, .level = 4};
    s->status = (coord_status){.leader = 1,
                               .members = s->members,
                               .members_count = COUNT,
                               .servers_count = COUNT,
                               .list = &s->list};
}

/* Such as "lag:2 state!3", where ! is critical. Both scenes are healthy again afterwards. */
static void expect(const char *expected)
{
    char text[256] = "";
    struct findings f = {0};
    findings_of_status(&f, &now.status, &earlier.status, NOW_MS);
    for (size_t i = 0; i < f.count; i++) {
        snprintf(text + strlen(text), sizeof(text) - strlen(text), "%s%s%c%u", i > 0 ? " " : "",
                 f.list[i].check, f.list[i].critical ? '!' : ':', f.list[i].member);
        CU_ASSERT_PTR_NOT_NULL(f.list[i].remedy);
    }
    if (strcmp(text, expected) != 0)
        fprintf(stderr, "  found '%s', expected '%s'\n", text, expected);
    CU_ASSERT_STRING_EQUAL(text, expected);
    findings_release(&f);
    make_healthy(&now);
    make_healthy(&earlier);
}

static void test_findings__lag_and_clocks_count_only_if_seen_twice(void)
{
    now.infos[1].behind = 5000;
    now.infos[2].vitals.clock_offset_ms = 3000;
    expect("");
    now.infos[1].behind = earlier.infos[1].behind = 5000;
    now.infos[2].vitals.clock_offset_ms = earlier.infos[2].vitals.clock_offset_ms = -3000;
    expect("lag:2 clock:3");
}

static void test_findings__the_callers_clock_is_blamed_if_the_members_agree(void)
{
    for (size_t i = 0; i < COUNT; i++)
        now.infos[i].vitals.clock_offset_ms = earlier.infos[i].vitals.clock_offset_ms = HOUR_MS;
    expect("clock:0");
}

static void test_findings__a_member_that_the_leader_hears_is_not_called_dead(void)
{
    now.members[2].pid = earlier.members[2].pid = 0;
    now.members[2].role = (char[]){"unreachable"};
    struct scene firewalled = now;
    now.list.from_leader = true;
    expect("reach:3");

    now = firewalled;
    now.list.from_leader = true;
    expect("majority!0 member:3"); /* it may have died just now */

    now = firewalled;
    now.list.from_leader = true;
    earlier.members[2].pid = 0;
    now.infos[2].silent_ms = 9000; /* the next heartbeat may not be due yet */
    CU_ASSERT_TRUE(findings_are_premature(&now.status, &earlier.status, 300));
    CU_ASSERT_FALSE(findings_are_premature(&now.status, &earlier.status, 9300));
    expect("reach:3");

    for (int alive = 0; alive <= 1; alive++) {
        now = firewalled;
        now.list.from_leader = true;
        earlier.members[2].pid = 0;
        now.infos[2].alive = alive;
        now.infos[2].silent_ms = alive ? 12000 : 300;
        CU_ASSERT_FALSE(findings_are_premature(&now.status, &earlier.status, 300));
        expect("majority!0 member:3");
    }
}

static void hide_the_leader(struct scene *s)
{
    static char unreachable[] = "unreachable";
    s->members[0].pid = 0;
    s->members[0].role = unreachable;
    s->status.leader = 0;
    s->status.unreachable_leader = 1;
}

static void test_findings__a_leader_that_the_others_follow_is_not_called_dead(void)
{
    struct findings f = {0};
    hide_the_leader(&now);
    hide_the_leader(&earlier);
    findings_of_status(&f, &now.status, &earlier.status, NOW_MS);
    for (size_t i = 0; i < f.count; i++)
        CU_ASSERT(strstr(f.list[i].remedy, "recover") == NULL &&
                  strstr(f.list[i].remedy, "replace") == NULL);
    findings_release(&f);
    expect("leader!0");

    hide_the_leader(&now);
    expect("leader!0 member:1"); /* it may have died just now */
}

static void test_findings__the_older_program_is_named_even_if_it_leads(void)
{
    now.infos[0].program_level = 3;
    expect("version:1");
    now.members[2].version = (char[]){"0.3.1"};
    expect("version:3");
}

static void test_findings__a_memory_cell_gets_remedies_that_it_accepts(void)
{
    struct findings f = {0};
    now.list.memory = true;
    now.members[2].pid = 0;
    now.infos[1].seat = 7;
    now.infos[1].behind = earlier.infos[1].behind = 5000;
    now.infos[1].vitals.sync_us = 2 * FINDINGS_SYNC_US;
    now.infos[1].has_certificate = now.infos[1].certificate_ends_soon = true;
    findings_of_status(&f, &now.status, &earlier.status, NOW_MS);
    for (size_t i = 0; i < f.count; i++) {
        CU_ASSERT_PTR_NULL(strstr(f.list[i].remedy, "member replace"));
        if (f.list[i].member == 2)
            CU_ASSERT(strstr(f.list[i].remedy, "--seat 7") != NULL ||
                      strstr(f.list[i].remedy, "member-7") != NULL);
    }
    findings_release(&f);
    expect("member:3 lag:2 disk-latency:2 certificate:2");
}

static void set_trips_us(uint64_t leader, uint64_t second, uint64_t third)
{
    now.infos[0].quorum_trip_us = leader;
    now.infos[1].quorum_trip_us = second;
    now.infos[2].quorum_trip_us = third;
    now.infos[1].ready = now.infos[2].ready = true;
}

static void test_findings__a_distant_leader_is_a_remark_with_a_command(void)
{
    struct findings f = {0};
    set_trips_us(70000, 9000, 4000);
    findings_of_status(&f, &now.status, &earlier.status, NOW_MS);
    CU_ASSERT_EQUAL_FATAL(f.count, 1);
    CU_ASSERT_TRUE(f.list[0].remark);
    CU_ASSERT_STRING_EQUAL(f.list[0].remedy, "coordctl step-down --to 3");
    findings_release(&f);
    expect("leader-distance:1");
    set_trips_us(70000, 40000, 0); /* a small gain, and an older release */
    expect("");
    set_trips_us(3000, 100, 100);
    expect("");
    set_trips_us(70000, 4000, 4000);
    now.infos[0].priority = 1;
    expect("");
}

static void test_findings__no_step_down_is_advised_while_most_disks_are_slow(void)
{
    for (int slow_count = 1; slow_count <= 2; slow_count++) {
        struct findings f = {0};
        bool is_advised = false;
        set_trips_us(300, 200, 100);
        now.infos[0].lease_ms = 350;
        for (int i = 0; i < slow_count; i++)
            now.infos[i].vitals.sync_us = 3000000;
        findings_of_status(&f, &now.status, &earlier.status, NOW_MS);
        for (size_t i = 0; i < f.count; i++)
            is_advised |= strstr(f.list[i].remedy, "step-down") != NULL;
        CU_ASSERT_EQUAL(is_advised, slow_count == 1);
        findings_release(&f);
    }
    expect("disk-latency:1 disk-latency:2");
}

static void set_waits_ms(uint64_t leader, uint64_t second, uint64_t third)
{
    now.infos[0].cpu_wait_us = 1000 * leader;
    now.infos[1].cpu_wait_us = 1000 * second;
    now.infos[2].cpu_wait_us = 1000 * third;
    set_trips_us(300, 200, 100);
}

/* The remedy of the first finding begins with this text. */
static void expect_remedy(const char *expected, const char *remedy)
{
    struct findings f = {0};
    findings_of_status(&f, &now.status, &earlier.status, NOW_MS);
    CU_ASSERT_TRUE_FATAL(f.count > 0);
    CU_ASSERT_NSTRING_EQUAL(f.list[0].remedy, remedy, strlen(remedy));
    findings_release(&f);
    expect(expected);
}

static void test_findings__a_starved_member_is_one_that_waits_longer_than_the_others(void)
{
    set_waits_ms(40, 1, 2);
    expect_remedy("cpu:1", "coordctl step-down --to 3");
    set_waits_ms(1, 40, 2);
    expect_remedy("cpu:2", "raise its CPU limit");
    set_waits_ms(60, 30, 40); /* a busy machine */
    expect("");
    set_waits_ms(12, 1, 1);
    expect("");
    set_waits_ms(40, 0, 0); /* older releases */
    expect("");
    set_waits_ms(40, 0, 1);
    expect("cpu:1");
}

static void make_all_slow_at_the_leader(void)
{
    set_trips_us(95000, 200, 100);
    now.infos[0].vitals.sync_us = 150000;
    now.infos[0].lease_ms = 350;
    now.infos[1].round_trip_us = earlier.infos[1].round_trip_us = 150000;
}

static void test_findings__a_starved_cpu_is_not_blamed_on_the_disk_or_the_network(void)
{
    set_waits_ms(1, 1, 1);
    make_all_slow_at_the_leader();
    expect("disk-latency:1 link-latency:2 leader-distance:1");
    set_waits_ms(40, 1, 1);
    make_all_slow_at_the_leader();
    expect("cpu:1");
    set_waits_ms(40, 1, 1);
    now.infos[0].vitals.sync_us = 900000;
    expect("disk-latency:1 cpu:1");
}

static void test_findings__the_advised_successor_is_fast_and_keeps_the_leadership(void)
{
    set_waits_ms(40, 1, 1);
    now.infos[2].vitals.sync_us = 2 * FINDINGS_SYNC_US;
    now.infos[0].vitals.sync_us = 9 * FINDINGS_SYNC_US;
    expect_remedy("disk-latency:1 disk-latency:3 cpu:1", "run 'coordctl step-down --to 2'; then ");

    set_waits_ms(1, 1, 40);
    set_trips_us(70000, 9000, 4000);
    now.infos[0].vitals.sync_us = 2 * FINDINGS_SYNC_US;
    expect_remedy("disk-latency:1 cpu:3 leader-distance:1", "run 'coordctl step-down --to 2'");

    set_waits_ms(40, 1, 1);
    now.infos[0].priority = 4;
    expect_remedy("cpu:1", "coordctl member set 3 --priority 4 && coordctl step-down --to 3");

    set_waits_ms(1, 1, 1); /* nobody would do better */
    for (size_t i = 0; i < COUNT; i++)
        now.infos[i].vitals.sync_us = 2 * FINDINGS_SYNC_US;
    expect_remedy("disk-latency:1 disk-latency:2 disk-latency:3", "give it a disk");
}

static void test_findings__a_clients_expired_certificate_is_only_a_remark(void)
{
    static char name[] = "payments";
    coord_connected_certificate client = {.principal = name, .days = -2, .ends_soon = true};
    struct findings f = {0};
    findings_of_clients(&f,
                        &(coord_status){.expiring_clients = &client, .expiring_clients_count = 1});
    CU_ASSERT_TRUE_FATAL(f.count == 1 && f.list[0].remark);
    CU_ASSERT_STRING_EQUAL(f.list[0].cause,
                           "client payments is connected with a certificate that has expired");
    findings_release(&f);
}

static void test_findings__critical_ones_come_first(void)
{
    now.status.state_bytes = 95;
    now.status.state_bytes_max = 100;
    now.members[2].role = (char[]){"quarantined"};
    expect("state!3 memory:0");
    now.members[1].crowded = true;
    expect("majority!0 state!2");
}

static void test_findings__a_backup_is_overdue_after_two_intervals(void)
{
    for (size_t i = 0; i < COUNT; i++)
        now.infos[i].backup_every_ms = HOUR_MS;
    now.infos[0].backup_time_ms = NOW_MS - 2 * HOUR_MS;
    now.infos[1].backup_time_ms = NOW_MS - 3 * HOUR_MS;
    expect("backup:2");
}

static void test_findings__a_large_disk_with_gigabytes_left_is_not_full(void)
{
    now.infos[0].vitals.disk_bytes = now.infos[1].vitals.disk_bytes = UINT64_C(1) << 40;
    now.infos[0].vitals.disk_free_bytes = UINT64_C(20) << 30;
    now.infos[1].vitals.disk_free_bytes = UINT64_C(2) << 30;
    expect("disk-space:2");
}

static void test_findings__a_full_disk_or_state_is_critical_at_first_sight(void)
{
    now.infos[0].vitals.disk_full = true;
    expect("disk-space!1");
    now.status.state_bytes = now.status.state_bytes_max = 100;
    expect("memory!0");
}

static void test_findings__a_warning_of_the_library_gets_its_check(void)
{
    char link[] = "member 2 runs, but has not answered the leader for 3 s";
    char lists[] = "the revocation lists of members 1 and 2 differ; copy the newest crl.pem";
    char file[] = "member 3: /srv/new epoch/tls/crl.pem is damaged";
    now.status.warnings = (char *[]){link, lists, file};
    now.status.warning_kinds = (const char *[]){"network", "tls", "tls"};
    now.status.warning_members = (uint32_t[]){2, 0, 3};
    now.status.warning_remedies = (const char *[]){NULL, strstr(lists, "copy"), NULL};
    now.status.warnings_count = 3;
    expect("network:2 tls:0 tls:3");
}

static void test_findings__rates_and_percentiles_are_those_of_the_interval(void)
{
    coord_latency old[] = {{10, 5000}, {400, 1}},
                  fresh[] = {{10, 5000}, {20, 500}, {30, 490}, {400, 11}, {999, 0}};
    coord_activity before = {
        .pid = 1, .time_us = 1000000, .writes = 5001, .latencies = old, .latencies_count = 2};
    coord_activity after = {.pid = 1,
                            .time_us = 3000000,
                            .reads = 8,
                            .writes = 6001,
                            .latencies = fresh,
                            .latencies_count = 5};
    struct status_sample_rates r = status_sample_rates_between(&before, &after);
    CU_ASSERT_TRUE(r.known && r.reads == 4 && r.writes == 500);
    CU_ASSERT_TRUE(r.p50_us == 20 && r.p99_us == 30 && r.max_us == 400);
    after.pid = 2;
    CU_ASSERT_FALSE(status_sample_rates_between(&before, &after).known);
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_findings__lag_and_clocks_count_only_if_seen_twice),
        TEST(test_findings__the_callers_clock_is_blamed_if_the_members_agree),
        TEST(test_findings__a_member_that_the_leader_hears_is_not_called_dead),
        TEST(test_findings__a_leader_that_the_others_follow_is_not_called_dead),
        TEST(test_findings__the_older_program_is_named_even_if_it_leads),
        TEST(test_findings__a_memory_cell_gets_remedies_that_it_accepts),
        TEST(test_findings__a_distant_leader_is_a_remark_with_a_command),
        TEST(test_findings__no_step_down_is_advised_while_most_disks_are_slow),
        TEST(test_findings__a_starved_member_is_one_that_waits_longer_than_the_others),
        TEST(test_findings__a_starved_cpu_is_not_blamed_on_the_disk_or_the_network),
        TEST(test_findings__the_advised_successor_is_fast_and_keeps_the_leadership),
        TEST(test_findings__a_clients_expired_certificate_is_only_a_remark),
        TEST(test_findings__critical_ones_come_first),
        TEST(test_findings__a_backup_is_overdue_after_two_intervals),
        TEST(test_findings__a_large_disk_with_gigabytes_left_is_not_full),
        TEST(test_findings__a_full_disk_or_state_is_critical_at_first_sight),
        TEST(test_findings__a_warning_of_the_library_gets_its_check),
        TEST(test_findings__rates_and_percentiles_are_those_of_the_interval),
    };
    make_healthy(&now);
    make_healthy(&earlier);
    return run_suite("findings", cases, sizeof(cases) / sizeof(cases[0]), argc, argv);
}
