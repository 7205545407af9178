/* world.h - everything that exists in one Byzantine run. */
#ifndef TESTS_SIM_BYZANTINE_WORLD_H
#define TESTS_SIM_BYZANTINE_WORLD_H

#include <inttypes.h>

#include "coordd/byzantine/replica/inputs/inputs.h"
#include "libcoord/base/check.h"
#include "libcoord/base/units.h"
#include "tests/sim/byzantine/byzantine.h"
#include "tests/sim/byzantine/keys.h"
#include "tests/sim/draw.h"
#include "tests/sim/queue.h"

enum {
    INPUTS_MAX = 64, /* the values 1 to 64; masks have one bit for each */
    NOISE = 1000,    /* values from here on are valid, and no client's */
    NODES_MAX = BFT_MEMBERS + BYZANTINE_LIARS_MAX,
    SLOTS_MAX = 1024, /* a run ends early when it nears either bound */
    KNOWN_MAX = 2048,
    HEARD_MAX = 64,
    KIND_COMMIT = BFT_MESSAGE_RECORD + 1, /* the network tells COMMITs from VOTEs */
    KIND_INPUTS,
    CLOCK_LAG_MS_MAX = 2000, /* a late ALIVE holds back the wall time so much */
};

/* Also the first counters. */
enum lie {
    LIE_TWINS,
    LIE_TWO_BLOCKS,
    LIE_NEW_VIEW,
    LIE_DOUBLE_VOTE,
    LIE_SILENCE,
    LIE_DELAY,
    LIE_REPLAY,
    LIE_SHORT_CERTIFICATE,
    LIE_HIDDEN_CERTIFICATE,
    LIE_CHANGE,
    LIE_TIME,
    LIE_ALIVE,
    LIE_INVALID_BLOCK,
    LIE_CENSOR,
    LIE_FETCHED,
    LIE_EVIDENCE,
    LIE_GARBAGE,
    LIE_KINDS,
};

enum tally {
    TALLY_CRASH = LIE_KINDS,
    TALLY_LOST_WRITE,
    TALLY_DROP,
    TALLY_REPEAT,
    TALLY_STEP_DOWN,
    TALLY_RUNS, /* by the number of liars */
    TALLY_APPLIED = TALLY_RUNS + BYZANTINE_LIARS_MAX + 1,
    TALLY_VIEWS,
    TALLY_TAIL_CHOSEN,
    TALLY_RIVALS,
    TALLY_FETCHED,
    TALLY_INSTALLED,
    TALLY_CONVICTED,
    TALLY_WITNESSED,
    TALLY_FORGED_INPUT,
    TALLY_TWO_DELAYS,
    TALLY_THREE_DELAYS,
    TALLY_KINDS,
};

enum weather {
    WEATHER_TIMED, /* no liar, equal delays, instant disks: counts message delays */
    WEATHER_CALM,  /* the only fault is the liar: bounds the time of each input */
    WEATHER_ROUGH,
};

struct plan {
    enum weather weather;
    bool witnessed;         /* inputs need receipts */
    uint32_t liars, absent; /* masks of members; the absent one never starts */
    uint32_t lies;          /* a mask of enum lie */
    uint32_t lie_percent;
    uint32_t inputs_count, batch_max, load_ms;
    uint32_t delay_us_max, disk_us_max, skew_ms;
    uint32_t fault_ms, crash_percent, step_down_percent, keep_slots;
};

struct stored_block {
    struct bft_ref ref;
    struct blob *bytes; /* owned */
};

struct disk {
    struct blob *record_bytes; /* owned, as are all blobs here */
    struct bft_record record;
    struct blob *evidence[BFT_MEMBERS];
    struct stored_block blocks[BFT_BLOCKS_MAX];
    uint32_t blocks_count;
    struct blob *log[SLOTS_MAX];
    uint64_t saved_slot, saved_inputs; /* the installed state */
    struct bft_effect *write;          /* owned: not durable yet */
    size_t write_count;
};

/* A process. A liar runs the honest code, and liar.c changes what it sends. */
struct node {
    struct world *world;
    uint32_t member;
    bool lies, twin;       /* the twin is the liar's second process */
    struct bft *bft;       /* owned; NULL: down */
    struct inputs *inputs; /* owned; only in runs with receipts */
    uint64_t life;         /* queued work of an earlier life is void */
    int64_t wake_ns, skew_ms;
    struct disk disk;
    uint64_t applied_slot, view;
    uint64_t applied, pending, proposed; /* masks of inputs */
    uint64_t changed_to;                 /* the view of its last CHANGE, in any life */
    struct bft_ref committed;            /* likewise */
};

/* A block that an honest member has stored. */
struct known {
    struct bft_block block; /* without the body */
    struct known *parent;
    struct bft_certificate votes; /* of honest members */
    uint32_t committers;          /* honest members whose COMMIT covers it */
    bool final;                   /* applied, or the liars could complete its proof */
    int64_t proposed_ns;
};

struct variant {
    struct bft_hash original, other;
};

