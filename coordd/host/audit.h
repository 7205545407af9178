/* audit.h - the audit log of one cell (docs/operate/monitoring.md).
 *
 *   2027-01-09T10:00:00.120Z denied who=alice op=put path=/shop/stock list=/shop times=17
 *
 * Any thread may add an entry, and does not wait for the disk when it does. Values are escaped as
 * in log.h. */
#ifndef COORD_HOST_AUDIT_H
#define COORD_HOST_AUDIT_H

#include "coordd/contract/audit_entry.h"
#include "coordd/os/log.h"

struct audit;

/* Starts the thread that writes the audit log in `dir`, which is borrowed until audit_close.
 * Returns NULL if the thread cannot be created. */
struct audit *audit_open(const char *dir);
/* Writes the queued lines and the pending counts, stops the thread and frees `audit`. Accepts
 * NULL. */
void audit_close(struct audit *audit);

void audit_write(struct audit *audit, enum audit_class class, const char *event,
                 const struct log_field *fields, size_t count);
/* Queues the audit entry that an EFFECT_AUDIT carries. */
void audit_write_effect(struct audit *audit, const struct effect *e);

#define AUDIT_FIELDS_(audit, class, event, ...)                               \
    audit_write(audit, class, event, (const struct log_field[]){__VA_ARGS__}, \
                sizeof((const struct log_field[]){__VA_ARGS__}) / sizeof(struct log_field))
#define AUDIT_ADMIN(audit, event, ...) AUDIT_FIELDS_(audit, AUDIT_CLASS_ADMIN, event, __VA_ARGS__)
#define AUDIT_REFUSAL(audit, event, ...) \
    AUDIT_FIELDS_(audit, AUDIT_CLASS_REFUSAL, event, __VA_ARGS__)

#endif
