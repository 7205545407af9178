/* test_salvage.c - which log entries a forced recovery keeps. */
#include <stdio.h>

#include "coordd/replica/salvage.h"
#include "libcoord/base/prng.h"
#include "libcoord/base/units.h"
#include "tests/support/runner.h"
#include "tests/unit/paxos/cluster.h"

enum { ROWS_MAX = 8 };

struct log {
    struct log_entry rows[ROWS_MAX];
    uint64_t count, chosen;
};

static const uint8_t cell[STATE_CELL_ID_BYTES];

static void add(struct log *l, uint64_t ballot, enum entry_kind kind, struct buffer *value)
{
    l->rows[l->count] =
        (struct log_entry){l->count + 1, ballot, kind, blob_copy(buffer_slice(value)), l->chosen};
    l->count++;
    buffer_release(value);
}

static void barrier(struct log *l, uint64_t ballot, uint64_t named)
{
    struct buffer value = BUFFER_INIT;
    buffer_put_u64(&value, named);
    add(l, ballot, ENTRY_LEADER_START, &value);
}

static struct buffer creation(const char *path)
{
    Coord__V1__Batch batch = COORD__V1__BATCH__INIT;
    Coord__V1__Command command = COORD__V1__COMMAND__INIT, *commands = &command;
    Coord__V1__Create op = COORD__V1__CREATE__INIT;
    struct buffer value = BUFFER_INIT;
    op.path = (char *)(uintptr_t)path;
    command.op_case = COORD__V1__COMMAND__OP_CREATE;
    command.create = &op;
    batch.commands = &commands;
    batch.n_commands = 1;
    coord__v1__batch__pack(&batch,
                           buffer_extend(&value, coord__v1__batch__get_packed_size(&batch)));
    return value;
}

static void create(struct log *l, uint64_t ballot, const char *path)
{
    struct buffer value = creation(path);
    add(l, ballot, ENTRY_BATCH, &value);
}

/* Member 8 becomes the only voter, in configuration 1. */
static void change(struct log *l, uint64_t ballot, uint64_t version)
{
    struct cell_config list = {.epoch = 1,
                               .version = version,
                               .configuration = 1,
                               .level = LEVEL_MEMBERS,
                               .next_id = 9,
                               .members = {{.id = 8, .role = MEMBER_VOTER, .incarnation = 1}}};
    struct buffer value = BUFFER_INIT;
    cell_encode(&list, &value);
    add(l, ballot, ENTRY_MEMBERS, &value);
}

static void replay_rows(const struct log_entry *rows, uint64_t count, struct salvage *s)
{
    CU_ASSERT_PTR_NULL(salvage_init(s, state_new(cell), slice_of(NULL, 0)));
    for (uint64_t i = 0; i < count; i++)
        salvage_scan(s, &rows[i]);
    for (uint64_t i = 0; i < count; i++)
        salvage_apply(s, &rows[i]);
}

/* Consumes the log. */
static void replay(struct log *l, struct salvage *s)
{
    replay_rows(l->rows, l->count, s);
    for (uint64_t i = 0; i < l->count; i++)
        blob_unref(l->rows[i].value);
}

static bool has(const struct salvage *s, const char *path)
{
    struct slice content;
    uint64_t generation;
    return state_content(s->state, slice_of_string(path), &content, &generation);
}

static void test_salvage__entries_of_a_deposed_leader_are_discarded(void)
{
    struct log l = {0};
    struct salvage s;
    barrier(&l, 20, 20);
    create(&l, 20, "/unconfirmed");
    create(&l, 10, "/dead");
    change(&l, 10, 1);
    replay(&l, &s);
    CU_ASSERT(has(&s, "/unconfirmed") && !has(&s, "/dead") && s.list.version == 0);
    CU_ASSERT(s.barrier == 20 && s.kept_slot == 2);
    CU_ASSERT(s.unconfirmed_count == 1 && s.discarded_count == 1);
    salvage_release(&s);
}

