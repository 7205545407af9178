/* added_in_0_2.c - calls what release 0.2 added, and prints the results that are the same in every
 * run. It is compiled against that release, and must print the same with every later library and
 * server.
 *
 *   added_in_0_2 ENDPOINTS */
#include <coord/coord.h>
#include <inttypes.h>
#include <poll.h>
#include <semaphore.h>
#include <stdio.h>
#include <stdlib.h>

#include "tests/e2e/release/say.h"

static void children_and_history(coord_session *s)
{
    coord_write_options make = COORD_WRITE_OPTIONS_INIT;
    coord_children *children;
    coord_history_page *page;
    make.flags = COORD_CREATE | COORD_PARENTS;
    must("put", coord_set(s, "/all/set/b", "two", 3, &make, MS, NULL));
    must("put", coord_set(s, "/all/set/a", "one", 3, &make, MS, NULL));
    say("children", coord_children_get(s, "/all/none", MS, &children));
    must("children", coord_children_get(s, "/all/set", MS, &children));
    for (const coord_child *c = children->entries; c < children->entries + children->count; c++)
        printf("  %s=%s %" PRIu32 "\n", c->name, (const char *)c->content, c->stat.content_bytes);
    coord_children_free(children);
    must("history", coord_history(s, "/all/set", true, NULL, MS, &page));
    for (size_t i = page->count - 3; i < page->count; i++)
        printf("  %d %s\n", page->events[i].kind, page->events[i].path);
    coord_history_page_free(page);
}

static void lists(coord_session *s)
{
    const coord_acl_entry entries[] = {{"alice", COORD_RIGHT_LOCK}, {"anyone", COORD_RIGHT_READ}};
    coord_acl_listing *l;
    must("acl set", coord_acl_set(s, "/all/set", entries, 2, 0, MS));
    say("acl set if", coord_acl_set(s, "/all/set", entries, 1, 1, MS));
    must("acl get", coord_acl_get(s, "/all/set/a", "alice", MS, &l));
    printf("  %s %d %d %s %s\n", l->who, l->right, l->is_operator, l->by_list, l->by_entry);
    coord_acl_listing_free(l);
    must("acls", coord_acls(s, "/all", MS, &l));
    for (size_t i = 0; i < l->lists[0].entries_count; i++)
        printf("  %s %s %d\n", l->lists[0].path, l->lists[0].entries[i].who,
               l->lists[0].entries[i].right);
    coord_acl_listing_free(l);
    must("acl remove", coord_acl_set(s, "/all/set", NULL, 0, 0, MS));
}

static void quotas(coord_session *s)
{
    coord_quota_limit limits[] = {{COORD_QUOTA_NODES, 3, 0}, {COORD_QUOTA_BYTES, 8, 0}};
    coord_quota_listing *l;
    must("quota set", coord_quota_set(s, "/all/set", NULL, limits, 2, MS));
    say("beyond it", coord_set(s, "/all/set/a", "too long", 8, NULL, MS, NULL));
    must("quotas", coord_quotas(s, "/all/set", NULL, MS, &l));
    for (const coord_quota_limit *q = l->quotas[0].limits;
         q < l->quotas[0].limits + l->quotas[0].limits_count; q++)
        printf("  %d: %" PRIu64 " of %" PRIu64 "\n", q->kind, q->used, q->limit);
    coord_quota_listing_free(l);
    limits[0].limit = limits[1].limit = COORD_QUOTA_NONE;
    must("quota remove", coord_quota_set(s, "/all/set", NULL, limits, 2, MS));
}

static void kept_locks(coord_session *s)
{
    char *const command[] = {"sh", "-c", "exit 7", NULL};
    coord_command *running;
    coord_command_end end;
    coord_node *node;
    coord_lock *lock;
    coord_lock_listing *l;
    char *sequencer;
    must("open", coord_open(s, "/all/kept", COORD_CREATE, MS, &node));
    must("lock", coord_lock_acquire(node, MS, &lock));
    must("command", coord_command_start(lock, command, NULL, &running));
    must("its end", coord_command_wait(running, MS, &end));
    printf("  cause %d, code %d\n", end.cause, end.code);
    coord_command_close(running);
    must("keep", coord_lock_keep(lock, 600000, "why", MS, &sequencer));
    say("renew", coord_kept_renew(s, sequencer, 0, "why not", MS));
    must("locks", coord_locks(s, "/all/kept", NULL, 0, MS, &l));
    printf("  %s\n", coord_lock_info_kept(&l->locks[0], 0)->note);
    coord_lock_listing_free(l);
    say("release", coord_kept_release(s, sequencer, MS));
    say("renew", coord_kept_renew(s, sequencer, 0, NULL, MS));
    say("force", coord_unlock_force_only(s, sequencer, MS));
    coord_free(sequencer);
}

static bool on_piece(void *context, const coord_backup_piece *piece)
{
    *(bool *)context = piece->offset + piece->length == piece->file.bytes;
    return true;
}

static void members_and_backup(coord_client *client)
{
    const uint32_t id = 2;
    const coord_member_change change = {
        .size = sizeof change, .kind = COORD_MEMBER_SET, .ids = &id, .ids_count = 1, .zone = "z"};
    coord_member_list *l;
    bool whole = false;
    must("member set", coord_members_change(client, &change, MS, &l));
    coord_member_list_free(l);
    must("members", coord_members_get(client, MS, &l));
    for (size_t i = 0; i < l->count; i++)
        printf("  %" PRIu32 " %d %s\n", l->members[i]->id, l->members[i]->role,
               l->members[i]->zone);
    coord_member_list_free(l);
    say("backup", coord_backup(client, false, on_piece, &whole, MS));
    printf("  whole %d\n", whole);
}

static void on_start(void *context, coord_session *session)
{
    (void)session;
    sem_post(context);
}

static void keeper(coord_client *client)
{
    coord_keeper *k;
    sem_t started;
    sem_init(&started, 0, 0);
    must("keeper", coord_keeper_open(client, NULL, on_start, &started, &k));
    sem_wait(&started);
    say("its error", coord_keeper_error(k));
    say("its close", coord_keeper_close(k, MS));
}

static void on_status(void *context, const coord_result *result)
{
    say("status in a loop", result->error);
    *(bool *)context = true;
}

static void loop(const char *endpoints)
{
    coord_client *client;
    bool done = false;
    must("loop client", coord_client_open_loop(endpoints, NULL, &client));
    must("ask", coord_status_get_async(client, MS, on_status, &done));
    while (!done) {
        poll(&(struct pollfd){.fd = coord_client_fd(client), .events = POLLIN}, 1, -1);
        coord_client_dispatch(client);
    }
    coord_client_close(client);
}

int main(int argc, char **argv)
{
    coord_client *client;
    coord_session *s;
    coord_session_options options = COORD_SESSION_OPTIONS_INIT;
    coord_guardian_main(argc, argv);
    if (argc != 2)
        return 2;
    setvbuf(stdout, NULL, _IOLBF, 0);
    must("client", coord_client_open(argv[1], NULL, &client));
    must("session", coord_session_open(client, &options, &s));
    children_and_history(s);
    lists(s);
    quotas(s);
    kept_locks(s);
    members_and_backup(client);
    keeper(client);
    loop(argv[1]);
    say("exists", coord_session_exists(s, coord_session_id(s), MS));
    coord_session_interrupt(s);
    say("interrupted", coord_session_exists(s, coord_session_id(s), MS));
    coord_session_resume(s);
    say("resumed", coord_session_exists(s, UINT64_C(1) << 40, MS));
    say("close", coord_session_close(s, MS));
    coord_client_close(client);
    return 0;
}
