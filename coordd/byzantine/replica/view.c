/* view.c - what a server says of itself: to its host, in its log file and in status answers. */
#include "coordd/byzantine/replica/inner.h"
#include "coordd/replica/stats.h"

enum { SILENT_MS = 2000 };

/* Returns the mask of this server and the linked peers that it has heard recently. A link alone
 * proves nothing, because a link to a frozen peer can stay up. */
static uint32_t alive_members(const struct bft_replica *r)
{
    return r->bft == NULL
               ? 0
               : r->host.linked & bft_heard_since(r->bft, r->now_ns - ms_to_ns(SILENT_MS));
}

static bool is_open(const struct bft_status *s)
{
    return s->view > 0 && s->decided.view == s->view;
}

static const char *role_of(const struct bft_replica *r, const struct bft_status *s)
{
    if (!is_open(s))
        return "waiting";
    return bft_leader_of(s->view) == r->self ? "leader" : "follower";
}

/* True if the server serves, its view is open, and it hears a quorum. A suspicion does not matter,
 * because it lasts for the whole view and the member keeps serving. */
static bool is_led(const struct bft_replica *r, const struct bft_status *s)
{
    return is_serving(r) && is_open(s) && bft_count(alive_members(r)) >= BFT_QUORUM;
}

/* Returns the highest slot that two other members have logged. Two are needed so that a liar cannot
 * make this member unready. */
static uint64_t logged_by_two(const struct bft_replica *r)
{
    uint64_t first = 0, second = 0;

    for (uint32_t m = 0; m < BFT_MEMBERS; m++) {
        uint64_t slot = m == r->self ? 0 : bft_decided_at(r->bft, m);

        if (slot > second)
            second = slot < first ? slot : first;
        if (slot > first)
            first = slot;
    }
    return second;
}

/* Records whether each member keeps up. A peer is allowed more time, because its progress arrives
 * only with its next message. */
static void note_paces(struct bft_replica *r, const struct bft_status *s)
{
    for (uint32_t m = 0; m < BFT_MEMBERS; m++) {
        if (m != r->self)
            pace_note(&r->paces[m], bft_decided_at(r->bft, m), s->logged, r->now_ns, SILENT_MS);
        else if (is_led(r, s))
            pace_note(&r->paces[m], s->logged, logged_by_two(r), r->now_ns, FITNESS_LAG_MS);
        else
            r->paces[m] = (struct pace){0};
    }
}

void bft_replica_view(const struct bft_replica *r, int64_t now_ns, struct replica_view *ret)
{
    struct bft_status s = bft_replica_agreement(r);
    bool led = is_led(r, &s);

    *ret = (struct replica_view){
        .role = role_of(r, &s),
        .leader = is_open(&s) ? bft_leader_of(s.view) + 1 : 0,
        .ballot = s.view,
        .promised = s.view,
        .chosen = s.decided.slot,
        .applied = r->applied,
        .last_slot = s.high.slot,
        .leader_chosen = s.decided.slot,
        .leader_heard_ns = led ? now_ns : 0,
        .revision = state_revision(r->state),
        .checkpoint = r->snapshots.checkpoint.slot,
        .floor = r->storing.floor,
        .lost = r->lost,
        .serving = led && bft_leader_of(s.view) == r->self,
        .led = led,
        .fitness = r->lost                                    ? FITNESS_NO_STATE
                   : !led                                     ? FITNESS_NO_LEADER
                   : pace_is_kept(&r->paces[r->self], now_ns) ? FITNESS_COUNTS
                                                              : FITNESS_BEHIND,
        .cell_open = s.decided.slot > 0,
        .state_bytes = state_bytes(r->state),
        .state_bytes_max = r->config.state_bytes_max,
    };
    state_hash(r->state, ret->state_hash);
    if (is_applying(r)) {
        ret->revision = r->applying.revision_before;
        memcpy(ret->state_hash, r->applying.hash_before, sizeof ret->state_hash);
    }
}

