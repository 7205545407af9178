/* standing.c - see standing.h. */
#include "tools/common/standing.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "tools/common/kind.h"
#include "tools/common/roster.h"

__attribute__((format(printf, 2, 3))) static void add(char *text, const char *format, ...)
{
    size_t length = strlen(text);
    va_list list;
    va_start(list, format);
    vsnprintf(text + length, STANDING_BYTES - length, format, list);
    va_end(list);
}

static bool is_reached(const coord_member *m)
{
    return strcmp(m->role, "unreachable") != 0;
}

static size_t reached_count(const coord_status *status)
{
    size_t count = 0;
    for (size_t i = 0; i < status->members_count; i++)
        count += is_reached(&status->members[i]);
    return count;
}

size_t standing_quorum(const coord_status *status)
{
    size_t majority = status->members_count / 2 + 1, least = kind_of(status->list)->working_min;
    return majority > least ? majority : least;
}

/* Three members of a Byzantine cell may name a leader that can decide nothing. */
static bool lacks_four(const coord_status *status)
{
    return reached_count(status) < kind_of(status->list)->working_min + status->cut_off_count;
}

bool standing_serves(const coord_status *status)
{
    return status->leader != 0 && status->awaited_count == 0 && !lacks_four(status);
}

static bool lacks_link(const coord_member_info *m, uint32_t to)
{
    for (size_t i = 0; i < sizeof m->unlinked / sizeof *m->unlinked; i++)
        if (m->unlinked[i] == to)
            return true;
    return false;
}

struct mesh standing_mesh(const coord_status *status)
{
    struct mesh mesh = {0};
    size_t count =
        status->members_count < FITNESS_MEMBERS_MAX ? status->members_count : FITNESS_MEMBERS_MAX;
    for (size_t i = 0; i < count; i++) {
        const coord_member *m = &status->members[i];
        const coord_member_info *listed = roster_find(status->list, m->id);
        if (listed == NULL || !is_reached(m) || m->crowded || listed->lied || listed->unfit != NULL)
            continue;
        mesh.counting |= 1u << i;
        for (size_t k = 0; k < count; k++)
            mesh.unlinked[i] |= (uint32_t)lacks_link(listed, status->members[k].id) << k;
    }
    return mesh;
}

int standing_failures_tolerated(const coord_status *status, uint32_t also)
{
    struct mesh mesh = standing_mesh(status);
    mesh.counting |= also;
    return mesh_failures_tolerated(&mesh, (uint32_t)standing_quorum(status));
}

/* The members with the same reason as the one at `first`; nothing if that is another's turn. */
static void add_reason(const coord_status *status, size_t first, bool *is_begun, char *text)
{
    const char *why = status->members[first].unreached;
    for (size_t i = 0; i < first; i++)
        if (!is_reached(&status->members[i]) && strcmp(status->members[i].unreached, why) == 0)
            return;
    add(text, "%s%s: ", *is_begun ? "; " : "", why[0] != '\0' ? why : "not asked");
    *is_begun = true;
    for (size_t i = first; i < status->members_count; i++) {
        const coord_member *m = &status->members[i];
        if (!is_reached(m) && strcmp(m->unreached, why) == 0)
            add(text, "%s%s", i > first ? ", " : "", m->address);
    }
}

static void add_unreached(const coord_status *status, size_t reached, char *text)
{
    bool is_begun = false;
    add(text, "%zu of %zu servers cannot be reached (", status->members_count - reached,
        status->members_count);
    for (size_t i = 0; i < status->members_count; i++)
        if (!is_reached(&status->members[i]))
            add_reason(status, i, &is_begun, text);
    add(text, "); ");
}

static const char *address_of(const coord_status *status, uint32_t id)
{
    for (size_t i = 0; i < status->members_count; i++)
        if (status->members[i].id == id)
            return status->members[i].address;
    return "";
}

static void add_awaited(const coord_status *status, char *text)
{
    add(text, "the cell is not founded yet: every member must start once; waiting for ");
    for (size_t i = 0; i < status->awaited_count; i++)
        add(text, "%s%" PRIu32 " (%s)", i > 0 ? ", " : "", status->awaited[i],
            address_of(status, status->awaited[i]));
}

void standing_text(const coord_status *status, char text[STANDING_BYTES])
{
    size_t reached = reached_count(status);
    text[0] = '\0';
    if (reached < status->members_count)
        add_unreached(status, reached, text);
    if (lacks_four(status) && status->cut_off_count > 0)
        add(text, "%zu answered, but only %zu take part, and a Byzantine cell needs %zu", reached,
            reached - status->cut_off_count, standing_quorum(status));
    else if (lacks_four(status))
        add(text, "%zu answered, and a Byzantine cell needs %zu", reached, standing_quorum(status));
    else if (status->awaited_count > 0)
        add_awaited(status, text);
    else if (status->leader != 0)
        add(text, "member %" PRIu32 " (%s) leads", status->leader,
            address_of(status, status->leader));
    else if (status->unreachable_leader != 0)
        add(text, "member %" PRIu32 " leads, but its address %s cannot be reached from here",
            status->unreachable_leader, address_of(status, status->unreachable_leader));
    else if (reached <= status->members_count / 2)
        add(text, "%zu answered, and nobody leads: an election needs a majority of %zu", reached,
            status->members_count / 2 + 1);
    else
        add(text,
            "%zu answered, and nobody leads: an election is running, or they cannot reach each "
            "other",
            reached);
}

void standing_crowded(const coord_status *status, char text[STANDING_BYTES])
{
    size_t count = 0;
    text[0] = '\0';
    for (size_t i = 0; i < status->members_count; i++)
        if (status->members[i].crowded)
            add(text, "%s%" PRIu32, count++ > 0 ? ", " : "server ", status->members[i].id);
    if (count > 0)
        add(text, ": unapplied-log limit reached; accepting no new log entries until a snapshot is "
                  "installed");
}
