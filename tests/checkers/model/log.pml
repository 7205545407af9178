/* log.pml - the replicated log and one change of voters (docs/internals/protocol.md), for Spin.
 *
 * The properties, each an assertion below:
 *   apply  a slot has one chosen value, and a write that a reader found absent stays absent.
 *   count  a slot is chosen by the voters that are in force at that slot.
 *   crash  no member restarts in a configuration below its own promise.
 *
 * There are three members and no clocks, so anybody may stand at any time. Ballot 1 is established
 * with an empty log. Any member may crash, and loses what it has not synced.
 *
 * Messages are not queued. An Accept stays in `term`, so it can arrive late, often or never.
 * Accepted changes only the leader's tally, so it is entered when it is sent, and the leader counts
 * it later or never. A candidate needs one other promise, so Prepare and Promise are one step; a
 * Prepare whose Promise is lost would only forbid later steps.
 *
 * Bounds: SLOTS, and BALLOTS (at most 5). Ballots above OLD belong to the second configuration.
 * CRASHES is 0 for none, 1 if only a leader's disk lags behind its memory, and 2 if all disks do.
 *
 * BUG(name) is false, unless the run plants that mistake. Read `member` at the end first. */
#define BUG(name) (MISTAKE == name)
mtype = { none, no_voiding, void_by_row, serves_early, omits_lower, held_stays, learns_past_held,
    old_row_kept, hint_too_high, no_fetch, accepted_early, promise_early, goes_on, passes_found,
    passes_fetched, learners_count, one_range, old_rows_live, unknown_voters, change_unsaved };
mtype = { FOLLOWER, CANDIDATE, LEADER, Stand, Accept, Chosen, Fetched, Write, Change, Count, Sync,
    Crash };

/* A value is 0 (none), NOOP, or a kind, the ballot that made it, and for a change the voters. */
#define NOOP 1
#define WRITE 1
#define BARRIER 2
#define CHANGE 3
#define VALUE(kind, author, voters) ((kind) << 6 | (author) << 3 | (voters))
#define KIND(v) ((v) >> 6)
#define AUTHOR(v) ((v) >> 3 & 7)
#define SIZE(set) (((set) & 1) + ((set) >> 1 & 1) + ((set) >> 2 & 1))
#define QUORUM(set, voters) (2 * SIZE((set) & (BUG(learners_count) -> 7 : voters)) > SIZE(voters))

typedef Log { byte ballot[SLOTS]; byte value[SLOTS] } /* index 0 is slot 1 */
typedef Store {
    byte promised = 1;
    byte hint; /* the highest chosen index that any row names */
    Log log
}
typedef Node {
    mtype role = FOLLOWER;
    Store mem; Store disk;
    byte chosen;     /* slots that it has applied */
    byte held;       /* slots that are chosen, or accepted in its promised ballot */
    byte voters = 7; /* a bit for each member */
    bit config;
    byte known;      /* a candidate's: the highest chosen index among its promises */
    Log best;        /* ... and for each later slot the row with the highest ballot */
    byte acked[3];   /* a leader's: what each member holds durably */
    bit established; /* ... its barrier is applied */
    bit ended        /* ... it has proposed a change of voters */
}
typedef Term { /* all Accepts of one ballot */
    bit used; bit config; byte voters;
    byte told; /* the chosen index that they carry */
    byte sent[SLOTS]
}
Node node[3];
Term term[BALLOTS + 1];
byte decided[SLOTS], served = 1; /* for the properties: chosen values, the last serving ballot */
byte act, b, m, s, i, h, v, row, dead; /* scratch: 0 between steps */
hidden byte was_reached[12];

#define me node[_pid]
#define mine term[me.mem.promised]
#define LAGS (CRASHES == 2 || CRASHES == 1 && me.role == LEADER)
#define WHEN(condition, then) if :: condition -> then :: else fi
/* The runner demands these lines, so that a model in which nothing happens fails. */
#define REACH(k, condition, text) WHEN(!was_reached[k] && (condition), was_reached[k] = 1; printf(text))
#define EACH_SLOT(s) for (s : 0 .. SLOTS - 1)

inline copy(to, from) {
    to.promised = from.promised; to.hint = from.hint;
    EACH_SLOT(i) { to.log.ballot[i] = from.log.ballot[i]; to.log.value[i] = from.log.value[i] }
}

