/* replace_key.c - gives a member of a Byzantine cell a new machine and key.
 *
 *   ask all for their status -> three have the key:        the list
 *                            -> no new machine waits yet:  the list and a token
 *                            -> send ReplaceKey to all, pause, and ask again
 *
 * The request names the key set that it ends, so repeating it cannot end a second one. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "libcoord/base/check.h"
#include "libcoord/base/join_token.h"
#include "libcoord/src/byzantine/byzantine.h"
#include "libcoord/src/byzantine/jury/agreed_status.h"
#include "libcoord/src/ops/member_list.h"

enum { ASK_MS = 1000, PAUSE_MS = 100 };

typedef Coord__V1__MemberStatus status;

struct replacement {
    Coord__V1__ReplaceKey request;
    uint8_t key[BYZANTINE_KEY_BYTES];
    char address[JOIN_TOKEN_ADDRESS_BYTES];
    struct address_list asked; /* `address` is the first */
    bool is_retry, sent;
    char why[DETAIL_BYTES];
};

static call_step ask_status;

static coord_error ask_all(struct call *c, const Coord__V1__ExecuteRequest *request,
                           call_step *next)
{
    const struct replacement *r = c->state;
    int64_t patience_ms = ns_max(ASK_MS, client_patience_ms(c->client));
    return call_ask_all(c, request, &r->asked, 0, unary_wait_ms(c->deadline_ns, patience_ms), next);
}

static coord_error give_up(const struct call *c, coord_error e)
{
    const struct replacement *r = c->state;
    return fail(r->sent ? COORD_ERR_MAYBE_APPLIED : e, "%s",
                e == COORD_ERR_TIMEOUT ? r->why : "cancelled");
}

/* Pauses and starts over. The earlier reason is kept if the deadline has cut this attempt short. */
static coord_error try_again(struct call *c, const char *why)
{
    struct replacement *r = c->state;
    if (!r->is_retry || unary_wait_ms(c->deadline_ns, 1) > 0)
        (void)snprintf(r->why, sizeof r->why, "%s", why);
    r->is_retry = true;
    return call_pause(c, PAUSE_MS, ask_status);
}

/* ---- the request ---- */

static uint32_t withholding_in(const Coord__V1__Answer *a)
{
    return a != NULL && a->body_case == COORD__V1__ANSWER__BODY_MEMBER &&
                   a->member->byzantine != NULL
               ? a->member->byzantine->withholding
               : 0;
}

static coord_error requested(struct call *c, coord_error e)
{
    const struct replacement *r = c->state;
    char why[DETAIL_BYTES] = "all four other members must witness the change, and one does not; "
                             "if it lies, replace it first";
    uint32_t confirmed = 1u << r->request.member;
    uint32_t accusers[JURY_MEMBERS] = {0};
    if (e != COORD_OK)
        return give_up(c, e);
    const Coord__V1__Answer *verdict = byzantine_verdict(c, r->asked.count);
    if (verdict != NULL && client_status_of(verdict) != ERR_OK &&
        client_status_of(verdict) != ERR_UNAVAILABLE)
        return call_take_answer(c, verdict, NULL);
    for (uint32_t i = 0; i < r->asked.count; i++) {
        const char *ignored;
        const Coord__V1__Answer *a = call_reply(c, i, &ignored);
        if (a != NULL && client_status_of(a) == ERR_OK)
            confirmed |= 1u << call_reply_member(c, i);
        for (uint32_t m = 0; m < JURY_MEMBERS; m++)
            accusers[m] |= (withholding_in(a) >> m & 1) << call_reply_member(c, i);
    }
    for (uint32_t m = 0; m < JURY_MEMBERS; m++)
        if (__builtin_popcount(accusers[m]) >= AGREED_QUORUM)
            (void)snprintf(why, sizeof why,
                           "all four other members must witness the change, and member %u refuses "
                           "or is cut off; if it lies, replace it first",
                           m + 1);
    for (uint32_t id = 1; id <= JURY_MEMBERS; id++)
        if ((confirmed >> id & 1) == 0)
            (void)snprintf(why, sizeof why,
                           "all four other members must witness the change, and member %u is "
                           "down, catching up or refuses",
                           id);
    return try_again(c, why);
}

