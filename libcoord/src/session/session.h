/* session.h - one session as the client library sees it.
 *
 * Pure: lease, jeopardy and expiry, KeepAlives, finding and following the
 * leader, retries that apply exactly once, watches that survive a lost link. No
 * clock, randomness, I/O, threads or locks: time comes with the event, effects
 * say what the world owes. The simulator runs this very code.
 *
 * Belief: the session is live until t0 + ttl * (1 - rho) / (1 + rho), t0 read
 * BEFORE the KeepAlive that was answered was sent, or before the first Open was
 * sent. The server's timer starts no earlier than that, so belief always ends
 * first. An Attach is no reason to believe; a KeepAlive follows it at once.
 *
 * States: OPENING -> SAFE <-> JEOPARDY -> EXPIRED; SAFE -> ENDED; OPENING -> FAILED.
 * Each change is told once, in order. While JEOPARDY lasts no call is sent and no
 * answer is handed over: an answer that came is kept until the session is SAFE
 * again, and is EXPIRED if it never is.
 *
 * Calls. Each token is answered exactly once.
 *   A write gets its seq when it is first sent and keeps it through every resend,
 *   so that the servers apply it once. Its deadline passes unsent: TIMEOUT, and
 *   the seq is never used. Its deadline passes later: MAYBE_APPLIED, and it is
 *   resent in the background until it is answered, even if with NO_SPACE.
 *   An Acquire is TIMEOUT at its deadline either way, for it is followed by a
 *   Cancel that is retried as long as the session lives: a grant that crosses it
 *   is released. A Release and the end of the session are never dropped: past the
 *   deadline they go on in the background, and the caller hears MAYBE_APPLIED.
 *   A read is TIMEOUT past its deadline.
 *   What an overloaded cell refuses is sent again until the deadline, then it is
 *   THROTTLED: session_window.c.
 *
 * By force. A lock that is taken away is not held from the moment REVOKED comes. The servers do
 * not renew the lease until the caller releases or acknowledges it, so both go out in jeopardy
 * too. A session that is killed is EXPIRED at once; the servers are
 * told with an EndSession that goes out behind it, if the link stands.
 *
 * May include: libcoord/base, proto. */
#ifndef LIBCOORD_SESSION_H
#define LIBCOORD_SESSION_H

#include <stdbool.h>
#include <stdint.h>

#include "coord/v1/coord.pb-c.h"
#include "libcoord/base/bytes.h"
#include "libcoord/base/epoch.h"
#include "libcoord/base/err.h"

enum {
    CLIENT_SESSION_TTL_MS_DEFAULT = 12000,
    CLIENT_SESSION_GRACE_MS_DEFAULT = 45000,
    CLIENT_SESSION_RATE_PPM_DEFAULT = 5000, /* rho: 0.5 % */
    CLIENT_SESSION_OUTSTANDING_MAX = 1024,  /* writes; one more is THROTTLED, nothing sent */
    CLIENT_SESSION_OUTSTANDING_BYTES_MAX = 64 * 1024 * 1024, /* of calls; beyond: THROTTLED */
    CLIENT_SESSION_READS_MAX = 4096,                         /* one more is THROTTLED */
    CLIENT_SESSION_WATCHES_MAX = 4096,                       /* one more is QUOTA */
    CLIENT_SESSION_ENDPOINTS_MAX = 16,                       /* given by the application */
    CLIENT_SESSION_ADDRESSES_MAX = 32, /* with the learned ones, of which the oldest makes room */
    CLIENT_SESSION_ADDRESS_BYTES_MAX = 255,
    CLIENT_SESSION_HOST_BYTES_MAX = 255,
    CLIENT_SESSION_SEND_BYTES_MAX = 1024 * 1024, /* of one SEND, unless one call is larger */
    /* Of one call: a server's largest message, less the framing. Beyond: TOO_LARGE. */
    CLIENT_SESSION_CALL_BYTES_MAX = 4 * 1024 * 1024 - 64,
    CLIENT_SESSION_MESSAGE_BYTES_MAX = 64 * 1024 * 1024, /* decoded; a larger one breaks the link */

