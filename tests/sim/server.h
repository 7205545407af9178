/* server.h - one server: a real replica, its disk, its clock, and the driver's
 * part of the contract (coordd/contract/effects.h).
 *
 * A server that is down has no replica; everything sent to it is lost. A paused one
 * (SIGSTOP, a long stall) takes what arrives meanwhile when it goes on, all at
 * the late hour. A step takes time by its work, and input waits meanwhile. */
#ifndef TESTS_SIM_SERVER_H
#define TESTS_SIM_SERVER_H

#include <stdbool.h>

#include "coordd/replica/replica.h"
#include "tests/sim/check_timers.h"
#include "tests/sim/clock.h"
#include "tests/sim/disk.h"
#include "tests/sim/net.h"
#include "tests/sim/saver.h"

struct sim;

/* An event without its time. */
struct server_input {
    enum replica_event_kind kind;
    uint32_t peer;
    enum replica_link link;
    uint64_t sequence, token, stream, slot;
    bool last, low;
    uint64_t room;
    enum replica_stream_kind stream_kind;
    const char *principal;     /* constant */
    struct log_entry *entries; /* with references */
    uint32_t entries_count;
    struct blob *bytes, *about;
};

enum server_death { SERVER_CRASH, SERVER_POWER_CUT };
enum server_file { SERVER_LOG, SERVER_STATE, SERVER_FILES };

/* Where one dies that was told to: the narrow places that chance alone seldom hits. */
enum server_moment {
    SERVER_NEVER,
    SERVER_IN_STEP,       /* at a random effect of the next step that has some */
    SERVER_AT_COMMIT,     /* something is durable in the log, and nobody knows */
    SERVER_AT_CHECKPOINT, /* the same, of a checkpoint */
};

struct server {
    struct sim *sim; /* borrowed */
    uint32_t index, id;
    bool has_directory;                    /* false before it joins, and once that is lost */
    bool halting;                          /* the step under way ends the process: it was removed */
    uint64_t old_ballot;                   /* the last in which it stood with the old program */
    uint32_t port;                         /* it listens at "sim:PORT" */
    uint32_t peer_ports[NET_REPLICAS_MAX]; /* where its transport dials each server; 0: unlisted */
    struct replica_config config;
    struct replica *replica; /* owned; NULL while down */
    void *other;             /* in its place, of a variant (variant.h) */
    struct clock clock;
    struct disk disk;
    struct saver saver;
    struct blob *positions; /* owned: the last EFFECT_SAVE_POSITIONS, or NULL */
    struct effects effects;
    uint32_t life;        /* rises with each start: what was queued for an older one is void */
    uint64_t wake_number; /* of the TIME event that is wanted */
    bool paused;
    int64_t busy_until_ns; /* its steps so far take until then */
    uint64_t pause_number;
    int64_t paused_at_ns;       /* by its own clock */
    struct server_input *inbox; /* owned, with what is in it; used while paused or busy */
    uint32_t inbox_count, inbox_capacity;
    enum server_moment doom; /* armed */
    enum server_death death;
    int64_t restart_after_ns; /* of the armed death; negative: stays down */
    bool pauses_in_step;      /* armed: at a random effect of the next step that has some */
    int64_t pause_ns;         /* of the armed pause */
    uint32_t effects_done;    /* while paused in a step: of `effects` */
    bool effects_left;
    bool is_late;           /* what it does now it should have done before a pause */
    uint32_t failing_syncs; /* bits: the next of that file fails */
    bool disk_busy, disk_full, disk_told_full, saver_busy;
    uint32_t reserve; /* so many transactions a full disk still takes */
    bool disk_scarce; /* it would be full soon: all is still written */
    bool low_told;    /* it has begun to use them, and the replica knows */
    uint64_t room_told;
    uint32_t slow_log_us, slow_state_us;    /* more than other servers' at most */
    int64_t stalled_until_ns[SERVER_FILES]; /* by file */
    int64_t disk_spoke_ns; /* when its log last said something, or was owed nothing */
    int64_t troubled_ns;   /* when it last was no sound follower of the leader (check_stall.c) */
    int64_t unjudged_ns;   /* when it last did not serve, so that nobody judged its followers */
    int64_t hung_ns;       /* when it last took its own disk for hung; 0: never */
    int64_t stays_ns;      /* until then it must go on leading (ST3) */
    bool was_handing_over; /* before its last step */
    struct {
        int64_t since_ns, until_ns, each_ns; /* of its log */
    } slow_syncs;
    bool is_sick; /* from healing on it is one of those that fail */
    bool was_serving, was_lost;
    bool lacks_lease;   /* all that its last step sends to clients was decided without the lease */
    bool flipped;       /* its state may be wrong: what it is, is not judged */
    bool marks, caught; /* the state that it saves, or has saved, says so: it is quarantined */
    uint64_t wrong_from, wrong_to;     /* its states behind these slots may be: [from, to); it
                                          may be quarantined only if there are any */
    struct replica_view view;          /* after the last step */
    const struct blob *judged_message; /* the last one of this step; only compared */
    uint64_t judged_slot;              /* rows up to it were compared in this life (truth_rows) */
    uint64_t past_slot;                /* at which check_past has last read its past */
    struct timers_check timers;
};