inline step_down(n) {
    n.role = FOLLOWER; n.known = 0; n.established = 0; n.ended = 0;
    n.acked[0] = 0; n.acked[1] = 0; n.acked[2] = 0;
    EACH_SLOT(i) { n.best.ballot[i] = 0; n.best.value[i] = 0 }
}

/* acceptor_promise, of ballot b. Rows of an older ballot are held no longer. */
inline promise(n) {
    WHEN(b > n.mem.promised,
         step_down(n); n.mem.promised = b; WHEN(!BUG(held_stays), n.held = n.chosen))
}

inline put(slot, in_ballot, what) {
    me.mem.log.ballot[slot] = in_ballot; me.mem.log.value[slot] = what;
    WHEN(CRASHES && me.chosen > me.mem.hint, me.mem.hint = me.chosen);
    WHEN(BUG(hint_too_high), me.mem.hint = slot)
}

/* leader_propose. Nothing follows a change of voters in the same term. */
inline propose(what) {
    put(me.held, me.mem.promised, what); mine.sent[me.held] = what; me.held++;
    WHEN(KIND(what) == CHANGE && !(act == Change -> BUG(goes_on) : BUG(passes_found)), me.ended = 1)
}

/* paxos_next_chosen */
inline apply() {
    v = me.mem.log.value[me.chosen];
    if
    :: decided[me.chosen] == 0 -> /* what a reader found absent stays absent */
        assert(!((KIND(v) == WRITE || KIND(v) == CHANGE) && AUTHOR(v) < served));
        decided[me.chosen] = v
    :: else -> assert(decided[me.chosen] == v) /* one value for each slot */
    fi;
    me.chosen++;
    WHEN(me.held < me.chosen, me.held = me.chosen);
    WHEN(me.role == LEADER && v == VALUE(BARRIER, me.mem.promised, 0), me.established = 1);
    if
    :: KIND(v) == CHANGE -> /* Members, rules 3, 4 and 6 */
        me.config = 1; me.voters = v & 7;
        WHEN(CRASHES && !BUG(change_unsaved) && me.mem.hint < me.chosen, me.mem.hint = me.chosen);
        WHEN(!(me.role == LEADER && !me.ended || me.role == CANDIDATE && BUG(passes_fetched)),
             step_down(me))
    :: else
    fi
}

/* Phase 1 in ballot b, with the promise of m: proposer_stand and proposer_on_promise. */
inline stand() {
    term[b].used = 1; term[b].config = me.config; term[b].voters = me.voters;
    promise(me); copy(me.disk, me.mem);
    promise(node[m]); WHEN(!BUG(promise_early), copy(node[m].disk, node[m].mem));
    me.role = CANDIDATE;
    me.known = (node[m].chosen > me.chosen -> node[m].chosen : me.chosen);
    for (s : me.known .. SLOTS - 1) {
        row = node[m].mem.log.ballot[s];
        if /* Prepare names our ballots, and the promise omits what is not higher */
        :: me.mem.log.ballot[s] >= row || BUG(omits_lower) && me.mem.log.ballot[s] != 0 ->
            REACH(0, row != 0 && node[m].mem.log.value[s] != me.mem.log.value[s],
                  "reached: a promise omits another value\n");
            me.best.ballot[s] = me.mem.log.ballot[s]; me.best.value[s] = me.mem.log.value[s]
        :: else -> me.best.ballot[s] = row; me.best.value[s] = node[m].mem.log.value[s]
        fi
    }
}