/* What the liars share. They overhear the whole network. */
struct gang {
    uint32_t side;                      /* these members are told one story, the rest another */
    uint32_t muted[BFT_MEMBERS];        /* by receiver: a mask of message kinds */
    uint32_t late, late_ms;             /* a mask of message kinds, and their delay */
    int64_t clock_ms;                   /* added to the times that they send */
    struct blob *heard[HEARD_MAX];      /* owned; for replays */
    struct blob *changes[BFT_MEMBERS];  /* owned; each honest member's last */
    struct blob *attested[BFT_MEMBERS]; /* owned; each honest member's last receipt */
    struct variant variants[BFT_WINDOW];
    uint64_t noise;
};

struct world {
    struct plan plan;
    struct prng random;
    struct queue queue;
    int64_t now_ns, healed_ns; /* NEVER_NS: the faults go on */
    FILE *trace;
    struct outcome *outcome;
    bool over;
    struct arena scratch;
    struct bft_effects effects;
    struct keys keys[BFT_MEMBERS];
    struct node nodes[NODES_MAX];
    uint32_t nodes_count;
    struct gang gang;

    uint32_t blocked[BFT_MEMBERS][BFT_MEMBERS]; /* masks of message kinds */
    uint32_t loss_percent, repeat_percent, slow_percent;

    uint32_t inputs_count; /* submitted so far */
    int64_t submitted_ns[INPUTS_MAX];
    uint32_t receivers[INPUTS_MAX]; /* masks of the members that got it from its client */
    uint64_t view;                  /* the highest of an honest member */
    struct known *applied[SLOTS_MAX];
    uint32_t known_count;
    struct known *known; /* owned: KNOWN_MAX */
};

static inline bool has(uint32_t mask, uint32_t bit)
{
    return (mask >> bit & 1) != 0;
}

static inline void tally(struct world *w, uint32_t what)
{
    w->outcome->counts[what]++;
}

/* world.c */
/* Starts the members. The verdict and the counters go to *outcome, which is borrowed. */
struct world *world_new(const struct plan *plan, uint64_t seed, FILE *trace,
                        struct outcome *outcome);
void world_free(struct world *w);
void world_run(struct world *w, uint32_t ms); /* or until the run is over */
void world_after(struct world *w, int64_t delay_us, struct queue_item item);
__attribute__((format(printf, 3, 4))) void world_fail(struct world *w, enum verdict verdict,
                                                      const char *format, ...);
__attribute__((format(printf, 2, 3))) void world_trace(struct world *w, const char *format, ...);
int64_t world_wall_ms(const struct world *w);
bool world_decode(struct world *w, const struct blob *bytes, struct bft_message *ret);

/* node.c */
void node_start(struct node *n);
void node_crash(struct node *n);
void node_release(struct node *n);
void node_step(struct node *n, struct bft_event event);
void node_submit(struct node *n, uint64_t value);

/* network.c */
uint32_t network_kind(const struct bft_message *m);
/* `sender` is the process, or NULL for what the gang makes up. Borrows the bytes. */
void network_send(struct world *w, uint32_t from, const struct node *sender, uint32_t members,
                  uint32_t kind, struct blob *bytes, uint32_t late_ms);
void network_block(struct world *w, uint32_t senders, uint32_t receivers, uint32_t kinds);
void network_change(struct world *w);
void network_heal(struct world *w);

/* checks.c: only honest members are judged */
struct known *known_find(struct world *w, const struct bft_hash *hash);
void check_stored_block(struct world *w, const struct bft_block *block);
void check_stored_record(struct node *n, const struct bft_record *next);
void check_sent(struct node *n, const struct bft_message *m);
void check_applied(struct node *n, const struct bft_effect *e);
void check_status(struct node *n, const struct bft_status *status);
void check_progress(struct world *w);

/* liar.c */
bool liar_tells(struct world *w, enum lie lie); /* draws, and counts */
void liar_transmit(struct world *w, uint32_t liar, const struct node *sender, uint32_t members,
                   uint32_t kind, struct blob *bytes);
void liar_say(struct world *w, uint32_t liar, uint32_t members, const struct bft_message *m);
void liar_send(struct node *n, uint32_t members, struct blob *bytes, struct bft_message *m);
void liar_overhear(struct node *sender, struct blob *bytes, const struct bft_message *m);
void liar_change_mood(struct world *w);
void liar_release(struct world *w);

/* witnessed.c */
bool witnessed_classify(struct slice input, struct input_class *ret);
bool witnessed_needs_four(uint64_t value);
bool witnessed_is_valid(void *context, const struct bft_block *block);
void witnessed_start(struct node *n);
void witnessed_receive(struct node *n, uint64_t value);
/* Returns the node's applied inputs after this body. */
uint64_t witnessed_apply(struct node *n, const struct blob *body, uint64_t time_ms);
struct blob *witnessed_forge(struct world *w);

/* forge.c */
uint32_t forge_liar(struct world *w);
uint32_t forge_audience(struct world *w);
uint64_t forge_time_ms(struct world *w);
void forge_votes(struct world *w, const struct bft_ref *ref, uint32_t members);
void forge_change(struct world *w, uint32_t liar, uint64_t view, struct bft_change *ret);
bool forge_new_view(struct world *w, uint64_t view, uint32_t members);
void forge_something(struct world *w);

#endif
