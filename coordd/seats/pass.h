/* pass.h - asks the seats of a cell, on the network thread: all of them for their reports,
 * or the leader to rejoin. One of the two is under way at a time. */
#ifndef COORD_SEATS_PASS_H
#define COORD_SEATS_PASS_H

#include "coordd/net/resolver.h"
#include "coordd/rpc/unary.h"
#include "coordd/seats/rule/seat.h"
#include "coordd/settings/config.h"

enum { PASS_WHY_BYTES = 160 }; /* a longer reason is cut */

struct pass_seat {
    struct resolver *resolver; /* owned */
    struct unary *call;        /* owned; NULL: none is under way */
    uint32_t calls_count;
    char why[PASS_WHY_BYTES]; /* it was silent */
};

struct pass {
    const struct serve_config *config; /* borrowed */
    struct port_cell *cell;            /* borrowed */
    uint64_t settings;                 /* the hash that all seats must share */
    struct pass_seat seats[SEATS_MAX];
    struct seat_report reports[SEATS_MAX];
};

/* From now on the port answers other seats with what `report` writes; false: it stays silent. */
void pass_init(struct pass *p, const struct serve_config *config, struct port_cell *cell,
               unary_handler *report, void *context);
/* Also cancels the calls. Accepts a zeroed one. */
void pass_release(struct pass *p);
void pass_put_report(const struct pass *p, const struct seat_report *own, struct buffer *bytes);

void pass_begin(struct pass *p);
/* True once `reports` is complete. */
bool pass_poll(struct pass *p);
/* Whether a silent seat may only lack its lookup, or a call at another address of its name. */
bool pass_is_hasty(const struct pass *p);
/* Lists the seats in `mask` and what they answered, for the log. */
void pass_describe(const struct pass *p, uint32_t mask, char *text, size_t text_bytes);

struct rejoin_answer {
    enum err status; /* ERR_UNAVAILABLE also for no answer */
    char why[SETTINGS_WHY_BYTES];
    struct cell_config list;
};
void pass_begin_rejoin(struct pass *p, uint32_t leader, uint64_t incarnation);
bool pass_poll_rejoin(struct pass *p, uint32_t leader, struct rejoin_answer *ret);

#endif
