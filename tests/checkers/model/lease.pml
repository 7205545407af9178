/* lease.pml - the leader's lease (docs/internals/protocol.md), for Spin.
 *
 * The property: while the leader's lease is valid, no majority has promised a higher ballot.
 *
 * There is one leader, and there are two followers who may elect another. Time passes in ticks, and
 * every timer counts down. The leader's clock may lose one tick, which is also its margin. An Accept
 * stays in `round`, so it can arrive late, often or never.
 *
 * Bounds: a grant lasts L ticks, and each round names a firm part of 2 to L ticks. The leader counts
 * ROUNDS rounds at a time, and may send any number.
 *
 * BUG(name) is false, unless the run plants that mistake. */
#define BUG(name) (MISTAKE == name)
mtype = { none, free_only_at_bid, counts_whole_grant, counts_from_receipt, no_margin, break_frees,
    no_restart_wait, promise_over_grant, kept_at_relinquish, kept_over_promise, grants_after_promise };

typedef Round {
    byte firm; /* the firm part that it asks for */
    byte left  /* of that part, as the leader counts */
}
typedef Node {
    bit linked = 1; /* to the leader */
    bit bidding;
    bit promised;   /* a higher ballot */
    byte owed;      /* the round whose answer waits, perhaps for the disk */
    byte happy;     /* it starts no election for so long */
    byte bound;     /* by its grants */
    byte firm;      /* ... and so long even if the link breaks */
    byte wait;      /* after a restart */
    byte counted    /* what the leader makes of its grants */
}
Round round[ROUNDS + 1];
Node node[2];
bit leading = 1, relinquished, leader_promised, slipped, candidate;
byte i; /* scratch */
c_decl { char was_reached[4]; }

#define me node[_pid]
#define MAX(a, b) ((a) > (b) -> (a) : (b))
#define DOWN(t) t = (t > 0 -> t - 1 : 0)
#define FREE (me.bound == 0 && me.wait == 0)
#define LEASE (leading && node[0].counted + node[1].counted > 0)
#define SUCCESSOR (node[0].promised + node[1].promised + leader_promised >= 2)
/* The runner demands each of these lines, so that a model in which nothing happens fails. */
#define REACH(k, condition, text) \
    if :: condition -> c_code { if (!was_reached[k]) printf(text); was_reached[k] = 1; } :: else fi
#define CHECK REACH(0, LEASE && candidate, "reached: a lease beside a candidate\n"); \
    REACH(1, leading && SUCCESSOR, "reached: a successor, and the leader has not noticed\n"); \
    assert(!(LEASE && SUCCESSOR))
#define STEP(guard, action) :: d_step { guard -> action; CHECK }

inline forget() { me.bound = 0; me.firm = 0; me.happy = 0; me.owed = 0 }
inline promise() { me.promised = 1; me.bidding = 0; me.owed = 0 }
#define ACCEPT(r) STEP(r <= ROUNDS && round[r].firm && me.linked && \
    (!me.promised || BUG(grants_after_promise)), me.happy = L; me.bidding = 0; me.owed = r)

/* follower.c and election.c */
active [2] proctype follower() {
    do
    ACCEPT(1) ACCEPT(2) ACCEPT(3)
    STEP(me.owed && me.wait == 0, /* the answer, with a grant */
         REACH(2, me.bidding, "reached: a grant during a bid\n");
         me.firm = MAX(me.firm, round[me.owed].firm);
         me.bound = MAX(me.bound, (me.linked -> L : round[me.owed].firm));
         i = (BUG(counts_from_receipt) -> L : round[me.owed].left); /* a slow Accepted */
         me.counted = MAX(me.counted, (me.linked -> i : 0)); me.owed = 0; i = 0)
    STEP(me.linked, /* the link breaks */
         REACH(3, LEASE && me.firm < me.bound, "reached: a grant is shortened under a lease\n");
         me.linked = 0; me.happy = 0; me.bound = (BUG(break_frees) -> 0 : me.firm))
    STEP(!me.linked, me.linked = 1)
    STEP(relinquished && me.linked && !me.promised, forget()) /* Relinquish arrives */
    STEP(true, forget(); me.bidding = 0; me.wait = (BUG(no_restart_wait) -> 0 : L)) /* a restart */
    STEP(!me.promised && me.happy == 0 && FREE, me.bidding = 1)
    /* It stands. Who has granted "promises no other ballot", and that includes its own. */
    STEP(me.bidding && (FREE || BUG(free_only_at_bid)), promise(); candidate = 1)
    STEP(candidate && (FREE || BUG(promise_over_grant)), promise())
    od
}

inline tick(leaders_too) {
    for (i : 0 .. 1) {
        DOWN(node[i].happy); DOWN(node[i].bound); DOWN(node[i].firm); DOWN(node[i].wait);
        if :: leaders_too -> DOWN(node[i].counted) :: else fi
    }
    for (i : 1 .. ROUNDS) { if :: leaders_too -> DOWN(round[i].left) :: else fi }
    i = 0
}
#define SEND(r, f) STEP(r <= ROUNDS && f <= L && leading && !relinquished && round[r].left == 0 && \
    node[0].owed != r && node[1].owed != r, round[r].firm = f; \
    round[r].left = (BUG(counts_whole_grant) -> L : f) - !BUG(no_margin))
#define ROUND(r) SEND(r, 2) SEND(r, 3) SEND(r, 4)

/* lease.c. The steps: send a round, step down, promise to a candidate, tick, lose a tick. */
active proctype leader() {
    do
    ROUND(1) ROUND(2) ROUND(3)
    STEP(leading, relinquished = 1; leading = BUG(kept_at_relinquish))
    STEP(candidate, leader_promised = 1; leading = leading && BUG(kept_over_promise))
    STEP(true, tick(true))
    STEP(!slipped, slipped = 1; tick(false))
    od
}