static void test_salvage__a_new_epoch_of_old_data_has_the_oldest_level(void)
{
    struct log l = {0};
    struct salvage s;
    struct cell_config list;
    barrier(&l, 10, 10);
    replay(&l, &s);
    CU_ASSERT_FATAL(salvage_list(&s, 2, 1, "host:1", &list));
    CU_ASSERT_EQUAL(list.level, LEVEL_OLDEST);
    salvage_release(&s);
}

static void test_salvage__a_barrier_that_was_proposed_again_discards_nothing(void)
{
    struct log l = {0};
    struct salvage s;
    barrier(&l, 20, 10);
    create(&l, 10, "/acknowledged");
    replay(&l, &s);
    CU_ASSERT(has(&s, "/acknowledged"));
    salvage_release(&s);
}

static void test_salvage__a_chosen_entry_counts_whatever_its_ballot(void)
{
    struct log l = {0};
    struct salvage s;
    barrier(&l, 0, 20);
    create(&l, 0, "/fetched");
    l.chosen = 2;
    create(&l, 10, "/dead");
    replay(&l, &s);
    CU_ASSERT(has(&s, "/fetched") && !has(&s, "/dead"));
    CU_ASSERT(s.barrier == 20 && s.kept_slot == 2);
    salvage_release(&s);
}

static void test_salvage__only_a_valid_change_of_voters_ends_a_configuration(void)
{
    for (uint64_t version = 1; version <= 2; version++) {
        struct log l = {0};
        struct cell_config list;
        struct salvage s;
        barrier(&l, 10, 10);
        change(&l, 30, version);
        create(&l, 20, "/behind");
        replay(&l, &s);
        CU_ASSERT_EQUAL(has(&s, "/behind"), version != 1);
        CU_ASSERT_FATAL(salvage_list(&s, 7, 5, "a:1", &list));
        CU_ASSERT(cell_servers(&list) == 1 && list.members[0].id == 9 && list.voters_slot == 4);
        CU_ASSERT_EQUAL(list.configuration, version == 1 ? 2 : 1);
        salvage_release(&s);
    }
}

static bool ranks_below(const struct salvage *a, const struct salvage *b)
{
    return a->term != b->term ? a->term < b->term : a->kept_slot < b->kept_slot;
}

static void test_salvage__old_entries_in_a_new_ballot_do_not_raise_the_rank(void)
{
    struct log whole = {0}, catching_up = {0};
    struct salvage a, b;
    barrier(&whole, 10, 10);
    create(&whole, 10, "/first");
    create(&whole, 10, "/second");
    barrier(&catching_up, 10, 10);
    create(&catching_up, 20, "/first");
    replay(&whole, &a);
    replay(&catching_up, &b);
    CU_ASSERT(ranks_below(&b, &a));
    salvage_release(&a);
    salvage_release(&b);
}

static void test_salvage__a_barrier_that_may_be_overruled_does_not_raise_the_rank(void)
{
    struct log overruled = {0}, later = {0};
    struct salvage a, b;
    barrier(&overruled, 10, 10);
    barrier(&overruled, 20, 20);
    barrier(&later, 10, 10);
    create(&later, 30, "/proposed-again");
    replay(&overruled, &a);
    replay(&later, &b);
    CU_ASSERT(ranks_below(&a, &b));
    salvage_release(&a);
    salvage_release(&b);
}

/* ---- the disks of five consensus cores ---- */

enum { WRITES_MAX = 100, PATH_BYTES = 16 };

struct history {
    struct cluster *cluster;
    struct prng prng;
    char paths[WRITES_MAX][PATH_BYTES];
    struct buffer batches[WRITES_MAX];
    int count;
};

static void propose(struct history *h, int member)
{
    const struct paxos *p = h->cluster->machines[member].paxos;
    if (p == NULL || !paxos_can_propose(p) || h->count == WRITES_MAX)
        return;
    (void)snprintf(h->paths[h->count], PATH_BYTES, "/%d", h->count);
    struct buffer *batch = &h->batches[h->count];
    *batch = creation(h->paths[h->count++]);
    buffer_put_u8(batch, 0);
    CU_ASSERT(cluster_propose(h->cluster, member, (const char *)batch->data));
}

