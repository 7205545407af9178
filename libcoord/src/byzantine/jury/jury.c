/* jury.c - see jury.h.
 *
 * Invariants: a member speaks through one stream of a link. The first entry of each member's queue
 * is its report number `handed`. No request leaves while a direct read is under way. Everything
 * that counts for a member was received under that member's latest key. */
#include "libcoord/src/byzantine/jury/jury.h"

#include <stdlib.h>
#include <string.h>

#include "coord/v1/coord.pb-c.h"
#include "libcoord/base/check.h"
#include "libcoord/base/units.h"
#include "libcoord/src/byzantine/jury/beats.h"
#include "libcoord/src/byzantine/jury/dissent.h"
#include "libcoord/src/byzantine/jury/fields.h"
#include "libcoord/src/byzantine/jury/fifo.h"

enum {
    STALL_ROUND_TRIPS = 4,
    STALL_BYTES = 1024 * 1024, /* each such amount of unconfirmed bytes adds one timeout */
};

/* The messages that one member has sent on the link. */
struct voice {
    uint32_t stream_bit; /* 0 until it speaks */
    uint64_t received;   /* the number of its reports so far */
    struct fifo reports; /* its reports that the core has not got yet */
    struct fifo answer;  /* its answer to the direct read: one entry at most */
};

struct jury_link {
    bool stands;
    const char *over; /* why JURY_DOWN is due, or NULL */
    uint8_t tag[JURY_TAG_BYTES];
    uint32_t open, spoken, to_drop; /* a bit for each stream */
    struct voice voices[JURY_MEMBERS];
    struct testimony testimonies[JURY_MEMBERS];
    uint64_t handed, session, name;       /* the last two are from the first report */
    uint64_t sent, confirmed;             /* counts of the link's messages, except direct ones */
    size_t lengths[JURY_UNCONFIRMED_MAX]; /* of the last messages, by number */
    struct fifo waiting;                  /* the core's requests */
    struct buffer request;   /* direct reads, until they are answered or go to the log */
    uint64_t direct;         /* the id of those reads while they bypass the log; else 0 */
    int64_t waits_since_ns;  /* NEVER_NS: nothing is awaited */
    bool lags;               /* two members have answered in this wait, but no four alike */
    int64_t broken_since_ns; /* when a stream that had spoken ended; or NEVER_NS */
};

struct jury {
    struct jury_link link;
    uint64_t directs_count;
    uint32_t stall_ms, round_trip_ms;
    int64_t calm_since_ns;
    struct beats beats;
    uint64_t keys[JURY_MEMBERS];   /* each member's latest key */
    uint32_t outvoted;             /* a bit for each member that jury_outvoted has yet to return */
    struct buffer agreed, message; /* hold what jury_next and jury_outgoing last returned */
};

struct jury *jury_new(uint32_t round_trip_ms)
{
    struct jury *j = check_calloc(1, sizeof *j);
    j->stall_ms = JURY_STALL_MS;
    j->round_trip_ms = round_trip_ms;
    jury_close(j);
    return j;
}

void jury_free(struct jury *j)
{
    if (j == NULL)
        return;
    jury_close(j);
    buffer_release(&j->agreed);
    buffer_release(&j->message);
    free(j);
}

void jury_close(struct jury *j)
{
    struct jury_link *l = &j->link;
    for (struct voice *v = l->voices; v < l->voices + JURY_MEMBERS; v++) {
        fifo_release(&v->reports);
        fifo_release(&v->answer);
    }
    fifo_release(&l->waiting);
    buffer_release(&l->request);
    *l = (struct jury_link){.waits_since_ns = NEVER_NS, .broken_since_ns = NEVER_NS};
}

void jury_open(struct jury *j, const uint8_t tag[JURY_TAG_BYTES], uint32_t streams_count)
{
    CHECK(streams_count <= JURY_STREAMS_MAX);
    jury_close(j);
    j->link.stands = true;
    j->link.open = (uint32_t)((UINT64_C(1) << streams_count) - 1);
    memcpy(j->link.tag, tag, JURY_TAG_BYTES);
}

