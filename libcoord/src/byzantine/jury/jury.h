/* jury.h - turns the streams to the five servers of a Byzantine cell into one link, which the
 * session core (session/session.h) takes for one server. README.md has the rules.
 *
 * The core gets a reply only if four members have sent it in the same bytes. Two of any four are
 * honest.
 *
 * Pure. One jury serves one session. The core gets one endpoint of any name, and LINK_UP with only
 * `of_jury`. Its effects map to calls:
 *
 *   CONNECT      jury_open, and a new stream to each address
 *   DISCONNECT   jury_close
 *   SEND         jury_request
 *   KEEPALIVE    jury_send_beat, and then to each address unchanged; the answers go to jury_beat
 *
 * After any call, repeat jury_next and jury_outgoing until both return false. All functions may be
 * called while a result is being carried out. */
#ifndef LIBCOORD_JURY_H
#define LIBCOORD_JURY_H

#include "libcoord/base/bytes.h"
#include "libcoord/base/err.h"

enum {
    JURY_MEMBERS = 5,
    JURY_QUORUM = 4,
    JURY_TAG_BYTES = 16,
    JURY_STREAMS_MAX = 32,                   /* several addresses may lead to one member */
    JURY_HELD_BYTES_MAX = 16 * 1024 * 1024,  /* per member; beyond that its stream is dropped */
    JURY_CALL_BYTES_MAX = 1900 * 1024 - 128, /* the caller refuses a larger call */
    JURY_JOINED_BYTES_MAX = 1024 * 1024,     /* waiting requests are joined up to this size */
    JURY_UNCONFIRMED_MAX = 4,                /* messages; later requests wait */
    JURY_STALL_MS = 1000,
    JURY_STALL_MS_MAX = 8000,
    JURY_CALM_MS = 60000, /* the stall timeout halves after this long without a stall */
};

/* Who speaks on a connection, according to the server's certificate. */
struct jury_speaker {
    uint32_t member;
    uint64_t key; /* a checksum of its public key; not 0 for a member. A replacement changes it */
};

struct jury;
struct jury *jury_new(uint32_t round_trip_ms);
void jury_free(struct jury *j);

/* Ends the present link and begins one with the streams 0 to streams_count - 1. `tag` is random. */
void jury_open(struct jury *j, const uint8_t tag[JURY_TAG_BYTES], uint32_t streams_count);
/* Ends the link. First send what jury_outgoing returns, because that may be the request that closes
 * the session. */
void jury_close(struct jury *j);
/* Takes a SessionRequest from the core. */
void jury_request(struct jury *j, struct slice bytes);
/* Takes a message that has arrived on a stream of the present link. */
void jury_hear(struct jury *j, uint32_t stream, struct jury_speaker from, struct slice bytes);
/* Notes that a stream has ended. It is not opened again within the link. */
void jury_lose(struct jury *j, uint32_t stream);
/* Takes the next member that has contradicted the others since the last call, if there is one. */
bool jury_outvoted(struct jury *j, struct jury_speaker *ret);

/* Notes a KeepAliveRequest of the core. Only the answers to such Beats count. */
void jury_send_beat(struct jury *j, struct slice bytes);
/* Takes a BeatAnswer for this session, from any stream. If the result is not 0, the caller gives
 * the core a KEEPALIVE event with that stamp and the same status. */
uint64_t jury_beat(struct jury *j, struct jury_speaker from, enum err status, uint64_t stamp);
/* Discards a member's BeatAnswers, because a stream that brought them has ended. A client that
 * cannot reach a replaced member's new machine gets no other sign of the replacement. */
void jury_lose_beats(struct jury *j, uint32_t member);

struct jury_result {
    enum {
        JURY_REPLY, /* .bytes: a MESSAGE event for the core */
        JURY_DROP,  /* .stream: close it */
        JURY_DOWN,  /* .why: close all streams, and give the core LINK_DOWN */
    } kind;
    struct slice bytes; /* borrowed until the next jury_next */
    uint32_t stream;
    const char *why; /* a constant */
};
bool jury_next(struct jury *j, int64_t now_ns, struct jury_result *ret);
/* Takes the next SessionRequest to send on all streams, if there is one. It is borrowed until the
 * next jury_outgoing. */
bool jury_outgoing(struct jury *j, int64_t now_ns, struct slice *ret);

/* Returns the time at which jury_time is due, or NEVER_NS. */
int64_t jury_wake_at(const struct jury *j);
/* Judges whether the link has stalled. First pass all messages that have arrived to jury_hear. */
void jury_time(struct jury *j, int64_t now_ns);

/* Returns the highest value that at least `count` members have reached. */
uint64_t jury_reached(const uint64_t values[JURY_MEMBERS], int count);

#endif
