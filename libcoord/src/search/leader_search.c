/* leader_search.c - see leader_search.h. */
#include "libcoord/src/search/leader_search.h"

#include <stdlib.h>
#include <string.h>

#include "libcoord/base/check.h"
#include "libcoord/base/units.h"

enum { LISTED_ONLY_PAUSES = 32 }; /* after this many pauses, unlisted addresses are tried too */

/* ---- addresses ---- */

static bool address_sound(const char *address)
{
    size_t length = strlen(address);
    if (length == 0 || length > CLIENT_SESSION_ADDRESS_BYTES_MAX)
        return false;
    bool is_path = length > 4 && memcmp(address, "unix", 4) == 0;
    for (size_t i = 0; i < length; i++)
        if ((unsigned char)address[i] < ' ' || address[i] == 0x7f ||
            (address[i] == ' ' && !is_path))
            return false;
    return true;
}

static void endpoint_set(struct client_endpoint *e, const char *address, bool learned)
{
    free(e->address);
    *e = (struct client_endpoint){.address = check_strdup(address), .learned = learned};
}

static bool endpoint_find(const struct leader_search *f, const char *address, uint32_t *ret)
{
    for (uint32_t i = 0; i < f->endpoints_count; i++) {
        if (strcmp(f->endpoints[i].address, address) == 0) {
            *ret = i;
            return true;
        }
    }
    return false;
}

static bool endpoint_learn(struct leader_search *f, const char *address, uint32_t *ret)
{
    if (endpoint_find(f, address, ret))
        return true;
    if (!address_sound(address))
        return false;
    uint32_t i = f->endpoints_count;
    if (i < CLIENT_SESSION_ADDRESSES_MAX) {
        f->endpoints_count++;
    } else {
        for (i = 0; i < f->endpoints_count; i++)
            if (f->endpoints[i].learned && i != f->current)
                break;
        if (i == f->endpoints_count)
            return false;
    }
    endpoint_set(&f->endpoints[i], address, true);
    *ret = i;
    return true;
}

void leader_search_init(struct leader_search *f, const struct client_session_config *config,
                        struct prng *prng)
{
    CHECK(config->endpoints_count >= 1 && config->endpoints_count <= CLIENT_SESSION_ADDRESSES_MAX);
    for (uint32_t i = 0; i < config->endpoints_count; i++) {
        CHECK(address_sound(config->endpoints[i]));
        endpoint_set(&f->endpoints[i], config->endpoints[i],
                     i + config->learned_count >= config->endpoints_count);
    }
    f->endpoints_count = config->endpoints_count;
    f->current = f->turn = (uint32_t)prng_below(prng, f->endpoints_count);
    uint32_t leader = 0;
    if (config->leader != NULL && endpoint_learn(f, config->leader, &leader))
        f->turn = (leader + f->endpoints_count - 1) % f->endpoints_count; /* ask it next */
    f->backoff_ms = 2 * CLIENT_SESSION_BACKOFF_MIN_MS;
    /* Two round trips to connect, one for the answer. */
    f->timeout_ms = CLIENT_SESSION_BEGIN_TIMEOUT_MS + 3 * config->round_trip_ms;
}

void leader_search_release(struct leader_search *f)
{
    for (uint32_t i = 0; i < f->endpoints_count; i++)
        free(f->endpoints[i].address);
}

/* ---- the member list ---- */

/* An answer from a listed server, without a proxy, shows that the listed addresses work. The search
 * then allows one failure for each of them before it turns to the others. */
static void note_answer(struct leader_search *f, bool proxied)
{
    if (f->endpoints[f->current].unlisted || proxied)
        return;
    f->listed_credit = 0;
    for (uint32_t i = 0; i < f->endpoints_count; i++)
        f->listed_credit += !f->endpoints[i].unlisted;
}