/* ---- hearing ---- */

static bool is_member(uint32_t member)
{
    return member >= 1 && member <= JURY_MEMBERS;
}

/* Returns whether the speaker is a member. Another key means that the member has been replaced, so
 * all that it said before is forgotten, and its old stream is dropped. */
static bool recognize(struct jury *j, struct jury_speaker from)
{
    if (!is_member(from.member))
        return false;
    const uint32_t m = from.member - 1;
    struct jury_link *l = &j->link;
    struct voice *v = &l->voices[m];
    if (j->keys[m] == from.key)
        return true;
    j->keys[m] = from.key;
    j->outvoted &= ~(1u << m);
    beats_forget(&j->beats, from.member);
    l->testimonies[m] = (struct testimony){0};
    l->to_drop |= l->open & v->stream_bit;
    l->open &= ~v->stream_bit;
    fifo_release(&v->reports);
    fifo_release(&v->answer);
    *v = (struct voice){0};
    return true;
}

/* Returns the members whose streams are open. Any other may have been replaced. */
static uint32_t connected_members(const struct jury_link *l)
{
    uint32_t members = 0;
    for (uint32_t m = 0; m < JURY_MEMBERS; m++)
        if ((l->open & l->voices[m].stream_bit) != 0)
            members |= 1u << m;
    return members;
}

/* Queues a member's report, unless it is no longer needed. Returns false if the member's queues
 * would exceed JURY_HELD_BYTES_MAX. */
static bool hear_report(struct jury_link *l, struct voice *v, struct slice bytes, uint64_t direct)
{
    if (fifo_bytes(&v->reports) + fifo_bytes(&v->answer) + bytes.length > JURY_HELD_BYTES_MAX)
        return false;
    if (direct == 0 && v->received++ >= l->handed)
        fifo_push(&v->reports, bytes);
    if (direct != 0 && direct == l->direct && fifo_bytes(&v->answer) == 0)
        fifo_push(&v->answer, bytes);
    return true;
}

static bool hear_member(struct jury *j, uint32_t member, uint32_t stream_bit, struct slice bytes)
{
    struct jury_link *l = &j->link;
    struct voice *v = &l->voices[member - 1];
    if (v->stream_bit == 0 && (l->spoken & stream_bit) == 0)
        v->stream_bit = stream_bit;
    if (v->stream_bit != stream_bit)
        return false;
    l->spoken |= stream_bit;
    struct reader r = reader_of(bytes);
    struct jury_report report;
    for (struct slice one; fields_next_report(&r, &one);) {
        if (!fields_of_report(one, &report) || !hear_report(l, v, one, report.direct))
            return false;
        j->outvoted |= dissent_hear(l->testimonies, member, connected_members(l), &report, one);
    }
    return !r.failed;
}

void jury_hear(struct jury *j, uint32_t stream, struct jury_speaker from, struct slice bytes)
{
    CHECK(stream < JURY_STREAMS_MAX);
    struct jury_link *l = &j->link;
    uint32_t bit = UINT32_C(1) << stream;
    if ((l->open & bit) == 0 || (recognize(j, from) && hear_member(j, from.member, bit, bytes)))
        return;
    l->open &= ~bit;
    l->to_drop |= bit;
}

void jury_lose(struct jury *j, uint32_t stream)
{
    CHECK(stream < JURY_STREAMS_MAX);
    j->link.open &= ~(UINT32_C(1) << stream);
}

bool jury_outvoted(struct jury *j, struct jury_speaker *ret)
{
    if (j->outvoted == 0)
        return false;
    const uint32_t m = (uint32_t)__builtin_ctz(j->outvoted);
    j->outvoted &= ~(1u << m);
    *ret = (struct jury_speaker){m + 1, j->keys[m]};
    return true;
}

/* ---- Beats ---- */

