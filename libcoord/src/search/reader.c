/* reader.c - see reader.h. */
#include "libcoord/src/search/reader.h"

#include "libcoord/base/check.h"
#include "libcoord/src/search/inner.h"

enum {
    ECHOES_COUNT = 3, /* the shortest of so many round trips counts; the first may include a dial */
    NEAR_MS = 1,      /* see is_nearer */
    TRIP_KEPT_MS = 600000, /* a server that was too far is timed again after this */
    REVIEW_MS = 1000,      /* the pause between two searches for a server that is worth a trial */
    /* A server that was left is not asked for this long. That doubles each time in a row. */
    PAUSE_MS = 1000,
    PAUSE_DOUBLINGS_MAX = 4,
    OLD_PAUSE_MS = 60000, /* the pause for a server that lacks the stream */
    SLOW_START_TRIPS = 8,
    QUEUED_LOOK_MS = 125, /* nothing tells the reader when a queued reply begins to arrive */
    /* A slow home gives way to a server that is at most this much farther. If the client's own line
     * is full, the trial's echoes take longer. */
    SLOW_DETOUR_MS = 20,
};

/* Two servers are about as near unless they differ by a quarter and NEAR_MS. */
static bool is_nearer(int64_t trip_ns, int64_t other_ns)
{
    return trip_ns + trip_ns / 4 + ms_to_ns(NEAR_MS) < other_ns;
}

/* Returns 0 if the round trip is not known, so that the server counts as near. */
static int64_t known_trip_ns(const struct remote *r)
{
    return r->search->now_ns - r->reading.timed_ns < ms_to_ns(TRIP_KEPT_MS) ? r->reading.trip_ns
                                                                            : 0;
}

/* ---- one stream ---- */

static struct read_link *link_to(const struct remote *r)
{
    struct stale_reader *reader = &r->search->reader;
    CHECK(r == reader->home.server || r == reader->trial.server);
    return r == reader->home.server ? &reader->home : &reader->trial;
}

static bool owes(const struct read_link *l)
{
    return l->owed_count > 0 || l->echo_ns != 0;
}

static bool is_timed(const struct read_link *l)
{
    return l->echoes_count >= ECHOES_COUNT;
}

static void ask_echo(struct read_link *l)
{
    CHECK(l->server != NULL);
    l->echo_ns = l->server->search->now_ns;
    if (l->owed_count == 0)
        l->quiet_ns = l->echo_ns;
    search_order(l->server, SEARCH_NUDGE)->wants_echo = true;
}

static void open_link(struct read_link *l, struct remote *r)
{
    struct client_search *s = r->search;
    *l = (struct read_link){.server = r, .connection = remote_use(r)};
    s->reader.nearer_ns = s->now_ns + s->spread_ns + standby_delay_ns(s);
    (void)remote_begin_errand(r, ERRAND_READS);
    ask_echo(l);
}

/* Ends the stream, starts the server's pause, and returns the server. */
static struct remote *end_link(struct read_link *l)
{
    struct remote *r = l->server;
    struct client_search *s = r->search;
    int64_t pause_ns = ms_to_ns(PAUSE_MS) << ns_min(r->reading.left_count++, PAUSE_DOUBLINGS_MAX);
    r->reading.next_ns = s->now_ns + pause_ns + standby_delay_ns(s);
    remote_end_errand(r, ERRAND_READS);
    *l = (struct read_link){.server = NULL};
    s->reader.review_ns = s->now_ns;
    return r;
}

/* Calls without a session need the connections to the leader and the forwarder again. */
static void hang_up(struct remote *r)
{
    if (r != r->search->leader && r != r->search->forwarder)
        remote_close_if_unused(r);
}

/* ---- silence ---- */

static int64_t link_trip_ns(const struct read_link *l)
{
    return is_timed(l) ? l->trip_ns : ms_to_ns(l->server->search->round_trip_ms);
}

/* Each step of a handshake is a sign of life, too. */
static int64_t silent_since_ns(const struct read_link *l)
{
    const struct dialled *c = &l->server->connections[0];
    if (l->server->number != l->connection)
        return l->quiet_ns;
    return ns_max(l->quiet_ns, c->ready_ns != 0 ? c->ready_ns : c->heard_ns);
}

static bool is_nudged(const struct read_link *l)
{
    return l->nudged_ns > silent_since_ns(l);
}

/* Half way through its time, a silent server gets a nudge. It answers that even while a large
 * reply waits for its turn. The second half counts from the nudge, so a pause of this process does
 * not pass for the server's silence. */