/* leader_begin: proposes what phase 1 found, then a barrier. Rows below `dead` are void. */
inline lead() {
    me.role = LEADER; me.held = me.chosen; me.established = BUG(serves_early);
    mine.told = me.chosen;
    /* Rows of the older configuration are void too. */
    dead = (mine.config && !BUG(one_range) && !BUG(old_rows_live) -> OLD + 1 : 0);
    EACH_SLOT(s) {
        v = me.best.value[s]; row = me.best.ballot[s];
        if
        :: s < me.chosen -> v = me.mem.log.value[s]; mine.sent[s] = v /* resent in our ballot */
        :: s >= me.chosen && !me.ended && (row != 0 || s < me.known) ->
            if
            :: row == 0 || row < dead && !BUG(no_voiding) ->
                REACH(1, KIND(v) == WRITE, "reached: a barrier voids a write\n"); v = NOOP
            :: else ->
                REACH(2, KIND(v) == BARRIER, "reached: a barrier is proposed again\n");
                REACH(3, KIND(v) == CHANGE, "reached: a change is proposed again\n")
            fi;
            propose(v)
        :: else -> v = 0
        fi;
        h = (BUG(void_by_row) && s >= me.chosen -> row : AUTHOR(v));
        WHEN(KIND(v) == BARRIER && h > dead, dead = h);
        me.best.ballot[s] = 0; me.best.value[s] = 0
    }
    me.known = 0;
    WHEN(!me.ended && me.held < SLOTS, v = VALUE(BARRIER, me.mem.promised, 0); propose(v))
}

/* follower_on_accept, of ballot b. An Accept alone raises the promise. */
inline accept() {
    promise(me); s = me.held;
    if
    :: s < SLOTS && term[b].sent[s] != 0 ->
        row = me.mem.log.ballot[s];
        REACH(4, s < term[b].told && row != 0 && me.mem.log.value[s] != term[b].sent[s],
              "reached: a chosen value is resent over another\n");
        WHEN(row != b && !(BUG(old_row_kept) && row != 0), put(s, b, term[b].sent[s]));
        me.held++
    :: else
    fi
}

/* acceptor_learn, from m. The row is not above the promise, nor below the row that it replaces. */
inline fetched() {
    s = me.chosen; row = node[m].mem.log.ballot[s];
    if
    :: me.mem.log.value[s] != node[m].mem.log.value[s] ->
        REACH(6, row > me.mem.promised, "reached: a fetched row gets a lower ballot\n");
        WHEN(row > me.mem.promised, row = me.mem.promised);
        WHEN(row < me.mem.log.ballot[s], row = me.mem.log.ballot[s]);
        put(s, row, node[m].mem.log.value[s])
    :: else
    fi;
    apply()
}

#define HOLDERS ((me.acked[0] > me.chosen) | (me.acked[1] > me.chosen) << 1 | (me.acked[2] > me.chosen) << 2)
/* count in leader.c: a majority holds the next slot durably, in this ballot. */
inline count() {
    assert(mine.config == me.config); /* one configuration for each slot */
    REACH(7, !(HOLDERS >> _pid & 1), "reached: chosen without the leader's disk\n");
    REACH(8, mine.config, "reached: the new voters choose\n");
    REACH(9, me.mem.promised < served, "reached: a deposed leader counts\n");
    mine.told = me.chosen + 1; apply();
    for (i : 0 .. 2) { WHEN(me.acked[i] <= me.chosen, me.acked[i] = 0) }
}

/* paxos_load: a restart applies the log up to the highest hint. */
inline crash() {
    REACH(10, me.disk.hint < me.chosen, "reached: a restart forgets what was chosen\n");
    step_down(me); copy(me.mem, me.disk); me.chosen = 0; me.held = 0; me.config = 0; me.voters = 7;
    do :: me.chosen < me.disk.hint -> apply() :: else -> break od;
    assert(mine.config <= me.config); /* nobody is below its own promise */
    do /* Rows of the promised ballot are held again when its Accepts are repeated: at once. */
    :: me.held < SLOTS && me.mem.log.ballot[me.held] == me.mem.promised -> me.held++
    :: else -> break
    od;
    REACH(5, me.held > me.chosen, "reached: a row from before a restart is held again\n")
}

/* After every step: phase 1 may end, the disk may catch up, and Accepted may leave. */
inline end_step() {
    WHEN(me.role == CANDIDATE && (me.chosen >= me.known || BUG(no_fetch)), lead());
    WHEN(act == Sync || !LAGS, copy(me.disk, me.mem));
    WHEN(me.established && served < me.mem.promised, served = me.mem.promised); /* a reader */
    h = 0; /* Accepted(b, held) covers only what is durable, and so does the leader's own vote */
    do
    :: h < me.held && (BUG(accepted_early) || me.disk.log.ballot[h] == me.mem.log.ballot[h] &&
                                              me.disk.log.value[h] == me.mem.log.value[h]) -> h++
    :: else -> break
    od;
    for (m : 0 .. 2) {
        WHEN(node[m].role == LEADER && node[m].mem.promised == me.mem.promised &&
             me.disk.promised == me.mem.promised && h > node[m].acked[_pid] &&
             h > node[m].chosen && h <= node[m].held, node[m].acked[_pid] = h)
    }
    for (b : 1 .. BALLOTS) { /* forget messages that nobody can take any more */
        WHEN(node[0].disk.promised > b && node[1].disk.promised > b && node[2].disk.promised > b,
             term[b].told = 0; term[b].voters = 0; EACH_SLOT(i) { term[b].sent[i] = 0 })
    }
}

