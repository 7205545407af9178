/* leader_search.h - which server to ask next for the leader, and when.
 *
 * Pure. Sessions (session_link.c) and requests without a session (ops/sessionless.c) both search
 * with it. The caller asks the current server and reports the outcome. leader_search_lost and
 * leader_search_redirect return true if they have chosen the next server; after false the caller
 * pauses.
 *
 * Servers are tried in turn, with a pause after each round. Unless a leader is known, the turn
 * begins at a random server. The pause is random and grows. Both help when many clients lose one
 * leader at the same time. A redirect is not followed if the stream to that server broke a moment
 * ago: then the followers may not know yet that their leader is gone. A silent server may merely be
 * cut off from this client, so a redirect to it is followed, and route.h may go there through the
 * server that named it.
 *
 * The leader sends the member list when it changes. The list replaces the learned addresses. Given
 * addresses stay, but those outside the list are skipped while listed servers answer: a machine
 * that is gone costs a timeout, and several of them would cost the lease. */
#ifndef LIBCOORD_LEADER_SEARCH_H
#define LIBCOORD_LEADER_SEARCH_H

#include "libcoord/base/prng.h"
#include "libcoord/src/session/session.h"

enum { CLIENT_REDIRECTS_MAX = 4 }; /* the limit of `redirects_count` */

struct client_endpoint {
    char *address;   /* owned */
    bool learned;    /* the application did not give it, so it may be forgotten */
    bool unlisted;   /* not in the latest member list: a former member, an alias or a proxy */
    bool has_broken; /* it is avoided at most CLIENT_SESSION_REFUSED_MS, as after a broken stream */
    bool was_silent; /* it is avoided longer, as after silence; the turn skips it this round */
    uint8_t doublings_count; /* how often its timeout has doubled */
    int64_t avoid_until_ns;
};

struct leader_search {
    uint32_t endpoints_count, current;
    uint32_t asked; /* `current`, or the member that forwards to it */
    struct list_version members;
    uint32_t listed_credit; /* failures until unlisted endpoints are tried too */
    uint32_t pauses_count;  /* pauses since the leader was last found */
    uint32_t turn;          /* the next endpoint in turn comes after this one */
    uint32_t tried_count; /* endpoints tried since the last pause, or since the leader was found */
    uint32_t redirects_count; /* redirects followed since the last pause or leader_search_found */
    uint32_t draw; /* a random number that decides where the turn begins when the leader is lost */
    uint32_t backoff_ms;
    uint32_t timeout_ms;    /* the timeout for a server that has not been silent yet */
    uint32_t unlucky_count; /* silent tries through a proxy, with its present timeout */
    struct client_endpoint endpoints[CLIENT_SESSION_ADDRESSES_MAX];
};

/* Initializes a zeroed search. Reads the config's endpoints, `leader` and `round_trip_ms`. The
 * first server is chosen by leader_search_resume. */
void leader_search_init(struct leader_search *f, const struct client_session_config *config,
                        struct prng *prng);
void leader_search_release(struct leader_search *f);

/* Returns the current server's address, which is borrowed until the search changes. */
static inline const char *leader_search_address(const struct leader_search *f)
{
    return f->endpoints[f->current].address;
}

/* Records that the stream to the current server goes through the member at this address. */
void leader_search_forwarded(struct leader_search *f, const char *address);
/* Records that the stream is replaced by one to this address, or to the current server if `address`
 * is NULL. */
void leader_search_again(struct leader_search *f, const char *address);
/* Returns how long the current server gets to answer. */
uint32_t leader_search_timeout_ms(const struct leader_search *f);

/* Returns the length of the pause. leader_search_resume ends it, and chooses a server. */
int64_t leader_search_pause(struct leader_search *f, struct prng *prng);
void leader_search_resume(struct leader_search *f, int64_t now_ns);

/* Reports that the current server gave no answer within its timeout, which may then grow. Call
 * leader_search_lost next. Here and below, `proxied` says that a load balancer may have chosen the
 * server. */
void leader_search_timed_out(struct leader_search *f, bool proxied);
/* Reports that the current server, or the member that forwards to it, is of no use. The one that
 * was asked is avoided for `avoid_ms`. */
bool leader_search_lost(struct leader_search *f, int64_t now_ns, int64_t avoid_ms);
/* Reports that the current server does not lead, and has named this address, which may be NULL or
 * empty. *ret_leader is that address, or "" if the answer is a dead end. */
bool leader_search_redirect(struct leader_search *f, int64_t now_ns, const char *address,
                            bool proxied, const char **ret_leader);
/* Chooses a later leader that a follower has named. Returns false if the address is invalid or
 * finds no room, or if the caller is already asking there. No pause follows then. */
bool leader_search_move(struct leader_search *f, const char *address, bool is_asking);
/* Reports that the current server leads. */
void leader_search_found(struct leader_search *f, bool proxied, struct prng *prng);
/* Replaces the learned addresses. Returns false if the list is empty, or not later than the last
 * one. */
bool leader_search_members(struct leader_search *f, const Coord__V1__MemberList *list,
                           bool proxied);

#endif