void jury_send_beat(struct jury *j, struct slice bytes)
{
    beats_note_sent(&j->beats, fields_stamp(bytes));
}

uint64_t jury_beat(struct jury *j, struct jury_speaker from, enum err status, uint64_t stamp)
{
    return recognize(j, from) ? beats_count(&j->beats, from.member, status, stamp) : 0;
}

void jury_lose_beats(struct jury *j, uint32_t member)
{
    CHECK(is_member(member));
    beats_forget(&j->beats, member);
}

/* ---- judging ---- */

/* A tally of the members' oldest queued reports, or of their answers to the direct read. */
struct count {
    uint32_t given, equal; /* `equal` is the size of the largest group; `bytes` is its answer */
    struct slice bytes;
};

static struct count count_voices(const struct jury_link *l, bool answers)
{
    struct slice said[JURY_MEMBERS];
    struct count c = {0};
    for (const struct voice *v = l->voices; v < l->voices + JURY_MEMBERS; v++) {
        const struct fifo *f = answers ? &v->answer : &v->reports;
        if (fifo_bytes(f) > 0)
            said[c.given++] = fifo_front(f);
    }
    for (uint32_t i = 0; i + c.equal < c.given; i++) {
        uint32_t equal = 1;
        for (uint32_t other = i + 1; other < c.given; other++)
            equal += slice_equal(said[i], said[other]);
        if (equal > c.equal) {
            c.equal = equal;
            c.bytes = said[i];
        }
    }
    return c;
}

/* Returns the number of streams that may still bring the next report. */
static uint32_t count_undecided(const struct jury_link *l)
{
    uint32_t streams = l->open, count = 0;
    for (const struct voice *v = l->voices; v < l->voices + JURY_MEMBERS; v++)
        if (fifo_bytes(&v->reports) > 0)
            streams &= ~v->stream_bit;
    for (; streams != 0; streams &= streams - 1)
        count++;
    return count;
}

/* Returns whether the link is of no more use. If reports differ and no three are equal, the link is
 * kept while three equal ones are still possible, because they show who is outvoted. The stall
 * timer runs meanwhile, because two members have answered. */
static bool is_hopeless(const struct jury_link *l, struct count c)
{
    const bool seeks_dissenter = c.equal < c.given && c.equal < DISSENT_QUORUM;
    return c.equal + count_undecided(l) < (seeks_dissenter ? DISSENT_QUORUM : JURY_QUORUM);
}

static struct jury_report keep_agreed(struct jury *j, struct slice bytes)
{
    struct jury_report report;
    buffer_clear(&j->agreed);
    buffer_put(&j->agreed, bytes.data, bytes.length);
    CHECK(fields_of_report(buffer_slice(&j->agreed), &report));
    return report;
}

/* Ends the direct read. Reads that are still in l->request then go through the log. */
static void end_direct(struct jury_link *l)
{
    l->direct = 0;
    l->waits_since_ns = NEVER_NS;
    for (struct voice *v = l->voices; v < l->voices + JURY_MEMBERS; v++)
        if (fifo_bytes(&v->answer) > 0)
            fifo_pop(&v->answer);
}

/* Returns the reply to the direct read if four members agree on it, else an empty slice. The first
 * four answers decide, because the fifth member may be a silent liar. */
static struct slice judge_direct(struct jury *j)
{
    struct jury_link *l = &j->link;
    struct count c = count_voices(l, true);
    struct jury_report report = {.slot = 0};
    if (c.equal >= JURY_QUORUM)
        report = keep_agreed(j, c.bytes);
    if (report.slot != 0 || c.given >= JURY_QUORUM)
        end_direct(l);
    if (report.slot == 0)
        return slice_of(NULL, 0);
    fifo_recycle(&l->request);
    return report.reply;
}

