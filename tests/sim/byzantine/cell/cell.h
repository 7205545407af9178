/* cell.h - what the files of this folder share.
 *
 *   run.c          draws a run, and sums it up
 *   member.c       a server: the real replica, and the checks that honest ones agree
 *   judge.c        turns decided blocks into the model's commands, by rules of its own
 *   juror.c        a client's real jury and its five streams
 *   liar_peer.c    what liars tell other members
 *   liar_state.c   ... about roots, logs and states
 *   catching_up.c  lost checkpoints, and the checks of roots and transfers
 *   distance.c     lying clocks, late links and half-cut-off crowds
 *   replacing.c    an operator replaces machines
 *   giving_up.c    ... or gives that up
 *   succession.c   a new liar follows each one that is replaced
 *   liar_client.c  what liars tell clients */
#ifndef TESTS_SIM_BYZANTINE_CELL_CELL_H
#define TESTS_SIM_BYZANTINE_CELL_CELL_H

#include "coordd/byzantine/replica/inputs/input.h"
#include "libcoord/base/lthash.h"
#include "libcoord/src/byzantine/jury/jury.h"
#include "tests/sim/byzantine/keys.h"
#include "tests/sim/draw.h"
#include "tests/sim/sim.h"

/* The lies come first. */
enum cell_tally {
    CELL_MUTE,   /* towards some members */
    CELL_SLOW,   /* just below the timeout */
    CELL_REPLAY, /* a leader proposes old inputs, and new ones out of turn */
    CELL_FORGE,
    CELL_OVER_AT_ONCE,
    CELL_NO_RECEIPT,
    CELL_NO_REPORT,
    CELL_FALSE_REPORT,
    CELL_SURPLUS_REPORT,
    CELL_HANG_UP,
    CELL_ECHO, /* liars repeat the first honest answer to a direct read */
    CELL_BEAT_OK,
    CELL_BEAT_EXPIRED,
    CELL_NO_BEAT,
    CELL_FALSE_ROOT,
    CELL_FALSE_STATE, /* with its checksum, and the liars confirm its root */
    CELL_FALSE_TIP,
    CELL_FLOOD, /* a transfer has records without end */
    CELL_DRIP,  /* ... or empty chunks, each just in time */
    CELL_LIES,
    CELL_RUNS = CELL_LIES,
    CELL_BLOCKS,
    CELL_SKIPPED,
    CELL_LINKS,
    CELL_DIRECT_READS,
    CELL_SKIPS,
    CELL_REPLACED,
    CELL_LIARS_REPLACED,
    CELL_THIRD_LIARS,
    CELL_UNSENT_STAMPS,
    CELL_OUTVOTED,
    CELL_GIVEN_UP,
    CELL_RISES,
    CELL_FALSE_CLOCKS,
    CELL_LATE,
    CELL_CUT_OFF,
    CELL_OWN_TALLIES,
};

enum { HEARD_MAX = 64 };

struct heard {
    struct blob *bodies[HEARD_MAX]; /* owned; or NULL */
    uint64_t count;
};

/* A transfer that a liar never finishes. */
struct endless {
    uint64_t number, slot;
    uint32_t last_chunk; /* of the true ones */
    bool floods;
};

/* Liars collude: they share their mood and all that any member sends. */
struct gang {
    uint32_t members;
    uint32_t repertoire, mood; /* masks of lies */
    uint32_t victims;          /* members */
    struct heard relayed, decided;
    uint64_t false_slot; /* of the last false state */
    struct lthash_digest false_root;
    struct endless endless[BFT_MEMBERS]; /* by its receiver */
};

struct judged_link {
    uint64_t id, number, renewal;
    uint8_t tag[LINK_TAG_BYTES], nonce[STATE_NONCE_BYTES];
};

struct judged_slot {
    struct bft_hash block;
    bool has_state;
    uint64_t state_hash[2];
};

struct judge {
    struct judged_link *links; /* owned; by session id */
    uint64_t links_count;
    struct judged_slot *slots; /* owned; by slot, up to truth.prefix */
    uint64_t time_ms;
    uint32_t level; /* 0: it has not risen */
};

#define OPERATOR_STREAM (UINT64_C(1) << 40) /* and above: no channel, and no answer is read */
enum { KEY_SETS_MAX = 8 };                  /* then the operator stops */

/* An honest member's receipt for a REPLACE of the latest view, as the liars have heard it. */
struct attested {
    struct blob *relay; /* owned; or NULL */
    uint64_t key_set, view;
    int64_t asked_ns; /* the operator's last request, on that member's clock */
};

struct replacing {
    struct attested attested[BFT_MEMBERS];
    int64_t gives_up_ns; /* NEVER_NS: the liars take part */
    uint64_t key_set;    /* that the operator is ending; 0: none */
    uint32_t member;
    uint64_t streams_count;
    uint64_t ends[KEY_SETS_MAX], ends_count;   /* the last slots, as the judge finds them */
    struct bft_key_set key_sets[KEY_SETS_MAX]; /* as the first honest member has begun them */
    uint64_t key_sets_count;
};

struct distance {
    int64_t since_ns;
    int64_t false_ms; /* of the liars' wall clocks */
    uint32_t late_member, late_ms;
    uint32_t reached; /* a mask of the members that the crowd reaches; 0: there is none */
    uint32_t offers_max;
};