/* A member that catches up gets one entry at a time, and member 0 only now and then. */
static bool trickle(struct cluster *c, struct letter *l)
{
    struct message *m = &l->message;
    while (m->kind == MESSAGE_ACCEPT && m->entries_count > 1)
        blob_unref(m->entries[--m->entries_count].value);
    return l->to == 0 && m->entries_count > 0 && c->now_ns / NS_PER_MS % 8 != 0;
}

static void disturb(struct history *h)
{
    struct cluster *c = h->cluster;
    int member = (int)prng_below(&h->prng, CLUSTER_MAX), leader = cluster_leader(c, 1);
    uint64_t fault = prng_below(&h->prng, 4);
    if (fault == 0)
        cluster_heal(c);
    else if (fault == 1 && leader >= 0)
        cluster_isolate(c, leader);
    else if (c->machines[member].paxos == NULL)
        cluster_start(c, member);
    else if (fault == 2)
        cluster_crash(c, member);
    else
        c->machines[member].cut_mask = (uint32_t)prng_below(&h->prng, 1u << CLUSTER_MAX);
}

/* Returns how many pairs of members differ in their chosen writes. */
static int compare_disks(const struct history *h)
{
    struct salvage s[CLUSTER_MAX];
    int chosen[CLUSTER_MAX] = {0}, differing = 0;
    for (int i = 0; i < CLUSTER_MAX; i++) {
        const struct log_entry *rows = h->cluster->machines[i].log;
        uint64_t count = 0;
        while (rows[count].value != NULL)
            count++;
        replay_rows(rows, count, &s[i]);
    }
    for (int w = 0; w < h->count; w++) {
        if (cluster_applied_by(h->cluster, (const char *)h->batches[w].data) == 0)
            continue;
        for (int i = 0; i < CLUSTER_MAX; i++)
            chosen[i] += has(&s[i], h->paths[w]);
    }
    for (int i = 0; i < CLUSTER_MAX; i++) {
        for (int k = 0; k < CLUSTER_MAX; k++) {
            differing += chosen[i] < chosen[k];
            CU_ASSERT_FATAL(chosen[i] >= chosen[k] || ranks_below(&s[i], &s[k]));
        }
    }
    for (int i = 0; i < CLUSTER_MAX; i++)
        salvage_release(&s[i]);
    return differing;
}

static void test_salvage__of_any_two_survivors_the_one_with_more_writes_ranks_higher(void)
{
    int differing = 0;
    for (uint64_t seed = 1; seed <= 40; seed += RUNNER_ONE_IN) {
        struct history h = {.cluster = cluster_new(CLUSTER_MAX)};
        prng_init(&h.prng, seed);
        CU_ASSERT_FATAL(cluster_leader(h.cluster, 5000) >= 0);
        h.cluster->intercept = trickle;
        for (int step = 0; step < 120; step++) {
            if (step % 5 == 0)
                disturb(&h);
            for (int member = 0; member < CLUSTER_MAX; member++)
                propose(&h, member);
            cluster_run(h.cluster, 1 + (int)prng_below(&h.prng, 100));
            differing += compare_disks(&h);
        }
        cluster_free(h.cluster);
        while (h.count > 0)
            buffer_release(&h.batches[--h.count]);
    }
    CU_ASSERT(differing > 100);
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_salvage__entries_of_a_deposed_leader_are_discarded),
        TEST(test_salvage__a_new_epoch_of_old_data_has_the_oldest_level),
        TEST(test_salvage__a_barrier_that_was_proposed_again_discards_nothing),
        TEST(test_salvage__a_chosen_entry_counts_whatever_its_ballot),
        TEST(test_salvage__only_a_valid_change_of_voters_ends_a_configuration),
        TEST(test_salvage__old_entries_in_a_new_ballot_do_not_raise_the_rank),
        TEST(test_salvage__a_barrier_that_may_be_overruled_does_not_raise_the_rank),
        TEST(test_salvage__of_any_two_survivors_the_one_with_more_writes_ranks_higher),
    };
    return run_suite("salvage", cases, sizeof cases / sizeof cases[0], argc, argv);
}
