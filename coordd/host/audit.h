/* audit.h - the audit log of this process (docs/operate/monitoring.md).
 *
 *   2027-01-09T10:00:00.120Z denied who=alice op=put path=/shop/stock list=/shop times=17
 *
 * Any thread may add an entry between audit_open and audit_close; at other times it is ignored.
 * Only the audit thread waits for the disk. Values are escaped as in log.h. */
#ifndef COORD_HOST_AUDIT_H
#define COORD_HOST_AUDIT_H

#include "coordd/contract/audit_entry.h"
#include "coordd/os/log.h"

/* `dir` is borrowed until audit_close. False if the thread cannot be created. */
bool audit_open(const char *dir);
/* Writes what is queued, and the pending counts. */
void audit_close(void);

void audit_write(enum audit_class class, const char *event, const struct log_field *fields,
                 size_t count);
/* Executes an EFFECT_AUDIT. */
void audit_write_effect(const struct effect *e);

#define AUDIT_FIELDS_(class, event, ...)                               \
    audit_write(class, event, (const struct log_field[]){__VA_ARGS__}, \
                sizeof((const struct log_field[]){__VA_ARGS__}) / sizeof(struct log_field))
#define AUDIT_ADMIN(event, ...)   AUDIT_FIELDS_(AUDIT_CLASS_ADMIN, event, __VA_ARGS__)
#define AUDIT_REFUSAL(event, ...) AUDIT_FIELDS_(AUDIT_CLASS_REFUSAL, event, __VA_ARGS__)

#endif