struct succession {
    bool is_on;
    uint32_t liars_count; /* that the run is to have */
    uint32_t past;        /* a mask of the members that have lied */
    uint32_t lie;         /* CELL_BEAT_OK or CELL_BEAT_EXPIRED, which each liar tells */
    uint64_t ahead_ns;    /* is added to the stamps in those answers */
    int64_t exposed_ns;   /* when the operator turns to the present liar */
    uint32_t reached;     /* a mask of the only member that some clients reach in the end; or 0 */
};

struct juror {
    struct jury *jury; /* owned; NULL between two sessions */
    uint64_t channels[BFT_MEMBERS];
    bool is_due, comes_up;
    uint64_t wake_number;
};

/* What honest members have sent on one stream of a client, by channel id. */
struct told {
    uint64_t count;
    uint32_t machine; /* which of its member's machines took the stream */
};

struct cell {
    struct sim sim; /* first */
    struct prng random;
    uint64_t *tallies;
    struct keys keys[BFT_MEMBERS];
    struct arena scratch;
    int64_t skews_ms[BFT_MEMBERS];
    struct gang gang;
    struct judge judge;
    struct distance distance;
    struct replacing replacing;
    struct succession succession;
    uint32_t machines[BFT_MEMBERS]; /* the number of each member's present machine, from 0 */
    uint32_t faulty[BFT_MEMBERS];   /* a mask of its machines that have lied or had a wrong state */
    struct juror jurors[SIM_CLIENTS_MAX];
    struct told *told; /* owned */
    uint64_t told_count;
    uint64_t installed_counts[BFT_MEMBERS], state_bytes_max;
    struct avl reports; /* of the first honest member that sent each */
};

static inline struct cell *cell_of(struct sim *s)
{
    return (struct cell *)(void *)s;
}

static inline bool is_liar(const struct cell *c, uint32_t member)
{
    return (c->gang.members >> member & 1) != 0;
}

/* Counts the lie if the liars are in the mood for it. */
static inline bool tells(struct cell *c, enum cell_tally lie)
{
    bool does = (c->gang.mood >> lie & 1) != 0;

    c->tallies[lie] += does;
    return does;
}

/* member.c */
bool member_start(struct server *n);
void member_stop(struct server *n);
void member_step(struct server *n, struct replica_event *event);
const struct state *member_state(const struct server *n);
/* Returns who speaks on a stream. The key is the number of the machine plus one. */
struct jury_speaker member_speaker(struct cell *c, const struct host_input *input);
void members_release(struct cell *c);

/* judge.c */
void judge_write(struct server *n, const struct disk_job *job);
void judge_release(struct judge *j);

/* juror.c */
void juror_effect(struct client *k, const struct client_effect *e);
void juror_stepped(struct client *k);
void juror_input(struct client *k, const struct host_input *input);
void juror_beat(struct client *k, const struct host_input *input, enum err status, uint64_t stamp);
void juror_beats_ended(struct client *k, uint32_t server);

/* liar_peer.c */
void liar_begin(struct cell *c);
void gang_release(struct gang *g);
void liar_remember(struct cell *c, struct heard *h, struct slice body);
/* After a liar's step: it may add a proposal to its effects. */
void liar_propose(struct server *n);
/* False: the effect is dropped. */
bool liar_to_peer(struct server *n, const struct effect *e);
/* Takes the reference over. */
void liar_send_later(struct server *n, uint32_t peer, int64_t after_ms, struct blob *frame);
bool liar_has_forged(const Coord__V1__SessionRequest *m);

/* liar_state.c */
void liar_hears_peer(struct server *n, const struct replica_event *event);
void liar_of_state(struct server *n, struct effect *e); /* may change an EFFECT_SEND_PEER */

/* catching_up.c */
void catching_up_begin(struct cell *c);
bool catching_up_can_spare(const struct cell *c);         /* one member's state */
void catching_up_check(struct cell *c, struct server *n); /* after each step of an honest member */

/* distance.c */
void distance_begin(struct cell *c);
int64_t distance_skew_ms(const struct cell *c, uint32_t member);
bool distance_delays(struct cell *c, struct server *n,
                     const struct effect *e); /* then it sends it */
bool distance_cuts_off(struct cell *c, uint32_t client, uint32_t member);
void distance_check(struct cell *c, const struct server *n); /* after an honest member's round */

/* replacing.c */
void replacing_begin(struct cell *c);
void replacing_see(struct cell *c,
                   const struct server *n); /* after each step of an honest member */
/* Whether it ends the key set, in a block of this view. */
bool replacing_judge(struct cell *c, const struct input *in, uint64_t view);
/* NULL: no honest member has begun it. */
const struct bft_key_set *replacing_key_set_of(struct cell *c, uint64_t slot);
/* Whether the slot lies behind the end of the server's key set. */
bool replacing_voids(const struct cell *c, const struct server *n, uint64_t slot);

/* succession.c */
void succession_draw(struct succession *s, struct prng *p, struct swarm *w, struct gang *g);
/* Call it while the cell can spare a member. Returns whether the operator replaces one now. */
bool succession_round(struct cell *c, uint32_t *ret_member);
bool succession_cuts_off(const struct cell *c, uint32_t client, uint32_t member);

/* giving_up.c; of honest members */
void giving_up_overhear(struct cell *c, const struct server *n, struct slice relay);
void giving_up_check(struct cell *c, const struct server *n, const struct replica_event *event);

/* liar_client.c */
void liar_hears_client(struct server *n, const struct replica_event *event);
/* May change the effect. False: it is dropped. */
bool liar_to_client(struct server *n, struct effect *e);
/* An honest member has answered a direct read. */
void liar_echo(struct cell *c, const struct channel *honest, struct blob *bytes);

#endif