    CLIENT_SESSION_BACKOFF_MIN_MS = 20, /* when nobody leads; random, growing */
    CLIENT_SESSION_BACKOFF_MAX_MS = 500,
    CLIENT_SESSION_BEGIN_TIMEOUT_MS = 1000,     /* for Open or Attach to be answered; doubles ... */
    CLIENT_SESSION_BEGIN_TIMEOUT_MAX_MS = 8000, /* ... to this, until one was */
    /* A refused request is repeated sooner, so an older refusal does not explain a timeout. */
    CLIENT_SESSION_REFUSAL_RECENT_MS =
        CLIENT_SESSION_BACKOFF_MAX_MS + 2 * CLIENT_SESSION_BEGIN_TIMEOUT_MS,
    CLIENT_SESSION_BEAT_RETRY_MS = 500,    /* a KeepAlive unanswered is sent again */
    CLIENT_SESSION_BEAT_TIMEOUT_MS = 1200, /* then the server counts as stopped */
    /* A short lease cuts these times to the following parts of itself. KeepAlives are a third of
     * the lease apart, and get a sixth for their answer. That leaves half for the search. */
    CLIENT_SESSION_BEAT_TIMEOUT_PART = 6,
    CLIENT_SESSION_BEAT_RETRY_PART = 12, /* on the other stream, so that it still has time */
    CLIENT_SESSION_BEGIN_TIMEOUT_PART = 4,
    CLIENT_SESSION_LOOKOUT_MS = 150,   /* of silence while it waits: a follower is asked too */
    CLIENT_SESSION_PROBE_MS = 300,     /* calls wait and nothing comes: a KeepAlive asks why */
    CLIENT_SESSION_DEAF_MS = 3000,     /* a proxied stream that answers no echo is left ... */
    CLIENT_SESSION_DEAF_PART = 3,      /* ... or after this part of a short lease */
    CLIENT_SESSION_LATE_MS = 50,       /* a TIME that comes so late shows a pause of the client */
    CLIENT_SESSION_SUSPECT_MS = 1000,  /* a silent server is not returned to for this long */
    CLIENT_SESSION_REFUSED_MS = 100,   /* nor one whose stream broke */
    CLIENT_SESSION_THROTTLED_MS = 100, /* before a refused Cancel or Release is sent again */
    CLIENT_SESSION_CACHE_ASK_MS = 600, /* between two requests for a cache lease */
};

enum client_session_state {
    CLIENT_SESSION_OPENING, /* no answer to Open yet */
    CLIENT_SESSION_SAFE,
    CLIENT_SESSION_JEOPARDY, /* belief ran out; calls wait, for at most the grace period */
    CLIENT_SESSION_EXPIRED,  /* for ever */
    CLIENT_SESSION_ENDED,    /* by our own EndSession */
    CLIENT_SESSION_FAILED,   /* never opened: the cell refused */
};

struct client_session_config {
    uint32_t ttl_ms, grace_ms, rate_ppm; /* 0: the default, but grace_ms 0 is none */
    uint8_t nonce[16];                   /* from the OS's generator */
    uint64_t seed;                       /* of back-off */
    const char *host;                    /* copied; may be NULL */
    uint32_t pid;
    uint32_t round_trip_ms; /* to a distant cell; lengthens timeouts, never the lease */
    bool witnessed;         /* a witness may report this process's death; only when opening */
    /* Reattach instead of opening: both set. */
    uint64_t session;
    uint8_t secret[16];
    /* Where servers are: host:port. Copied. More are learned from redirects. */
    const char *const *endpoints;
    uint32_t endpoints_count; /* up to CLIENT_SESSION_ADDRESSES_MAX */
    uint32_t learned_count;   /* the last so many of them give way to a later member list */
    const char *leader;       /* who is asked first: host:port, copied; NULL: any of them */
    uint64_t term;            /* the last that the client knows; only a later one is news */
};