static int64_t silence_due_ns(const struct read_link *l)
{
    if (l->server == NULL || !owes(l))
        return NEVER_NS;
    bool is_home = l == &l->server->search->reader.home;
    bool is_coming = l->partial_ns != 0 || l->is_queued;
    int64_t home_ms = is_coming ? READER_PARTIAL_SILENCE_MS : READER_SILENCE_MS;
    int64_t half_ns = ms_to_ns(is_home ? home_ms : SEARCH_SILENCE_MS) / 2;
    return is_nudged(l) ? l->nudged_ns + half_ns + link_trip_ns(l) : silent_since_ns(l) + half_ns;
}

/* The home's connection is kept unless it is ready, because its handshake may merely be slow. */
static void watch_silence(struct client_search *s, struct read_link *l)
{
    if (silence_due_ns(l) > s->now_ns)
        return;
    CHECK(l->server != NULL);
    if (!is_nudged(l)) {
        l->nudged_ns = s->now_ns;
        (void)search_order(l->server, SEARCH_NUDGE);
        return;
    }
    bool is_trial = l == &s->reader.trial;
    if (is_trial)
        remote_doubt(l->server, l->connection, silent_since_ns(l));
    struct remote *r = end_link(l);
    remote_failed(r);
    if (is_trial || r->connections[0].state == DIAL_READY)
        hang_up(r);
}

/* ---- slowness ---- */

static int64_t slow_due_ns(const struct stale_reader *reader)
{
    const struct read_link *home = &reader->home;
    if (home->is_slow || (home->partial_ns == 0 && !home->is_queued))
        return NEVER_NS;
    int64_t at_ns =
        home->partial_ns == 0
            ? ns_max(home->ticked_ns, home->quiet_ns) + ms_to_ns(QUEUED_LOOK_MS)
            : home->partial_ns + ms_to_ns(READER_SLOW_MS) + SLOW_START_TRIPS * link_trip_ns(home);
    return ns_max(at_ns, reader->patient_until_ns);
}

static void watch_slowness(struct client_search *s)
{
    struct stale_reader *reader = &s->reader;
    if (reader->home.partial_ns != 0 && slow_due_ns(reader) <= s->now_ns) {
        reader->home.is_slow = reader->is_used = true;
        reader->review_ns = s->now_ns;
    }
    if (reader->home.server != NULL)
        reader->home.ticked_ns = s->now_ns;
}

/* ---- the first choice ---- */

static bool may_be_asked(const struct remote *r)
{
    const struct stale_reader *reader = &r->search->reader;
    return r->is_listed && r != reader->home.server && r != reader->trial.server &&
           r->reading.next_ns <= r->search->now_ns;
}

static bool may_be_first(const struct remote *r)
{
    return r->is_given && may_be_asked(r) && !remote_failed_lately(r);
}

/* The server of the highest rank, and among equals a random one, so that clients spread evenly. */
struct draw {
    struct remote *chosen;
    uint32_t rank, count;
};

static void draw_add(struct draw *d, struct remote *r, uint32_t rank)
{
    if (rank > d->rank)
        *d = (struct draw){.rank = rank};
    if (rank == d->rank && prng_below(&r->search->prng, ++d->count) == 0)
        d->chosen = r;
}

void reader_begin(struct client_search *s, bool is_brief)
{
    if (s->reader.home.server != NULL || s->is_closed)
        return;
    int64_t least_ns = NEVER_NS;
    for (struct remote *r = NULL; (r = search_next(s, r)) != NULL;)
        if (may_be_first(r) && known_trip_ns(r) != 0)
            least_ns = ns_min(least_ns, known_trip_ns(r));
    struct draw draw = {.chosen = NULL};
    for (struct remote *r = NULL; (r = search_next(s, r)) != NULL;) {
        bool is_at_hand = (is_brief || r == s->lookouts[0].follower) && standby_is_ready(r);
        if (may_be_first(r) && (least_ns == NEVER_NS || !is_nearer(least_ns, known_trip_ns(r))))
            draw_add(&draw, r, is_at_hand);
    }
    if (draw.chosen != NULL)
        open_link(&s->reader.home, draw.chosen);
}

struct remote *reader_ask(struct client_search *s)
{
    struct read_link *home = &s->reader.home;
    s->reader.is_used = true;
    if (home->server == NULL || home->owed_count >= READER_OWED_MAX)
        return NULL;
    if (!owes(home))
        home->quiet_ns = s->now_ns;
    home->owed_count++;
    return home->server;
}