static coord_error send_request(struct call *c, uint64_t key_set, uint64_t incarnation)
{
    struct replacement *r = c->state;
    r->request.term = key_set;
    r->request.incarnation = incarnation;
    r->sent = true;
    return ask_all(c, EXECUTE_OF(REPLACE_KEY, replace_key, &r->request), requested);
}

/* ---- what the members say ---- */

static uint64_t key_set_of(const status *m)
{
    return m != NULL && m->byzantine != NULL ? m->byzantine->term : 0;
}

static uint64_t level_of(const status *m)
{
    return m->level;
}

static bool has_key(const struct replacement *r, const status *m)
{
    const uint32_t place = r->request.member - 1;
    if (m == NULL || m->byzantine == NULL || m->byzantine->n_keys != JURY_MEMBERS)
        return false;
    return slice_equal(slice_of(m->byzantine->keys[place].data, m->byzantine->keys[place].len),
                       slice_of(r->key, sizeof r->key));
}

/* Builds the member list. A member counts as ready if it has reached the cell's key set and lists
 * the new key. */
static coord_member_list *list_of(const struct replacement *r, const struct agreed_status *t)
{
    Coord__V1__MemberInfo members[JURY_MEMBERS], *pointers[JURY_MEMBERS];
    status cell = COORD__V1__MEMBER_STATUS__INIT;
    const uint64_t key_set = agreed_floor(t, key_set_of);
    for (uint32_t i = 0; i < JURY_MEMBERS; i++) {
        const char *address = agreed_address(t, i + 1);
        pointers[i] = &members[i];
        members[i] = (Coord__V1__MemberInfo)COORD__V1__MEMBER_INFO__INIT;
        members[i].id = i + 1;
        members[i].role = COORD__V1__MEMBER_INFO__ROLE__VOTER;
        members[i].address = unconst(address != NULL ? address : "");
        members[i].alive = t->of[i] != NULL;
        members[i].ready = key_set_of(t->of[i]) >= key_set && has_key(r, t->of[i]);
    }
    cell.epoch = agreed_cell(t)->epoch;
    cell.list = pointers;
    cell.n_list = JURY_MEMBERS;
    coord_member_list *list = member_list_new(&cell);
    list->level = (uint32_t)agreed_floor(t, level_of);
    list->byzantine = true;
    list->term = key_set;
    return list;
}

/* Ends the call with the member list and a join token. The token has the five addresses in the
 * order of the ids, and no secret. */
static coord_error invite(struct call *c, const struct agreed_status *t)
{
    const struct replacement *r = c->state;
    struct join_token token = {.epoch = agreed_cell(t)->epoch, .id = r->request.member};
    char text[JOIN_TOKEN_TEXT_BYTES];
    CHECK(hex_decode(c->client->cell, token.cell, sizeof token.cell));
    for (uint32_t id = 1; id <= JURY_MEMBERS; id++) {
        const char *address = id == token.id ? r->address : agreed_address(t, id);
        if (address == NULL)
            return try_again(c, "no three members agree on the members' addresses");
        (void)snprintf(token.addresses[token.addresses_count++], JOIN_TOKEN_ADDRESS_BYTES, "%s",
                       address);
    }
    join_token_format(&token, text);
    coord_member_list *list = list_of(r, t);
    list->invited = token.id;
    list->token = check_strdup(text);
    c->result.members = list;
    return COORD_OK;
}

static coord_error conclude(struct call *c, const struct agreed_status *t)
{
    const struct replacement *r = c->state;
    const char *address = agreed_address(t, r->request.member);
    if (address == NULL)
        return try_again(c, "no three members agree on the member's address");
    if (agreed_floor(t, key_set_of) == 1 || strcmp(address, r->address) != 0)
        return fail(COORD_ERR_INVALID,
                    "member %u has this key already; the new machine needs one from `coordctl cert "
                    "renew --new-key`",
                    r->request.member);
    c->result.members = list_of(r, t);
    return COORD_OK;
}

