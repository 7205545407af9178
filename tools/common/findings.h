/* findings.h - judges the health of a cell: what is wrong, and what mends it. Pure. */
#ifndef COMMON_FINDINGS_H
#define COMMON_FINDINGS_H

#include "tools/common/json.h"

enum {
    FINDINGS_LAG_SLOTS = 1000,
    FINDINGS_SYNC_US = 100 * 1000,
    FINDINGS_CLOCK_MS = 2000,
    FINDINGS_DISK_PERCENT = 90, /* in use, with less than FINDINGS_DISK_GIB free */
    FINDINGS_DISK_GIB = 5,
    FINDINGS_FILES_PERCENT = 70,  /* a low limit refuses clients from 75 % */
    FINDINGS_QUOTA_PERCENT = 90,  /* also of the state's limit */
    FINDINGS_TRIPS_PER_LEASE = 3, /* a link that allows fewer is slow */
    FINDINGS_NEARER_US = 5000,    /* a better leader saves half of the round trip, and this much */
    FINDINGS_TEXT_BYTES = 1536,   /* a longer text is cut */
};

/* A bare `coordd serve` would lack the settings of a packaged server, such as TLS. */
#define FINDINGS_START "'systemctl restart coordd' or the usual 'coordd serve'"

/* Returns the remedy if the cause (cause.h) says that a server runs, but is an empty seat or does
 * not admit this client. Otherwise it returns NULL. */
const char *findings_for_refusal(unsigned cause);

struct finding {
    bool critical;        /* clients are refused already, or the next failure stops the cell */
    bool remark;          /* it may be intended, so the cell counts as healthy */
    const char *check;    /* constant; scripts rely on it */
    uint32_t member;      /* 0: the whole cell */
    char *cause, *remedy; /* owned */
};

/* Begins as zeros. */
struct findings {
    struct finding *list; /* owned; the critical ones first */
    size_t count;
};

/* What passes by itself, such as lag or a late answer, counts only if `earlier` shows it too.
 * `earlier` may be NULL. */
void findings_of_status(struct findings *f, const coord_status *status, const coord_status *earlier,
                        int64_t now_unix_ms);
/* Whether a member answered in neither look, and the leader has not heard it in the `apart_ms`
 * between them, but still takes it to be alive. It hangs, or its heartbeat is not due yet. */
bool findings_are_premature(const coord_status *status, const coord_status *earlier,
                            uint64_t apart_ms);
/* The part of findings_of_status on members that answer but do not count, and on links. */
void findings_of_quorum(struct findings *f, const coord_status *status,
                        const coord_status *earlier);
/* The part on clients whose certificates end soon. */
void findings_of_clients(struct findings *f, const coord_status *status);
/* Adds the members that this client has seen outvoted, unless `f` names them already. Returns
 * whether the status has any. */
bool findings_of_outvoted(struct findings *f, const coord_status *status);
void findings_of_cells(struct findings *f, const coord_cell_listing *listing);
void findings_of_quotas(struct findings *f, const coord_quota_listing *listing);

/* Each of these two formats is printf's. findings_remedy completes the finding that was returned.
 */
__attribute__((format(printf, 5, 6))) struct finding *findings_add(struct findings *f,
                                                                   bool critical, const char *check,
                                                                   uint32_t member,
                                                                   const char *format, ...);
__attribute__((format(printf, 2, 3))) void findings_remedy(struct finding *f, const char *format,
                                                           ...);

/* Adds the array "findings". */
void findings_add_json(cJSON *object, const struct findings *f);
void findings_release(struct findings *f);
/* Warns if the two clocks of a machine run at different rates. Member 0 is this machine. */
void findings_of_skew(struct findings *f, uint32_t member, int64_t ppm);

#endif