int64_t reader_trip_ns(const struct client_search *s)
{
    return s->reader.home.server != NULL ? link_trip_ns(&s->reader.home) : 0;
}

/* ---- a better server ---- */

/* True if `r` is better than the home, provided that it is in touch and has this round trip. */
static bool beats_home(const struct remote *r, int64_t trip_ns)
{
    const struct read_link *home = &r->search->reader.home;
    if (home->server == NULL || home->is_adrift)
        return true;
    if (home->is_slow)
        return !is_nearer(link_trip_ns(home) + ms_to_ns(SLOW_DETOUR_MS), trip_ns);
    if (r->is_given != home->server->is_given)
        return r->is_given;
    return is_timed(home) && is_nearer(trip_ns, home->trip_ns);
}

/* True if the client may read from this member, which it was not given. A local user would become
 * anonymous there. An old given server still answers calls, and is probably nearer. */
static bool may_stand_in(const struct remote *member)
{
    const struct client_search *s = member->search;
    for (const struct remote *r = NULL; (r = search_next(s, r)) != NULL;)
        if (r->is_given && (r->reading.is_old || (r->may_be_local && !member->may_be_local)))
            return false;
    return member->keeps_identity && !forwarder_hides(member);
}

/* A proxy may pass a new connection to a server that is in touch. */
static void redial_proxy(struct client_search *s)
{
    struct read_link *home = &s->reader.home;
    struct remote *r = home->server;
    if (r == NULL || !r->is_proxy || !home->is_adrift || r->reading.next_ns > s->now_ns)
        return;
    if (r->number == home->connection) {
        r->is_doubted = true;
        (void)search_order(r, SEARCH_NEXT_ADDRESS);
    }
    open_link(home, end_link(home));
}

/* Begins a trial of a server that may be better. If there is none, the next review waits for a
 * further read, so an idle client makes no connections. */
static void review(struct client_search *s)
{
    struct draw draw = {.chosen = NULL};
    bool is_slow = s->reader.home.is_slow; /* earlier trials may have met a full line */
    for (struct remote *r = NULL; (r = search_next(s, r)) != NULL;)
        if (may_be_asked(r) && beats_home(r, is_slow ? 0 : known_trip_ns(r)) &&
            (r->is_given || may_stand_in(r)))
            draw_add(&draw, r, r->is_given);
    if (draw.chosen != NULL) {
        open_link(&s->reader.trial, draw.chosen);
        return;
    }
    redial_proxy(s);
    s->reader.is_used = is_slow;
    s->reader.review_ns = s->now_ns + ms_to_ns(REVIEW_MS);
}

/* A whole fleet may begin to read at once. Its handshakes then take about a spread, and make every
 * server seem far. So a trial that can wait comes within the spread after that. */
static int64_t review_due_ns(const struct stale_reader *reader)
{
    const struct read_link *home = &reader->home;
    bool is_usable = home->server != NULL && !home->is_slow;
    if (!reader->is_used || reader->trial.server != NULL || (is_usable && !is_timed(home)))
        return NEVER_NS;
    bool can_wait = is_usable && !home->is_adrift;
    return can_wait ? ns_max(reader->review_ns, reader->nearer_ns) : reader->review_ns;
}

static void judge_trial(struct stale_reader *reader)
{
    const struct read_link tried = reader->trial;
    bool is_fit = tried.doubt_ns == 0 || reader->home.is_slow; /* an election may be under way */
    if (is_fit && beats_home(tried.server, tried.trip_ns)) {
        reader->trial = reader->home;
        reader->home = tried;
        reader->review_ns = tried.server->search->now_ns;
    }
    if (reader->trial.server == NULL)
        return;
    bool was_slow = reader->trial.is_slow;
    struct remote *left = end_link(&reader->trial);
    if (was_slow) {
        left->reading.next_ns = reader->patient_until_ns =
            left->search->now_ns + ms_to_ns(READER_SLOW_PAUSE_MS);
        remote_failed(left);
        /* The rest of the reply goes on arriving until its connection closes. */
        lookouts_avoid(left);
    }
    hang_up(left);
}

/* ---- what a server says ---- */

static void take_echo(struct read_link *l)
{
    struct remote *r = l->server;
    int64_t trip_ns = r->search->now_ns - l->echo_ns;
    l->trip_ns = l->echoes_count == 0 ? trip_ns : ns_min(l->trip_ns, trip_ns);
    l->echo_ns = 0;
    l->echoes_count += !is_timed(l);
    if (is_timed(l)) {
        r->reading.trip_ns = l->trip_ns;
        r->reading.timed_ns = r->search->now_ns;
    }
}