/* ---- the steps that are possible, each with its guard ---- */

#define STEP(action, ballot, other, guard) :: d_step { guard -> act = action; b = ballot; m = other }
#define ADMITS(n, b, c) (b >= n.mem.promised && (c <= n.config || BUG(unknown_voters))) /* rule 5 */
#define STAND(b, m) STEP(Stand, b, m, b <= BALLOTS && !term[b].used && b > me.mem.promised && \
    (term[b - 1].used || b == OLD + 1 || BUG(one_range)) && \
    (BUG(one_range) || (b > OLD) == me.config) && (me.voters >> _pid & 1) && \
    ADMITS(node[m], b, me.config) && QUORUM(1 << _pid | 1 << m, me.voters))
#define IN_BALLOT(b) STAND(b, 0) STAND(b, 1) STAND(b, 2) \
    STEP(Accept, b, 0, b <= BALLOTS && term[b].sent[0] != 0 && ADMITS(me, b, term[b].config) && \
        (b > me.mem.promised || me.role == FOLLOWER && me.held < SLOTS && term[b].sent[me.held] != 0))
/* A candidate fetches what its promiser knew, and a follower the way to a change of voters. */
#define CHANGED (KIND(decided[0]) == CHANGE || KIND(decided[1]) == CHANGE || KIND(decided[SLOTS - 1]) == CHANGE)
#define FETCH(m) STEP(Fetched, 0, m, node[m].chosen > me.chosen && \
    (me.role == CANDIDATE || me.role == FOLLOWER && !me.config && CHANGED))
#define MAY_PROPOSE (me.established && !me.ended && me.held < SLOTS)
#define TO(voters) STEP(Change, 0, voters, OLD < BALLOTS && MAY_PROPOSE && !me.config)

/* A step has two parts: choose an action whose guard holds, then carry it out. */
active [3] proctype member() {
    d_step { /* in the order 2, 1, 0, and nothing else happens before */
        term[0].told == 2 - _pid -> term[0].told++;
        WHEN(_pid == 0, me.role = LEADER; me.established = 1; mine.used = 1; mine.voters = 7)
    }
end: do :: atomic {
        term[1].used;
        if
        IN_BALLOT(1) IN_BALLOT(2) IN_BALLOT(3) IN_BALLOT(4) IN_BALLOT(5)
        STEP(Chosen, 0, 0, me.role == FOLLOWER && me.chosen < mine.told &&
             (me.chosen < me.held || BUG(learns_past_held) && me.mem.log.value[me.chosen] != 0))
        FETCH(0) FETCH(1) FETCH(2)
        STEP(Write, 0, 0, MAY_PROPOSE)
        TO(1) TO(2) TO(3) TO(6) TO(7) /* 7 stands for a replaced member; 4, 5 mirror 2, 3 */
        STEP(Count, 0, 0, me.role == LEADER && QUORUM(HOLDERS, mine.voters))
        STEP(Sync, 0, 0, LAGS)
        STEP(Crash, 0, 0, CRASHES)
        fi;
        d_step {
            if
            :: act == Stand -> stand()
            :: act == Accept -> accept()
            :: act == Chosen -> apply()
            :: act == Fetched -> fetched()
            :: act == Write || act == Change ->
                v = VALUE((act == Write -> WRITE : CHANGE), me.mem.promised, m); propose(v)
            :: act == Count -> count()
            :: act == Crash -> crash()
            :: act == Sync
            fi;
            end_step();
            act = 0; b = 0; m = 0; s = 0; i = 0; h = 0; v = 0; row = 0; dead = 0
        }
    } od
}
