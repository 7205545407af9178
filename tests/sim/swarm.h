/* swarm.h - what this run is like: sizes, rates, and which faults exist at all.
 *
 * Every run draws its own (Groce et al. 2012, "Swarm testing"): a fault that is
 * always on hides what only shows when it is off. A value of 0 turns a kind of
 * fault off. `_every_ms` are mean intervals, `_ppm` chances in a million. */
#ifndef TESTS_SIM_SWARM_H
#define TESTS_SIM_SWARM_H

#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>

enum { SWARM_REGIONS_MAX = 5, SWARM_REGION_TRIP_MS_MIN = 70, SWARM_REGION_TRIP_MS_MAX = 250 };

struct swarm {
    /* the cell */
    uint32_t members, lease_ms, rate_ppm, log_keep_entries;
    uint32_t firm_ms,
        whole_grants_mask; /* by server: it asks for grants that are firm throughout */
    uint32_t checkpoint_slots, checkpoint_step_bytes, log_keep_slots, transfer_bytes;
    uint32_t log_unapplied_entries, promise_entries, pipeline_commands;
    uint32_t compare_ms;
    uint32_t turn_work; /* the budget; 0: the default, which these few clients never spend */
    uint32_t work_ns;   /* that a unit of work takes */
    /* the run */
    uint32_t calls, fault_ms, faults_from_start, dead_at_end;
    /* clients */
    uint32_t zookeeper_clients; /* in place of the native ones */
    uint32_t hosts, clients, ttl_min_ms, ttl_max_ms, grace_ms, think_ms, outstanding;
    uint32_t deadline_ms, hold_ms, lock_delay_ms, lock_paths, data_paths;
    uint32_t transient_ppm; /* of lock requests */
    uint32_t semaphore_ppm; /* of lock requests; in such runs, plain locks also create nodes */
    uint32_t history_bytes; /* kept for watches that come back; 0: all */
    uint32_t large_ppm, large_bytes; /* of contents */
    uint32_t burst;                  /* writes at once, now and then; 0: never */
    uint32_t adopt_ppm;              /* of sessions whose process died: another goes on with them */
    uint32_t witness_ppm;            /* of new sessions */
    uint32_t weight_put, weight_put_if, weight_put_guarded, weight_create, weight_ephemeral,
        weight_delete, weight_get, weight_list, weight_check, weight_lock, weight_shared,
        weight_try, weight_elect, weight_watch, weight_unwatch, weight_give_up, weight_close,
        weight_execute, weight_expire, weight_transaction, weight_sequential, weight_force,
        weight_kill, weight_step_down;
    uint32_t quorum_ppm, stale_ppm; /* of reads */
    uint32_t cached_ppm;            /* how much clients care for what they keep */
    uint32_t alone_ppm;             /* of links: KeepAlives go on the session's stream */
    uint32_t set_list_ppm; /* of calls without a session; 0: one principal and no access lists */
    /* network */
    uint32_t width_bytes_ms;        /* of links between replicas; 0: all goes at once */
    uint32_t client_width_bytes_ms; /* of clients' streams; likewise */
    uint32_t sites;   /* 0: none. Servers of one site are much nearer to each other than delay_us */
    uint32_t regions; /* 0: none. Servers of different regions are a round trip apart, which each
                         pair draws up to region_trip_ms, and splits unequally between its ways */
    uint32_t region_trip_ms, reroute_every_ms;
    uint32_t delay_us, delay_spread_us, tail_ppm, tail_us;
    uint32_t loss_ppm, duplicate_ppm, reorder_ppm, reorder_us, merge_ppm;
    uint32_t silence_ms, reconnect_ms, client_silence_ms;
    uint32_t late_ppm, late_ms;                 /* of messages of sessions */
    uint32_t lag_bytes, slow_every_ms, slow_ms; /* clients that read slowly */
    uint32_t cut_every_ms, cut_ms, one_way_ppm, isolate_ppm, client_cut_every_ms;
    uint32_t reset_ppm; /* of partitions: only the other side sees its links break, at once */
    uint32_t flap_every_ms, flap_times, flap_ms;
    /* disks */
    uint32_t commit_us, commit_spread_us, stall_every_ms, stall_ms, full_every_ms, full_ms;
    uint32_t slow_syncs_every_ms,
        slow_sync_ms;                        /* of many disks; servers have no other fault then */
    uint32_t quick_sync_ppm;                 /* of the syncs of such a disk: they are not slow */
    uint32_t full_all_ppm;                   /* of these: all disks at once */
    uint32_t reserve_commits;                /* that a full disk still takes; 0: none */
    uint32_t scarce_ppm;                     /* of them: it will be full, and takes all so far */
    uint32_t room_bytes;                     /* for a checkpoint, then */
    uint32_t checkpoint_full_ppm;            /* of the pieces of checkpoints: there is no space */
    uint32_t slow_log_us, slow_state_us;     /* more, of some servers' log or checkpoint */
    uint32_t lose_state_ppm, damage_log_ppm; /* of restarts */
    uint32_t flip_every_ms;                  /* of one bit of one state, once in a run */
    uint32_t alone_when_wrong_ppm;           /* of such members: starts again, and hears nobody */
    uint32_t rot_every_ms, sync_fail_every_ms, torn_ppm;
    uint32_t spans;   /* reads form commands that share a confirmation */
    uint32_t follows; /* clients fetch values from any server, from this one of each second on; 0:
                         none */
    /* clocks */
    uint32_t trusts_clocks, distrusts_clocks; /* the setting trust_clocks is 1, or 0 */
    uint32_t freezes; /* a paused server's clock stands still; it needs wild_clocks */
    uint32_t clock_ppm, turn_every_ms, wall_jump_every_ms, late_us;
    uint32_t leap_every_ms, leap_ms; /* only with: */
    uint32_t wild_clocks;            /* they break the bound: what rests on it is not judged */
    uint32_t age_days;               /* at least; 0: the cell is new (age.h) */
    /* processes */
    uint32_t crash_every_ms, power_every_ms, blackout_every_ms, restart_ms;
    uint32_t crash_in_step_ppm, crash_at_commit_ppm; /* of these deaths */
    uint32_t crash_at_checkpoint_ppm;                /* of checkpoints */
    uint32_t pause_every_ms, pause_ms, pause_in_step_ppm, client_pause_every_ms, client_pause_ms,
        client_crash_every_ms;
    uint32_t leader_bias_ppm; /* chance that a fault looks for the leader */
    /* members and levels */
    uint32_t command_every_ms;       /* of the operator; 0: there is none */
    uint32_t commands_mask;          /* the kinds that it uses */
    uint32_t voters_min, listed_max; /* it asks for no fewer voters, and no more members */
    uint32_t old_programs;           /* at most so many at a time */
    uint32_t level_hold, level_after_ms;
    uint32_t program_every_ms, outage_every_ms;
    uint32_t lose_directory_ppm;  /* of outages */
    uint32_t change_blackout_ppm; /* of the promises in a configuration without a barrier */
    uint32_t change_fault_ppm;    /* of the rows with a list that is not chosen: its leader fails */
};

void swarm_draw(struct swarm *s, uint64_t seed);
/* The same without regions and slow storage, which a Byzantine cell does not promise to bear. */
void swarm_draw_common(struct swarm *s, uint64_t seed);
/* One "name value" pair after the other, the zeros of faults that are off too. */
void swarm_print(const struct swarm *s, FILE *out);

/* A lease is worth nothing with wild clocks. Frozen leaders that trust theirs are judged all the
 * same: no seed draws them, and a test shows with them that the checks find an old read. */
static inline bool swarm_excuses_old_reads(const struct swarm *s)
{
    return s->wild_clocks != 0 && s->trusts_clocks != 0 && s->freezes == 0;
}

#endif
