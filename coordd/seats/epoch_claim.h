/* epoch_claim.h - applies rule/epoch.h to one server: builds its report, chooses whom to ask, and
 * explains the decision. The caller opens and closes the host. On the network thread. */
#ifndef COORD_SEATS_EPOCH_CLAIM_H
#define COORD_SEATS_EPOCH_CLAIM_H

#include "coordd/host/host.h"
#include "coordd/seats/epoch_poll.h"

/* Clients show only 160 bytes of the text, which is too little for the remedies. */
#define EPOCH_COPY_TEXT(obstacle)                                          \
    "vote withheld: this data directory is a copy, and " obstacle "; see " \
    "\"Copies of all directories\" in the manual"

/* The owner zeroes this struct, and sets the first group of fields. */
struct epoch_claim {
    struct host *host;                 /* borrowed */
    const struct serve_config *config; /* borrowed */
    bool is_misplaced;                 /* see seat_is_misplaced */
    uint64_t later_epoch;              /* see later_epoch_find; taken by epoch_claim_begin */

    struct epoch_poll epoch_poll;
    struct cell_config listed; /* the member list at the last look */
    bool has_host;             /* true from epoch_claim_begin to epoch_claim_pause */
    bool has_rival;
    /* knows_served: the epoch is marked as served. has_told_served: a round of questions has told
     * the others so, or the mark was there at epoch_claim_begin. */
    bool knows_served, has_told_served;
    int64_t listened_ns, look_ns, kept_ns, led_until_ns, tell_ns;
    char text[RPC_WHY_BYTES]; /* the conflict, or another reason not to vote; or "" */
};

static inline bool epoch_claim_votes(const struct epoch_claim *c)
{
    return c->epoch_poll.own.report.stance == STANCE_VOTES;
}

void epoch_claim_listen(struct epoch_claim *c, struct port_cell *cell);
/* Starts the claim. Call it when the host has been loaded. */
void epoch_claim_begin(struct epoch_claim *c);
/* Call this before the host is closed. Later reports carry this stance. */
void epoch_claim_pause(struct epoch_claim *c, enum epoch_stance stance);
/* Forgets the epoch. Call this after epoch_claim_pause, when the directory is empty. */
void epoch_claim_forget(struct epoch_claim *c);

/* These two functions need a loaded host. After EPOCH_TAKE_STANCE, epoch_claim_votes says whether
 * the host should be open. */
enum epoch_move epoch_claim_step(struct epoch_claim *c, int64_t now_ns);
int64_t epoch_claim_wake_at_ns(const struct epoch_claim *c);

/* Adds this server's report to `answer`, whose `standing` the caller provides. Records the asker's
 * report if request->of_operator. */
void epoch_claim_answer(struct epoch_claim *c, const struct unary_request *request,
                        Coord__V1__SeatReport *answer, bool *ret_may_be_empty);
/* Returns the report of a server that has a leader and was heard in the last seconds, or NULL. */
const struct epoch_poll_entry *epoch_claim_find_led(const struct epoch_claim *c);

#endif