enum client_event_kind {
    CLIENT_EVENT_TIME,      /* .late_ns; what has arrived was handed over before */
    CLIENT_EVENT_LOOK,      /* only the time has changed, and input may be waiting */
    CLIENT_EVENT_LINK_UP,   /* .link: bytes may be sent on its stream; .alone, .proxied, .of_jury;
                               .address of the standby that forwards it, or NULL */
    CLIENT_EVENT_LINK_DOWN, /* .link: it ended, or could not be made; .again, with .address */
    CLIENT_EVENT_MESSAGE,   /* .link, .bytes: one SessionReply */
    CLIENT_EVENT_KEEPALIVE, /* .status, .stamp: a BeatAnswer of this session; or of a
                               redirect, NOT_LEADER, .address (may be NULL) */
    CLIENT_EVENT_SUBMIT_WRITE, /* .token, .write, .deadline_ns; EndSession is CLOSE */
    CLIENT_EVENT_SUBMIT_READ,  /* .token, .read, .deadline_ns */
    CLIENT_EVENT_WATCH,        /* .token, .watch (id chosen by the caller), .deadline_ns */
    CLIENT_EVENT_UNWATCH,      /* .watch_id */
    CLIENT_EVENT_LET_GO,       /* likewise, .write a Release or AcknowledgeRevoked: of a lock that
                                  was taken by force. It is sent in jeopardy too */
    CLIENT_EVENT_RETRACT,      /* .grant: of a campaign that failed; its value is cleared */
    CLIENT_EVENT_GIVE_UP,      /* .token: the caller waits no longer: as if the deadline passed,
                                  but CANCELLED where that would be TIMEOUT */
    CLIENT_EVENT_CLOSE,        /* end the session at the server; .token, .deadline_ns: answered
                                  OK when it is gone. Unsent calls are CANCELLED */
};

struct client_event {
    enum client_event_kind kind;
    int64_t now_ns;      /* the lease clock, after the event was taken */
    uint64_t epoch;      /* the highest that the client has seen; 0: unknown */
    uint64_t link;       /* the number its CONNECT had; events of older links are ignored.
                            0: the latest (for a caller that filters by itself) */
    uint64_t token;      /* the caller's name for the call, never 0, unique while unanswered */
    int64_t deadline_ns; /* NEVER_NS: none */
    /* Of a read or write, if not 0: it does not time out until so long after a large message has
     * advanced. */
    int64_t patience_ns;
    /* Of a write whose caller goes on at once: what it submits later must not take effect
     * before. So it is not sent again when the cell refuses it for overload. */
    bool in_order;
    /* Of a waiting acquire whose call holds a lock already. It does not wait in the client behind
     * other waiters, because they may be waiting for that lock. */
    bool holds_another;
    /* With any event: work may rely on a lock, so a kill must not end the session early. */
    bool holds_locks;
    bool always;                   /* of a read: it is taken however many there are */
    const Coord__V1__Write *write; /* borrowed; packed by the step */
    const Coord__V1__Read *read;
    const Coord__V1__Watch *watch;
    const Coord__V1__Sequencer *grant;
    uint64_t watch_id;
    struct slice bytes;
    enum err status;
    uint64_t stamp;
    uint64_t sessions_count; /* of the cell, from a KeepAliveReply; 0 if the leader does not say */
    uint32_t quorum_trip_ms; /* with it */
    const char *address;
    /* No other session uses the connection: then KeepAlives go on the session's own stream,
     * as long as they are answered there, and the server is spared a second one. */
    bool alone;
    /* The address may be a load balancer's: each stream to it may end at another server. */
    bool proxied;
    bool again; /* there is a better route to the server at .address (NULL: the same server) */
    /* The link is a jury's (jury/jury.h). An Attach then waits for the cell's log, but KeepAlives
     * are answered without it. So they go on between links. */
    bool of_jury;
    uint64_t term;   /* with TIME: the leader of this term is at .address; 0: none is known */
    int64_t late_ns; /* how long after the time that was asked for; the client did not run */
    /* With TIME: when a large message last advanced on the link's connection, and when one of this
     * session did; or 0. */
    int64_t transfer_ns, own_transfer_ns;
};

enum client_effect_kind {
    CLIENT_EFFECT_CONNECT,    /* .address, .link: drop the old session stream, make one there */
    CLIENT_EFFECT_DISCONNECT, /* drop the session stream; nothing comes from it any more */
    CLIENT_EFFECT_SEND,       /* .bytes: a SessionRequest for the stream that stands */
    CLIENT_EFFECT_KEEPALIVE,  /* .bytes: a KeepAliveRequest with this session's Beat, to the
                                  server that the session stream goes to, but not on it */
    CLIENT_EFFECT_ANSWER,     /* .token, .status, .answer (NULL unless the server answered;
                                  borrowed until the next step), .maybe_applied */
    CLIENT_EFFECT_WATCHED,    /* .event: borrowed until the next step */
    CLIENT_EFFECT_STATE,      /* .state: it changed; JEOPARDY and SAFE once per episode. With
                                  FAILED .status, and .answer if there was one, say why */
    CLIENT_EFFECT_REVOKED,    /* .event: the lock of its path, generation and handle was taken by
                                  force. It is not held any more, whether or not its Acquire
                                  was answered; the session releases it by itself */
    CLIENT_EFFECT_LATE_GRANT, /* informational: a grant crossed its cancel. With .answer it
                                  elected, and its value is being cleared */
};

