/* audit_entry.c - see audit_entry.h. */
#include "coordd/contract/audit_entry.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

struct buffer audit_entry_begin(const char *prefix, const char *event, const char *who)
{
    struct buffer entry = BUFFER_INIT;

    buffer_put(&entry, prefix, strlen(prefix));
    for (; *event != '\0'; event++)
        buffer_put_u8(&entry, (uint8_t)(*event == '_' ? '-' : *event));
    buffer_put_u8(&entry, 0);
    audit_entry_text(&entry, "who", who);
    return entry;
}

void audit_entry_text(struct buffer *entry, const char *key, const char *value)
{
    if (value == NULL || value[0] == '\0')
        return;
    buffer_put(entry, key, strlen(key) + 1);
    buffer_put(entry, value, strlen(value) + 1);
}

void audit_entry_number(struct buffer *entry, const char *key, uint64_t value)
{
    char text[24];

    (void)snprintf(text, sizeof text, "%" PRIu64, value);
    audit_entry_text(entry, key, text);
}

void audit_entry_end(struct buffer *entry, enum audit_class class, struct effects *out)
{
    struct effect *e = effects_add(out, EFFECT_AUDIT);

    e->number = class;
    e->bytes = blob_copy(buffer_slice(entry));
    buffer_release(entry);
}