static struct slice hand_over(struct jury *j, struct slice bytes)
{
    struct jury_link *l = &j->link;
    struct jury_report report = keep_agreed(j, bytes);
    for (struct voice *v = l->voices; v < l->voices + JURY_MEMBERS; v++)
        if (fifo_bytes(&v->reports) > 0)
            fifo_pop(&v->reports);
    if (l->handed++ == 0) {
        l->session = report.session;
        l->name = report.link;
    }
    l->confirmed = report.number < l->sent ? report.number + 1 : l->sent;
    end_direct(l); /* a direct answer might be older than this report's events */
    if (report.last)
        l->over = "the cell ended the link";
    return report.reply;
}

/* Starts the stall timer if the link waits for something. It takes two members that are ahead to
 * show a lag, because a single one may have invented its report. */
static void note_waiting(struct jury_link *l, uint32_t ahead_count, int64_t now_ns)
{
    if (l->waits_since_ns == NEVER_NS)
        l->lags = false;
    if (ahead_count >= 2 && !l->lags) {
        l->lags = true;
        l->waits_since_ns = now_ns;
    }
    if (l->confirmed < l->sent || l->direct != 0)
        l->waits_since_ns = ns_min(l->waits_since_ns, now_ns);
}

/* Returns the next reply that four members agree on, or an empty slice. */
static struct slice next_agreed_reply(struct jury *j, int64_t now_ns)
{
    struct jury_link *l = &j->link;
    struct slice reply = l->direct != 0 ? judge_direct(j) : slice_of(NULL, 0);
    while (reply.length == 0 && l->over == NULL) {
        struct count c = count_voices(l, false);
        if (c.equal >= JURY_QUORUM) {
            reply = hand_over(j, c.bytes);
            continue;
        }
        if (is_hopeless(l, c))
            l->over =
                c.equal < c.given ? "no four servers agree" : "fewer than four servers answer";
        note_waiting(l, c.given, now_ns);
        if (l->direct != 0)
            note_waiting(l, count_voices(l, true).given, now_ns);
        break;
    }
    return reply;
}

bool jury_next(struct jury *j, int64_t now_ns, struct jury_result *ret)
{
    struct jury_link *l = &j->link;
    fifo_recycle(&j->agreed);
    if (!l->stands)
        return false;
    if ((l->spoken & ~l->open) != 0)
        l->broken_since_ns = ns_min(l->broken_since_ns, now_ns);
    if (l->to_drop != 0) {
        *ret = (struct jury_result){.kind = JURY_DROP};
        while ((l->to_drop >> ret->stream & 1) == 0)
            ret->stream++;
        l->to_drop &= l->to_drop - 1;
        return true;
    }
    struct slice reply = l->over == NULL ? next_agreed_reply(j, now_ns) : slice_of(NULL, 0);
    if (reply.length > 0) {
        *ret = (struct jury_result){.kind = JURY_REPLY, .bytes = reply};
        return true;
    }
    if (l->over == NULL)
        return false;
    *ret = (struct jury_result){.kind = JURY_DOWN, .why = l->over};
    jury_close(j);
    return true;
}

/* ---- stalls ---- */

/* Returns whether the link lost a member at least JURY_STALL_MS before the present wait began. That
 * member has probably restarted, and would serve a new link. */
static bool is_worn(const struct jury_link *l)
{
    return l->broken_since_ns <= l->waits_since_ns - ms_to_ns(JURY_STALL_MS);
}

/* Returns how many stall timeouts the link may wait: more if many bytes are unconfirmed. A new link
 * would only send those bytes again, after the old ones. */
static int64_t timeouts_count(const struct jury_link *l)
{
    size_t bytes = 0;
    for (uint64_t number = l->confirmed; number < l->sent; number++)
        bytes += l->lengths[number % JURY_UNCONFIRMED_MAX];
    return 1 + (int64_t)(bytes / STALL_BYTES);
}