void server_init(struct sim *s, uint32_t index);
void server_release(struct server *n);
/* server_boot.c */
void server_start(struct server *n);
/* Dies at once, and starts again after restart_after_ns unless that is negative. */
void server_die(struct server *n, enum server_death death, int64_t restart_after_ns);
/* server_pause.c */
void server_pause(struct server *n, int64_t for_ns);
void server_resume(struct server *n);
/* Takes over nothing: references in `input` stay the caller's. */
void server_take(struct server *n, const struct server_input *input);
static inline bool server_is_up(const struct server *n)
{
    return n->replica != NULL || n->other != NULL;
}
static inline bool server_is_paused(const struct server *n)
{
    return n->paused;
}
/* server_disk.c: the disk has got full, or not full any more. */
void server_space_changed(struct server *n);
/* server_disk.c: something was handed over, or finished. */
void server_disk_go_on(struct server *n);
/* server_saver.c: the same, of checkpoints. */
void server_saver_go_on(struct server *n);
/* It was told to die at this moment, and does. */
bool server_is_doomed(struct server *n, enum server_moment at);

/* server_wrong.c: one bit of its state is turned, if the others are enough without it;
 * its state, as the last step left it; whether a message has some of a wrong one. */
void server_flip(struct server *n);
void server_judge_state(struct server *n, bool was_quarantined);
/* A checkpoint is handed over to its end; is durable. */
void server_commits_state(struct server *n);
void server_saved_state(struct server *n);
bool server_gives_wrong_state(const struct server *n, struct slice message);

/* server_damage.c: a row or record of it rots; what it finds of that when it starts. */
void server_rot(struct server *n);
void server_find_damage(struct server *n);
void server_lose_state(struct server *n, const char *why);
/* The others would be enough without what it has. */
bool server_may_lose(const struct server *n);
/* The process ends itself, and is started again. */
void server_ends(struct server *n, const char *why);
/* True if this sync was to fail: then it has ended. */
bool server_sync_fails(struct server *n, enum server_file file);

/* ---- server_member.c ---- */

/* A port is the member's id, plus this for each move. */
enum { SERVER_PORT_STEP = 100, SERVER_ADDRESS_BYTES = 16 };
void server_format_address(char out[SERVER_ADDRESS_BYTES], uint32_t port);
uint32_t server_parse_port(const char *address); /* 0: malformed */
/* The index of the server with this port, or NET_NOBODY. */
uint32_t server_at(const struct sim *s, uint32_t port);
/* It has a directory and is not removed. */
bool server_is_member(const struct server *n);
/* After healing: a member that is not one of those that stay faulty. */
bool server_is_sound(const struct sim *s, uint32_t id);
struct server *server_draw_member(struct sim *s, struct prng *random);
/* What `coordd init` and `coordd join` do. The second also starts the server. */
void server_found(struct server *n);
void server_join(struct sim *s, uint32_t id, const struct cell_config *list);
/* Hands the replica's list to the transport. */
void server_list_peers(struct server *n);
void server_halt_removed(struct server *n);
/* Restarts it with the other program, if its disk allows that. */
void server_switch_program(struct server *n);
/* The old program is today's code at the level before the latest. */
enum { SERVER_OLD_LEVEL = LEVEL_LATEST - 1 };
static inline bool server_is_old(const struct server *n)
{
    return n->config.level < LEVEL_LATEST;
}

const struct state *server_state(const struct server *n);
/* Believes, by its own clock, that nobody else leads. */
bool server_has_lease(const struct server *n);

#endif