bool list_version_advance(struct list_version *v, uint64_t epoch, uint64_t version)
{
    if (epoch != v->epoch ? epoch < v->epoch : version <= v->version)
        return false;
    *v = (struct list_version){epoch, version};
    return true;
}

static bool is_listed(const Coord__V1__MemberList *list, const char *address)
{
    for (size_t i = 0; i < list->n_members; i++)
        if (strcmp(list->members[i]->address, address) == 0)
            return true;
    return false;
}

bool leader_search_members(struct leader_search *f, const Coord__V1__MemberList *list, bool proxied)
{
    uint32_t kept = 0, asked = UINT32_MAX, ignored;
    if (list->n_members == 0 || !list_version_advance(&f->members, list->epoch, list->version))
        return false;
    for (uint32_t i = 0; i < f->endpoints_count; i++) {
        struct client_endpoint e = f->endpoints[i];
        f->endpoints[i].address = NULL;
        e.unlisted = !is_listed(list, e.address);
        if (e.unlisted && e.learned && i != f->current) {
            free(e.address);
            continue;
        }
        if (i == f->current)
            f->current = f->turn = kept;
        if (i == f->asked)
            asked = kept;
        f->endpoints[kept++] = e;
    }
    f->endpoints_count = kept;
    f->asked = asked != UINT32_MAX ? asked : f->current;
    for (size_t i = 0; i < list->n_members; i++)
        (void)endpoint_learn(f, list->members[i]->address, &ignored);
    f->listed_credit = 0;
    note_answer(f, proxied);
    return true;
}

/* ---- choosing ---- */

static bool is_skipped(const struct leader_search *f, const struct client_endpoint *e,
                       int64_t now_ns)
{
    return e->avoid_until_ns > now_ns || e->was_silent ||
           (e->unlisted && f->listed_credit > 0 && f->pauses_count < LISTED_ONLY_PAUSES);
}

static void choose(struct leader_search *f, uint32_t endpoint)
{
    f->current = f->asked = endpoint;
    f->tried_count++;
}

/* Chooses the next server in turn that is not skipped. Redirects do not move the turn. Otherwise
 * two servers that name each other could be the only ones that are ever asked. */
static bool choose_in_turn(struct leader_search *f, int64_t now_ns)
{
    CHECK(f->endpoints_count > 0);
    for (uint32_t i = 1; i <= f->endpoints_count; i++) {
        uint32_t next = (f->turn + i) % f->endpoints_count;
        if (!is_skipped(f, &f->endpoints[next], now_ns)) {
            f->turn = next;
            choose(f, next);
            return true;
        }
    }
    return false;
}

static bool choose_untried(struct leader_search *f, int64_t now_ns)
{
    if (f->tried_count == 0 && f->endpoints_count > 1) /* choose any other server at random */
        f->turn = (f->asked + f->draw % (f->endpoints_count - 1)) % f->endpoints_count;
    else if (f->asked != f->current && f->turn == f->current) /* only its forwarder has failed */
        f->turn = (f->turn + f->endpoints_count - 1) % f->endpoints_count;
    return f->tried_count < f->endpoints_count && choose_in_turn(f, now_ns);
}

int64_t leader_search_pause(struct leader_search *f, struct prng *prng)
{
    int64_t pause_ns = (int64_t)prng_between(prng, ms_to_ns(CLIENT_SESSION_BACKOFF_MIN_MS),
                                             ms_to_ns(f->backoff_ms));
    for (uint32_t i = 0; i < f->endpoints_count; i++)
        f->endpoints[i].was_silent = false;
    f->pauses_count++;
    f->tried_count = 0;
    f->redirects_count = 0;
    f->backoff_ms += f->backoff_ms / 2;
    if (f->backoff_ms > CLIENT_SESSION_BACKOFF_MAX_MS)
        f->backoff_ms = CLIENT_SESSION_BACKOFF_MAX_MS;
    return pause_ns;
}