/* Adds the agreed address of each silent member to the addresses to ask. Returns whether any was
 * new. */
static bool ask_more(struct replacement *r, const struct agreed_status *t)
{
    uint32_t before = r->asked.count;
    for (uint32_t id = 1; id <= JURY_MEMBERS; id++)
        if (t->of[id - 1] == NULL && agreed_address(t, id) != NULL)
            (void)address_list_add(&r->asked, agreed_address(t, id));
    return r->asked.count > before;
}

static coord_error heard(struct call *c, coord_error e)
{
    struct replacement *r = c->state;
    struct agreed_status t = {0};
    uint32_t admitted = 0;
    const char *why;
    if (e != COORD_OK)
        return give_up(c, e);
    for (uint32_t i = 0; i < r->asked.count; i++)
        (void)agreed_status_add(&t, call_reply_member(c, i), call_reply(c, i, &why));
    if (ask_more(r, &t))
        return ask_status(c, COORD_OK);
    if (agreed_cell(&t) == NULL || agreed_floor(&t, key_set_of) == 0)
        return try_again(c, "fewer than three members answer");
    for (uint32_t i = 0; i < JURY_MEMBERS; i++)
        admitted += key_set_of(t.of[i]) != 0 && has_key(r, t.of[i]);
    if (admitted >= AGREED_QUORUM)
        return conclude(c, &t);
    for (uint32_t id = 1; id <= JURY_MEMBERS; id++) {
        const char *taken = id != r->request.member ? agreed_address(&t, id) : NULL;
        if (taken != NULL && strcmp(taken, r->address) == 0)
            return fail(COORD_ERR_INVALID, "%.200s is the address of member %u", taken, id);
    }
    const status *newcomer = t.of[r->request.member - 1];
    bool answers = call_reply_member(c, 0) == r->request.member && newcomer != NULL &&
                   newcomer->byzantine != NULL && key_set_of(newcomer) == 0 &&
                   agreed_same_cell(newcomer, agreed_cell(&t));
    if (answers && !has_key(r, newcomer))
        return fail(COORD_ERR_INVALID, "the new machine at %.200s has another key", r->address);
    if (answers && newcomer->program_level < agreed_floor(&t, level_of))
        return fail(
            COORD_ERR_UNSUPPORTED,
            "the program of the new machine at %.200s is too old for the cell's feature level",
            r->address);
    if (answers)
        return send_request(c, agreed_floor(&t, key_set_of), newcomer->byzantine->incarnation);
    return r->sent ? try_again(c, "the new machine has stopped answering") : invite(c, &t);
}

static coord_error ask_status(struct call *c, coord_error e)
{
    if (e == COORD_OK && unary_wait_ms(c->deadline_ns, 1) <= 0)
        e = COORD_ERR_TIMEOUT;
    return e != COORD_OK ? give_up(c, e) : ask_all(c, unary_status_request(), heard);
}

coord_error byzantine_replace(struct call *c, uint32_t id, const uint8_t *key, const char *address)
{
    struct address_list endpoints;
    void *inquiry = c->state; /* the arguments point into it */
    if (id < 1 || id > JURY_MEMBERS)
        return fail(COORD_ERR_NO_NODE, "a Byzantine cell has the members 1 to 5");
    c->state = NULL;
    struct replacement *r = call_state(c, sizeof *r);
    memcpy(r->key, key, sizeof r->key);
    (void)snprintf(r->address, sizeof r->address, "%s", address);
    free(inquiry);
    coord__v1__replace_key__init(&r->request);
    r->request.member = id;
    r->request.key = (ProtobufCBinaryData){sizeof r->key, r->key};
    r->request.address = r->address;
    (void)snprintf(r->why, sizeof r->why, "the cell did not answer in time");
    (void)address_list_add(&r->asked, r->address);
    client_endpoints(c->client, &endpoints);
    for (uint32_t i = 0; i < endpoints.count; i++)
        (void)address_list_add(&r->asked, endpoints.list[i]);
    return ask_status(c, COORD_OK);
}
