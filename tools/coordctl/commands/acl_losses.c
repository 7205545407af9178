/* acl_losses.c - see acl_losses.h. */
#include "tools/coordctl/commands/acl_losses.h"

#include <string.h>

#include "tools/common/paths.h"
#include "tools/common/text.h"

const char *acl_right_name(uint32_t right)
{
    static const char *const names[] = {"none", "read", "lock", "write", "admin"};
    return right <= COORD_RIGHT_ADMIN ? names[right] : "unknown";
}

coord_acl_listing *acl_look(struct cell *cell, const struct arguments *a, const char *who)
{
    coord_acl_listing *l = NULL;
    coord_error error = coord_acl_get(cell->session, a->operands[0], who, a->deadline_ms, &l);
    return error == COORD_OK ? l : NULL;
}

coord_acl_entry *acl_find_entry(const coord_acl *list, const char *who)
{
    for (size_t i = 0; i < list->entries_count; i++)
        if (strcmp(list->entries[i].who, who) == 0)
            return &list->entries[i];
    return NULL;
}

bool acl_has_own_list(const char *path, const coord_acl_listing *l)
{
    return l->count > 0 && strcmp(l->lists->path, paths_inside(path)) == 0;
}

/* Someone who meant to add an entry learns what to put back. */
static void note_removed(const char *path, const coord_acl *old, const coord_acl *list)
{
    for (const coord_acl_entry *e = old->entries; e < old->entries + old->entries_count; e++)
        if (acl_find_entry(list, e->who) == NULL)
            text_message("%s: removed %s=%s", path, e->who, acl_right_name(e->right));
}

/* The name "*" stands for a known user whom no other entry names. If the cell does not answer, as
 * after we have shut ourselves out, the pattern's own entry in `list` counts. */
static coord_right right_of(struct cell *cell, const struct arguments *a, const char *who,
                            const coord_acl *list)
{
    coord_acl_listing *l = acl_look(cell, a, strcmp(who, "known") == 0 ? "*" : who);
    const coord_acl_entry *entry = acl_find_entry(list, who);
    coord_right right = l != NULL ? l->right : entry != NULL ? entry->right : COORD_RIGHT_NONE;
    coord_acl_listing_free(l);
    return right;
}

/* Leaves out the entries that the new list repeats or raises, and those that note_removed names. */
void acl_gather_stakes(struct acl_stakes *s, struct cell *cell, const struct arguments *a,
                       const coord_acl_listing *before, const coord_acl *list)
{
    if (before->count == 0) { /* the path has been open */
        s->had[s->count++] = (coord_acl_entry){"anyone", COORD_RIGHT_ADMIN};
        return;
    }
    const coord_acl *old = before->lists;
    for (const coord_acl_entry *e = old->entries; e < old->entries + old->entries_count; e++) {
        const coord_acl_entry *now = acl_find_entry(list, e->who);
        if (now != NULL ? now->right < e->right : !acl_has_own_list(a->operands[0], before))
            s->had[s->count++] = *e;
    }
    for (const coord_acl_entry *e = list->entries; e < list->entries + list->entries_count; e++)
        if (acl_find_entry(old, e->who) == NULL)
            s->had[s->count++] = (coord_acl_entry){e->who, right_of(cell, a, e->who, old)};
}

static void note_lowered(const struct acl_stakes *s, struct cell *cell, const struct arguments *a,
                         const coord_acl *list)
{
    for (const coord_acl_entry *e = s->had; e < s->had + s->count; e++) {
        coord_right now = e->right > COORD_RIGHT_NONE ? right_of(cell, a, e->who, list) : e->right;
        if (now < e->right)
            text_message("%s: %s loses the right %s, and now has %s", a->operands[0], e->who,
                         acl_right_name(e->right), acl_right_name(now));
    }
}

static void note_lockout(struct cell *cell, const struct arguments *a,
                         const coord_acl_listing *before)
{
    if (before->is_operator || before->by_list == NULL)
        return;
    coord_acl_listing *after = acl_look(cell, a, before->who); /* by name, this needs no right */
    if (after != NULL && after->by_list != NULL && after->right != COORD_RIGHT_ADMIN)
        text_message("warning: %s: you (%s) now have %s; only another admin or an operator can "
                     "undo this",
                     a->operands[0], after->who, acl_right_name(after->right));
    coord_acl_listing_free(after);
}

void acl_note_losses(const struct acl_stakes *s, struct cell *cell, const struct arguments *a,
                     const coord_acl_listing *before, const coord_acl *list)
{
    if (list->entries_count > 0 && acl_has_own_list(a->operands[0], before))
        note_removed(a->operands[0], before->lists, list);
    note_lowered(s, cell, a, list);
    note_lockout(cell, a, before);
}
