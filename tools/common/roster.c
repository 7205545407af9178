/* roster.c - see roster.h. */
#include "tools/common/roster.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "tools/common/units.h"

/* Appends a phrase, after the separator unless the text is empty. */
__attribute__((format(printf, 3, 4))) static void add(char *text, const char *separator,
                                                      const char *format, ...)
{
    size_t length = strlen(text);
    if (length > 0)
        snprintf(text + length, ROSTER_TEXT_BYTES - length, "%s", separator);
    length = strlen(text);
    va_list list;
    va_start(list, format);
    vsnprintf(text + length, ROSTER_TEXT_BYTES - length, format, list);
    va_end(list);
}

const coord_member_info *roster_find(const coord_member_list *list, uint32_t id)
{
    for (size_t i = 0; i < list->count; i++)
        if (list->members[i]->id == id)
            return list->members[i];
    return NULL;
}

/* In one zone, or in all if it is NULL. */
static size_t voters_in(const coord_member_list *list, const char *zone)
{
    size_t count = 0;
    for (size_t i = 0; i < list->count; i++)
        count += list->members[i]->role == COORD_ROLE_VOTER &&
                 (zone == NULL || strcmp(list->members[i]->zone, zone) == 0);
    return count;
}

size_t roster_voters_count(const coord_member_list *list)
{
    return voters_in(list, NULL);
}

const char *roster_role(const coord_member_info *m)
{
    static const char *const names[] = {"unknown", "invited", "learner", "voter", "leaving"};
    return names[(size_t)m->role < sizeof(names) / sizeof(names[0]) ? m->role : 0];
}

const char *roster_pending(const coord_member_info *m)
{
    static const char *const names[] = {"", "promote", "remove", "demote"};
    return (size_t)m->pending < sizeof(names) / sizeof(names[0]) ? names[m->pending] : "unknown";
}

static void add_health(const coord_member_list *list, const coord_member_info *m, char *text)
{
    char time[UNITS_TIME_BYTES];
    if (m->role == COORD_ROLE_INVITED && m->invited_until_ms == 0) {
        add(text, ", ", "has not joined, and no client is served until it has");
    } else if (m->role == COORD_ROLE_INVITED) {
        units_format_time(m->invited_until_ms, time);
        add(text, ", ", "may join until %s", time);
    } else if (!list->from_leader) {
        if (m->stored_level == 0)
            add(text, ", ", "unreachable");
    } else if (!m->alive) {
        units_format_span(m->silent_ms, time);
        add(text, ", ", "no answer for %s", time);
    } else if (!m->ready) {
        add(text, ", ", "catching up");
    }
}

void roster_note(const coord_status *status, const coord_member_info *m,
                 char text[ROSTER_TEXT_BYTES])
{
    text[0] = '\0';
    if (m->seat != m->id || status->list->memory)
        add(text, ", ", "seat %" PRIu32, m->seat);
    if (m->id == status->leader || m->id == status->unreachable_leader)
        add(text, ", ", "leads");
    if (m->lied)
        add(text, ", ", "lied");
    if (m->replaces != 0)
        add(text, ", ", "replaces %" PRIu32, m->replaces);
    else if (m->pending != COORD_PENDING_NONE)
        add(text, ", ", "%s pending", roster_pending(m));
    else if (m->role == COORD_ROLE_LEARNER)
        add(text, ", ", "spare");
    add_health(status->list, m, text);
    if (m->zone[0] != '\0')
        add(text, ", ", "zone %s", m->zone);
    if (m->priority != 0)
        add(text, ", ", "priority %" PRIu32, m->priority);
}

uint32_t roster_level_offered(const coord_member_list *list)
{
    uint32_t level = list->level;
    for (size_t i = 0; i < list->count; i++)
        if (list->members[i]->program_level > level)
            level = list->members[i]->program_level;
    return level;
}

bool roster_holds_level_back(const coord_member_list *list, const coord_member_info *m)
{
    uint32_t offered = roster_level_offered(list);
    return offered > list->level && m->role != COORD_ROLE_INVITED && m->program_level < offered;
}

void roster_level(const coord_member_list *list, char text[ROSTER_TEXT_BYTES])
{
    char holders[ROSTER_TEXT_BYTES] = "", span[UNITS_TIME_BYTES];
    uint32_t offered = roster_level_offered(list);
    for (size_t i = 0; i < list->count; i++) {
        const coord_member_info *m = list->members[i];
        if (roster_holds_level_back(list, m))
            add(holders, ", ", "%" PRIu32 " (%s)", m->id,
                m->program_level == 0 ? "unreachable" : "older program");
    }
    snprintf(text, ROSTER_TEXT_BYTES, "%" PRIu32, list->level);
    if (holders[0] != '\0')
        add(text, "; ", "level %" PRIu32 " is held back by %s", offered, holders);
    else if (offered > list->level)
        add(text, "; ", "all members support level %" PRIu32, offered);
    units_format_span(list->level_rise_ms, span);
    if (list->level_hold && offered == list->level)
        add(text, "; ",
            "no member supports a higher one, and after an upgrade it stays on hold until "
            "'coordctl level raise'");
    else if (list->level_hold)
        add(text, "; ", "on hold until 'coordctl level raise'");
    else if (list->level_rise_ms != 0)
        add(text, "; ", "rises in %s", span);
}

const char *roster_critical_zone(const coord_member_list *list, size_t *ret_count)
{
    size_t voters = roster_voters_count(list);
    for (size_t i = 0; i < list->count && voters > 1; i++) {
        const char *zone = list->members[i]->zone;
        if (zone[0] != '\0' && 2 * voters_in(list, zone) >= voters) {
            *ret_count = voters_in(list, zone);
            return zone;
        }
    }
    return NULL;
}
