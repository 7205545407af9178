/* audit_entry.h - one entry of the audit log, as EFFECT_AUDIT carries it.
 *
 * An entry is a series of NUL-terminated strings: the event, then keys and values in turn. They are
 * not escaped. Pure. */
#ifndef COORD_CONTRACT_AUDIT_ENTRY_H
#define COORD_CONTRACT_AUDIT_ENTRY_H

#include "coordd/contract/effects.h"

enum audit_class {
    AUDIT_CLASS_ADMIN,   /* has a file and queue space that the other classes cannot use */
    AUDIT_CLASS_WRITE,   /* ordinary use, such as a kept lock, or a write with audit = all */
    AUDIT_CLASS_REFUSAL, /* anybody can cause it, so it is coalesced and rate limited */
};

/* Begins an entry whose event is `prefix` followed by `event`. Underscores in `event` become
 * dashes. */
struct buffer audit_entry_begin(const char *prefix, const char *event, const char *who);
/* Appends a key and its value, unless the value is NULL or empty. */
void audit_entry_text(struct buffer *entry, const char *key, const char *value);
void audit_entry_number(struct buffer *entry, const char *key, uint64_t value);
/* Adds the entry to `out` as an EFFECT_AUDIT, and releases the entry. */
void audit_entry_end(struct buffer *entry, enum audit_class class, struct effects *out);

#endif