int64_t jury_wake_at(const struct jury *j)
{
    if (j->link.waits_since_ns == NEVER_NS || j->link.over != NULL)
        return NEVER_NS;
    int64_t stall_ms = is_worn(&j->link) ? JURY_STALL_MS : j->stall_ms * timeouts_count(&j->link);
    /* At most one member is ahead, so the log is probably slow, and a new link would add to the
     * load. Beats detect a dead connection. */
    if (!j->link.lags)
        stall_ms = ns_max(stall_ms, JURY_STALL_MS_MAX);
    return j->link.waits_since_ns +
           ms_to_ns(stall_ms + STALL_ROUND_TRIPS * (int64_t)j->round_trip_ms);
}

/* The doubled timeout is kept for the next link. Otherwise a liar could make each link depend on a
 * slow member for longer than the timeout. */
void jury_time(struct jury *j, int64_t now_ns)
{
    if (jury_wake_at(j) <= now_ns) {
        j->link.over = "no four servers gave the same answer";
        if (is_worn(&j->link))
            return;
        j->stall_ms = (uint32_t)ns_min(2 * (int64_t)j->stall_ms, JURY_STALL_MS_MAX);
        j->calm_since_ns = now_ns;
    } else if (j->stall_ms > JURY_STALL_MS && now_ns - j->calm_since_ns >= ms_to_ns(JURY_CALM_MS)) {
        j->stall_ms /= 2;
        j->calm_since_ns = now_ns;
    }
}

/* ---- sending ---- */

void jury_request(struct jury *j, struct slice bytes)
{
    if (j->link.stands && fields_demand(bytes) != JURY_NOTHING)
        fifo_push(&j->link.waiting, bytes);
}

/* Appends waiting requests to `b`. Concatenated SessionRequests parse as one merged message. */
static void join_waiting(struct jury_link *l, struct buffer *b)
{
    do {
        struct slice next = fifo_front(&l->waiting);
        buffer_put(b, next.data, next.length);
        fifo_pop(&l->waiting);
    } while (fifo_bytes(&l->waiting) > 0 &&
             b->length + fifo_front(&l->waiting).length <= JURY_JOINED_BYTES_MAX);
}

static void pack(struct jury *j, const struct buffer *request)
{
    struct jury_link *l = &j->link;
    Coord__V1__LinkMessage m = COORD__V1__LINK_MESSAGE__INIT, *list[] = {&m};
    Coord__V1__SessionRequest whole = COORD__V1__SESSION_REQUEST__INIT;
    m.request = (ProtobufCBinaryData){request->length, request->data};
    m.session = l->session;
    m.link = l->name;
    if (l->sent == 0)
        m.tag = (ProtobufCBinaryData){sizeof l->tag, l->tag};
    if (l->direct != 0) {
        m.direct = l->direct;
        m.reports = l->handed;
    } else {
        l->lengths[l->sent % JURY_UNCONFIRMED_MAX] = request->length;
        m.number = l->sent++;
    }
    whole.linked = list;
    whole.n_linked = 1;
    coord__v1__session_request__pack(
        &whole, buffer_extend(&j->message, coord__v1__session_request__get_packed_size(&whole)));
}

static bool may_send(const struct jury_link *l)
{
    return l->over == NULL && l->direct == 0 && (l->sent == 0 || l->handed > 0) &&
           l->sent - l->confirmed < JURY_UNCONFIRMED_MAX;
}

bool jury_outgoing(struct jury *j, int64_t now_ns, struct slice *ret)
{
    struct jury_link *l = &j->link;
    fifo_recycle(&j->message);
    if (!may_send(l) || (l->request.length == 0 && fifo_bytes(&l->waiting) == 0))
        return false;
    if (l->request.length == 0) {
        join_waiting(l, &l->request);
        if (l->confirmed == l->sent && fields_demand(buffer_slice(&l->request)) == JURY_READS)
            l->direct = ++j->directs_count;
    }
    pack(j, &l->request);
    if (l->direct == 0)
        fifo_recycle(&l->request);
    note_waiting(l, 0, now_ns);
    *ret = buffer_slice(&j->message);
    return true;
}