struct client_effect {
    enum client_effect_kind kind;
    uint64_t token;
    enum err status;
    bool maybe_applied; /* of EXPIRED: the call was sent */
    enum client_session_state state;
    uint64_t link;
    const char *address;     /* borrowed until the next step */
    int64_t silent_since_ns; /* CONNECT, DISCONNECT: the server before left us without an answer
                              * from then on; 0: it is not for that */
    struct buffer bytes;     /* owned by the list; a taker leaves BUFFER_INIT behind */
    const Coord__V1__Answer *answer;
    const Coord__V1__Event *event;
    bool is_overwritten; /* of WATCHED: its empty content did not last to the end of its revision */
};

struct client_effects {
    struct client_effect *list; /* owned */
    uint32_t count, capacity;
    int64_t wake_at_ns; /* send TIME not later than this; NEVER_NS if not needed */
    /* After a redirect the leader's address, or "" if there is none; else NULL. Borrowed until the
     * next step. */
    const char *named_leader;
    const char *throttled;   /* why the leader has put an Open off, or NULL; borrowed likewise */
    uint64_t epoch;          /* from the answer to Attach; else 0 */
    bool outdated;           /* the server was left because it is of an earlier epoch */
    bool renews;             /* it has no link, or the answer to a KeepAlive is due */
    bool looks_out;          /* it wants a follower to name the next leader (AwaitLeader) */
    bool attached;           /* in this step, to the leader of client_session_term */
    uint64_t sessions_count; /* then: of the cell; 0 if the leader does not say */
    const Coord__V1__MemberList *members; /* a later list, or NULL; borrowed likewise */
};
void client_effects_init(struct client_effects *e);
void client_effects_clear(struct client_effects *e); /* keeps the memory */
void client_effects_release(struct client_effects *e);

/* Orders member lists. Zero is before every list. */
struct list_version {
    uint64_t epoch, version;
};
/* Moves to a later version; false if this one is not later. */
bool list_version_advance(struct list_version *v, uint64_t epoch, uint64_t version);

struct client_session;
struct client_session *client_session_new(const struct client_session_config *config);
/* A session that was made without endpoints connects only after this call, which reads
 * `endpoints`, `leader`, `term` and `round_trip_ms`. */
void client_session_locate(struct client_session *s, const struct client_session_config *config);
/* Frees its calls, watches and cache. Afterwards it must not be stepped. */
void client_session_shed(struct client_session *s);
void client_session_free(struct client_session *s);
/* The first event is TIME; it asks for a connection. *out is cleared first. */
void client_session_step(struct client_session *s, const struct client_event *event,
                         struct client_effects *out);

/* Before a step of a session that has probably left the CPU's cache. */
void client_session_prefetch(const struct client_session *s);
/* When the last step's effects are carried out: frees the memory of a small reply, so that the next
 * session's reply gets it while it is in the CPU's cache. */
void client_session_trim(struct client_session *s);

enum client_session_state client_session_state(const struct client_session *s);
/* How long the session is certainly live, from now on: 0 when not SAFE, and after CLOSE. */
int64_t client_session_safe_ns(const struct client_session *s, int64_t now_ns);
/* The answer to a Get of this path, if it is kept and as good as one that is asked for now,
 * the lock of the node aside: what its Stat says of that may be old. Borrowed until the next
 * step; NULL: ask, with Read.cache. */
const Coord__V1__Answer *client_session_cached(struct client_session *s, const char *path,
                                               int64_t now_ns);
uint64_t client_session_id(const struct client_session *s); /* 0 while OPENING */
/* True if it was killed, and its EndSession is on its way. */
bool client_session_is_parting(const struct client_session *s);
/* True if it was killed while it held locks, and so is left to its lease. */
bool client_session_withholds_end(const struct client_session *s);
uint64_t client_session_term(const struct client_session *s);     /* of its leader; 0: unknown */
uint64_t client_session_revision(const struct client_session *s); /* the highest seen */
const uint8_t *client_session_secret(const struct client_session *s);
uint32_t client_session_ttl_ms(const struct client_session *s); /* as granted */

#endif