void leader_search_resume(struct leader_search *f, int64_t now_ns)
{
    if (choose_in_turn(f, now_ns))
        return;
    f->turn = (f->turn + 1) % f->endpoints_count; /* all servers are skipped */
    choose(f, f->turn);
}

void leader_search_forwarded(struct leader_search *f, const char *address)
{
    (void)endpoint_find(f, address, &f->asked);
}

/* A stream for a proxy may have been forwarded to a leader at another address. */
void leader_search_again(struct leader_search *f, const char *address)
{
    uint32_t to = 0;
    if (address != NULL && endpoint_learn(f, address, &to))
        f->current = to;
    f->asked = f->current;
}

uint32_t leader_search_timeout_ms(const struct leader_search *f)
{
    return f->timeout_ms << f->endpoints[f->asked].doublings_count;
}

/* ---- outcomes ---- */

/* Without a proxy, only the silent server's timeout doubles. Through a proxy, all timeouts double,
 * but only after several tries, because the proxy may have chosen a stopped server, and longer
 * waits would leave few tries within the lease. */
void leader_search_timed_out(struct leader_search *f, bool proxied)
{
    enum { UNLUCKY_TRIES = 5 };
    f->unlucky_count = proxied ? (f->unlucky_count + 1) % UNLUCKY_TRIES : 0;
    if (f->unlucky_count == 0 &&
        leader_search_timeout_ms(f) < CLIENT_SESSION_BEGIN_TIMEOUT_MAX_MS) {
        if (proxied)
            f->timeout_ms *= 2; /* the proxy may lead to any member */
        else
            f->endpoints[f->asked].doublings_count++;
    }
}

bool leader_search_lost(struct leader_search *f, int64_t now_ns, int64_t avoid_ms)
{
    struct client_endpoint *e = &f->endpoints[f->asked];
    e->avoid_until_ns = now_ns + ms_to_ns(avoid_ms);
    e->has_broken = avoid_ms <= CLIENT_SESSION_REFUSED_MS;
    e->was_silent = !e->has_broken;
    f->listed_credit -= f->listed_credit > 0;
    return choose_untried(f, now_ns);
}

bool leader_search_redirect(struct leader_search *f, int64_t now_ns, const char *address,
                            bool proxied, const char **ret_leader)
{
    uint32_t to = 0;
    note_answer(f, proxied);
    bool named = address != NULL && endpoint_learn(f, address, &to);
    /* A forwarder that names the current server may have only just learned that this server leads.
     * After an earlier redirect, the answer is a dead end: the member probably does not forward. */
    bool is_news = to != f->current || (to != f->asked && f->redirects_count == 0);
    *ret_leader = named && is_news ? f->endpoints[to].address : "";
    if (!named)
        return choose_untried(f, now_ns);
    const struct client_endpoint *e = &f->endpoints[to];
    if (to == f->asked || (e->has_broken && e->avoid_until_ns > now_ns) ||
        f->redirects_count >= CLIENT_REDIRECTS_MAX)
        return false;
    f->redirects_count++;
    choose(f, to);
    return true;
}

bool leader_search_move(struct leader_search *f, const char *address, bool is_asking)
{
    uint32_t to = 0;
    if (!endpoint_learn(f, address, &to) || (is_asking && to == f->current))
        return false;
    choose(f, to);
    return true;
}

void leader_search_found(struct leader_search *f, bool proxied, struct prng *prng)
{
    if (f->endpoints_count > 1)
        f->draw = (uint32_t)prng_next(prng);
    for (uint32_t i = 0; i < f->endpoints_count; i++) {
        f->endpoints[i].doublings_count = 0;
        f->endpoints[i].was_silent = false;
    }
    f->pauses_count = f->listed_credit = 0;
    note_answer(f, proxied);
    f->tried_count = f->unlucky_count = 0;
    f->redirects_count = 0;
    f->backoff_ms = 2 * CLIENT_SESSION_BACKOFF_MIN_MS;
    f->endpoints[f->current].avoid_until_ns = 0;
}