void bft_replica_stats(const struct engine *e, struct replica_stats *ret)
{
    const struct bft_replica *r = bft_replica_of(e);
    struct bft_status s = bft_replica_agreement(r);
    uint32_t alive = alive_members(r);
    struct mesh mesh = {0};

    stats_of_service(&r->service, ret);
    ret->leads = is_open(&s) && bft_leader_of(s.view) == r->self;
    ret->epoch = r->host.members.epoch;
    ret->level = r->host.members.level;
    ret->byzantine = true;
    ret->elections = ret->view = s.view;
    ret->liars = s.convicted;
    ret->leader_changes = r->views_count;
    ret->checkpoints = r->storing.checkpoints_count;
    ret->snapshots = r->catch_up.fetching.installed_count;
    ret->voters_count = BFT_MEMBERS;
    ret->voters_alive = bft_count(alive);
    for (uint32_t m = 0; m < BFT_MEMBERS; m++) {
        uint64_t decided = r->bft != NULL ? bft_decided_at(r->bft, m) : 0;
        bool counts =
            ((alive & ~s.convicted) >> m & 1) != 0 && pace_is_kept(&r->paces[m], r->now_ns);

        mesh.counting |= (uint32_t)counts << m;
        if (m != r->self)
            ret->peers[ret->peers_count++] =
                (struct peer_stats){.id = m + 1,
                                    .linked = (r->host.linked >> m & 1) != 0,
                                    .alive = (alive >> m & 1) != 0,
                                    .votes = true,
                                    .counts = counts,
                                    .behind = decided < s.logged ? s.logged - decided : 0};
    }
    ret->failures_tolerated = mesh_failures_tolerated(&mesh, BFT_QUORUM);
}

static const char *const suspicions[BFT_SUSPICION_MAX + 1] = {
    [BFT_TRUSTS] = "",
    [BFT_SILENT] = "the leader is silent",
    [BFT_STALLED] = "nothing is decided",
    [BFT_IGNORED] = "the leader ignores a request",
    [BFT_LIED] = "the leader has lied",
    [BFT_JOINED] = "others suspect the leader",
    [BFT_RESTARTED] = "this leader has restarted",
    [BFT_ASKED] = "another leader was asked for",
};

Coord__V1__ByzantineStatus *view_status(void *replica)
{
    struct bft_replica *r = replica;
    struct bft_status s = bft_status(r->bft);
    Coord__V1__ByzantineStatus *m = &r->status.message;

    coord__v1__byzantine_status__init(m);
    m->term = r->reconfiguration.peers.number;
    m->incarnation = r->config.incarnation;
    m->view = s.view;
    m->withholding = r->reconfiguration.withholding;
    m->suspicion = (char *)(uintptr_t)suspicions[s.suspicion];
    m->genesis = bft_binary(&r->signing.genesis.block, BFT_HASH_BYTES);
    if (r->config.transport != NULL)
        m->admitted_hash = (char *)(uintptr_t)r->config.transport->admitted_hash;
    m->lied = r->status.lied;
    m->keys = r->status.keys;
    for (uint32_t i = 0; i < BFT_MEMBERS; i++) {
        m->keys[m->n_keys++] = bft_binary(&r->reconfiguration.peers.keys[i], BFT_KEY_BYTES);
        if ((s.convicted >> i & 1) != 0)
            m->lied[m->n_lied++] = i + 1;
    }
    return m;
}

void view_tell_changes(struct bft_replica *r)
{
    struct bft_status s = bft_status(r->bft);

    note_paces(r, &s);
    if (s.suspicion != BFT_TRUSTS && r->suspected_told != s.view) {
        r->suspected_told = s.view;
        effects_note(r->out, NOTE_WARNING, s.view, suspicions[s.suspicion]);
    }
    if (is_open(&s) && r->view_told != s.view) {
        r->view_told = s.view;
        r->views_count++;
        effects_note(r->out, NOTE_ROLE, s.view, role_of(r, &s));
        r->out->list[r->out->count - 1].peer = bft_leader_of(s.view) + 1;
    }
    for (uint32_t m = 0; s.convicted != r->convicted_told && m < BFT_MEMBERS; m++)
        if (((s.convicted & ~r->convicted_told) >> m & 1) != 0)
            effects_note(r->out, NOTE_PEER, m + 1, "has lied, and this server holds the proof");
    r->convicted_told = s.convicted;
}

void view_tell_of_peer(struct bft_replica *r, uint32_t member, const char *text)
{
    if ((r->strangers >> member & 1) == 0)
        effects_note(r->out, NOTE_PEER, member + 1, text);
    r->strangers |= 1u << member;
}
