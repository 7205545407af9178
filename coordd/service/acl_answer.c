/* acl_answer.c - answers GetAcl with the lists that the caller may read, and a principal's right.
 */
#include "coordd/service/access.h"
#include "coordd/state/path.h"
#include "coordd/state/who.h"

static char *borrow(const void *text)
{
    return (char *)(uintptr_t)text;
}

static Coord__V1__Acl *message_of(struct arena *arena, const struct acl *list)
{
    Coord__V1__Acl *m = arena_take(arena, sizeof *m);

    coord__v1__acl__init(m);
    m->path = borrow(list->text);
    m->revision = list->revision;
    m->entries = arena_take(arena, list->entries_count * sizeof(Coord__V1__AclEntry *));
    for (uint32_t i = 0; i < list->entries_count; i++) {
        Coord__V1__AclEntry *entry = arena_take(arena, sizeof *entry);

        coord__v1__acl_entry__init(entry);
        entry->who = borrow(list->entries[i].who.data);
        entry->right = (Coord__V1__AclEntry__Right)list->entries[i].right;
        m->entries[m->n_entries++] = entry;
    }
    return m;
}

static const struct acl *next_list(const struct state *state, const Coord__V1__GetAcl *asked,
                                   const struct acl *previous)
{
    if (asked->subtree)
        return acl_within(state, slice_of_string(asked->path), previous);
    return previous == NULL ? acl_nearest(state, slice_of_string(asked->path)) : NULL;
}

static void put_lists(const struct state *state, const char *principal,
                      const Coord__V1__GetAcl *asked, struct arena *arena,
                      Coord__V1__AclListing *listing)
{
    const struct acl *list = NULL;
    size_t count = 0;

    while ((list = next_list(state, asked, list)) != NULL)
        count++;
    listing->lists = arena_take(arena, count * sizeof(Coord__V1__Acl *));
    while ((list = next_list(state, asked, list)) != NULL)
        if (acl_allows(state, principal, list->path, ACL_READ))
            listing->lists[listing->n_lists++] = message_of(arena, list);
}

static void put_right(const struct state *state, char *who, struct slice path,
                      Coord__V1__AclListing *listing)
{
    struct acl_verdict v = acl_judge(state, who, path);

    listing->who = who;
    listing->right = (Coord__V1__AclEntry__Right)(v.right > ACL_ADMIN ? ACL_ADMIN : v.right);
    listing->is_operator = who_is_operator(slice_of_string(who));
    if (v.list != NULL)
        listing->by_list = borrow(v.list->text);
    if (v.entry != NULL)
        listing->by_entry = borrow(v.entry->who.data);
}

void acl_answer(struct service *sv, struct client_stream *s, uint64_t seq,
                const Coord__V1__GetAcl *asked)
{
    Coord__V1__Answer answer = COORD__V1__ANSWER__INIT;
    Coord__V1__AclListing listing = COORD__V1__ACL_LISTING__INIT;
    struct slice path = slice_of_string(asked->path), who = slice_of_string(asked->who);
    const char *why = NULL;
    struct arena arena;

    if (who.length > 0)
        why = asked->subtree ? "who: not valid with subtree" : who_check(who);
    enum err e = why != NULL ? ERR_INVALID : path_check(path, &limits_hard, &why);
    if (e != ERR_OK) {
        streams_answer_status(sv, s, seq, true, (Coord__V1__Status)e, why);
        return;
    }
    arena_init(&arena, SIZE_MAX); /* ACL_BYTES_MAX limits the lists, and so the arena */
    put_lists(sv->state, s->principal, asked, &arena, &listing);
    put_right(sv->state, who.length > 0 ? asked->who : s->principal, path, &listing);
    answer.revision = state_revision(sv->state);
    answer.body_case = COORD__V1__ANSWER__BODY_ACL;
    answer.acl = &listing;
    streams_answer_message(sv, s, seq, true, &answer);
    arena_release(&arena);
}