/* All clients of a cell without a leader look for another server, so the spread scatters them. */
static void take_touch(struct read_link *l, bool is_in_touch)
{
    struct client_search *s = l->server->search;
    l->server->reading.is_old = false;
    if (is_in_touch) {
        l->doubt_ns = 0;
        l->is_adrift = false;
        if (l == &s->reader.home)
            l->server->reading.left_count = 0;
    } else if (l->doubt_ns == 0) {
        l->doubt_ns = s->now_ns + ms_to_ns(READER_ADRIFT_MS) + standby_delay_ns(s);
    } else if (l->doubt_ns <= s->now_ns && !l->is_adrift) {
        l->is_adrift = s->reader.is_used = true;
        s->reader.review_ns = s->now_ns;
    }
}

void reader_heard(struct remote *r, struct reader_news news)
{
    struct read_link *l = link_to(r);
    if (news.touch == READER_IN_TOUCH) /* otherwise sessions must not take it for a forwarder */
        remote_heard(r, l->connection);
    l->is_queued = news.answers_count == 0 && l->owed_count > 0 &&
                   (l->is_queued || news.touch == READER_UNSAID);
    l->quiet_ns = r->search->now_ns;
    l->is_slow = false;
    l->partial_ns = 0;
    l->owed_count -= news.answers_count < l->owed_count ? news.answers_count : l->owed_count;
    if (news.has_echo && l->echo_ns != 0)
        take_echo(l);
    if (news.touch != READER_UNSAID)
        take_touch(l, news.touch == READER_IN_TOUCH);
}

void reader_advanced(struct remote *r, int64_t at_ns, bool is_partial)
{
    struct read_link *l = link_to(r);
    l->quiet_ns = ns_max(l->quiet_ns, at_ns);
    if (!is_partial)
        l->partial_ns = 0;
    else if (l->partial_ns == 0)
        l->partial_ns = r->search->now_ns;
}

/* The connection stays, because the reads become calls, which this server may well answer. */
void reader_ended(struct remote *r, bool is_old)
{
    (void)end_link(link_to(r));
    r->reading.is_old = is_old;
    if (is_old)
        r->reading.next_ns = r->search->now_ns + ms_to_ns(OLD_PAUSE_MS);
}

void reader_awaits(struct client_search *s, uint32_t count)
{
    struct read_link *home = &s->reader.home;
    if (home->server != NULL && home->owed_count > count + READER_UNWANTED_MAX)
        (void)end_link(home);
}

/* ---- time ---- */

/* A server that has said it is out of touch is asked again, even if no read comes. */
static int64_t echo_due_ns(const struct read_link *l)
{
    if (l->server == NULL || l->echo_ns != 0)
        return NEVER_NS;
    if (!is_timed(l))
        return 0;
    return l->doubt_ns != 0 && !l->is_adrift ? l->doubt_ns : NEVER_NS;
}

void reader_tick(struct client_search *s)
{
    struct stale_reader *reader = &s->reader;
    if (s->is_closed)
        return;
    if (is_timed(&reader->trial))
        judge_trial(reader);
    struct read_link *const links[] = {&reader->home, &reader->trial};
    for (size_t i = 0; i < sizeof links / sizeof links[0]; i++) {
        watch_silence(s, links[i]);
        if (echo_due_ns(links[i]) <= s->now_ns)
            ask_echo(links[i]);
    }
    watch_slowness(s);
    if (review_due_ns(reader) <= s->now_ns)
        review(s);
}

int64_t reader_wake_at(const struct client_search *s)
{
    const struct stale_reader *reader = &s->reader;
    if (s->is_closed)
        return NEVER_NS;
    if (is_timed(&reader->trial))
        return 0;
    int64_t at_ns = ns_min(silence_due_ns(&reader->home), silence_due_ns(&reader->trial));
    at_ns = ns_min(at_ns, ns_min(echo_due_ns(&reader->home), echo_due_ns(&reader->trial)));
    return ns_min(at_ns, ns_min(slow_due_ns(reader), review_due_ns(reader)));
}

void reader_close(struct client_search *s)
{
    if (s->reader.home.server != NULL)
        (void)end_link(&s->reader.home);
    if (s->reader.trial.server != NULL)
        (void)end_link(&s->reader.trial);
}
