/* rights.c - see rights.h. */
#include "tests/checkers/history/rights.h"

#include <stdlib.h>
#include <string.h>

#include "libcoord/base/check.h"

/* 0: not known. */
static uint64_t revision_of(const struct history_call *c)
{
    return history_outcome(c) == HISTORY_DONE ? c->told.revision : 0;
}

static int by_revision(const void *left, const void *right)
{
    uint64_t a = revision_of(*(const struct history_call *const *)left);
    uint64_t b = revision_of(*(const struct history_call *const *)right);
    return a < b ? -1 : a > b;
}

void rights_init(struct rights *r, const struct history *h)
{
    *r = (struct rights){h, check_calloc(h->calls_count + 1, sizeof(r->changes[0])), 0};
    for (size_t i = 0; i < h->calls_count; i++) {
        const struct history_call *c = &h->calls[i];
        enum history_outcome outcome = history_outcome(c);
        if (c->ask.op == HISTORY_SET_LIST &&
            (outcome == HISTORY_DONE || outcome == HISTORY_UNKNOWN))
            r->changes[r->count++] = c;
    }
    qsort(r->changes, r->count, sizeof(r->changes[0]), by_revision);
}

void rights_release(struct rights *r)
{
    free(r->changes);
}

/* ---- one list ---- */

static bool is_word(const char *text, size_t length, const char *word)
{
    return strlen(word) == length && memcmp(text, word, length) == 0;
}

/* The entry with the highest rank decides; 0: it does not match. */
static size_t rank(const char *pattern, size_t length, const char *who)
{
    if (is_word(pattern, length, who))
        return SIZE_MAX;
    bool known = strcmp(who, "anonymous") != 0; /* the lack of a name has no prefix */
    if (known && length > 0 && pattern[length - 1] == '*')
        return strncmp(pattern, who, length - 1) == 0 ? 2 + length : 0;
    if (known && is_word(pattern, length, "known"))
        return 2;
    return is_word(pattern, length, "anyone");
}

static uint32_t right_named(const char *text, size_t length)
{
    return is_word(text, length, "read")    ? RIGHTS_READ
           : is_word(text, length, "lock")  ? RIGHTS_LOCK
           : is_word(text, length, "write") ? RIGHTS_WRITE
           : is_word(text, length, "admin") ? RIGHTS_ADMIN
                                            : RIGHTS_NONE;
}

static uint32_t right_in(const char *list, const char *who)
{
    uint32_t right = RIGHTS_NONE;
    size_t best = 0;
    if (who == NULL)
        return RIGHTS_NONE | RIGHTS_ADMIN;
    while (*list != '\0') {
        size_t name = strcspn(list, "= "), entry = strcspn(list, " ");
        size_t own = rank(list, name, who);
        if (name < entry && own > best) {
            best = own;
            right = right_named(list + name + 1, entry - name - 1);
        }
        list += entry + (list[entry] == ' ');
    }
    return right;
}

/* ---- the lists above a path ---- */

/* `change` NULL: the path has no list. */
static uint32_t below(uint32_t above, const struct history_call *change, const char *who)
{
    if (change == NULL || change->list == NULL || above == RIGHTS_ADMIN)
        return above;
    return right_in(change->list, who) | (above & RIGHTS_ADMIN);
}

static uint32_t descend(const struct rights *r, uint32_t above, const char *who, const char *path,
                        struct rights_span span)
{
    const struct history_call *first = NULL; /* in force at span.first */
    uint32_t rights = 0;
    for (size_t i = 0; path != NULL && i < r->count; i++) {
        const struct history_call *c = r->changes[i];
        if (c->ask.path != path || c == span.without)
            continue;
        uint64_t revision = revision_of(c);
        if (revision != 0 && revision <= span.first)
            first = c;
        else if (revision <= span.last && c->invoked_ns <= span.by_ns)
            rights |= below(above, c, who);
    }
    return rights | below(above, first, who);
}

uint32_t rights_at(const struct rights *r, const char *who, const char *path,
                   struct rights_span span)
{
    char top[HISTORY_PATH_BYTES + 1];
    size_t length = strlen(path);
    uint32_t rights = RIGHTS_UNLISTED;
    if (who != NULL && strncmp(who, "member:", strlen("member:")) == 0)
        return RIGHTS_ADMIN;
    for (size_t end = 1; r->count > 0 && end <= length && end < sizeof(top); end++) {
        if (end != 1 && end != length && path[end] != '/')
            continue;
        memcpy(top, path, end);
        top[end] = '\0';
        rights = descend(r, rights, who, history_known(r->history, top), span);
    }
    return rights;
}

struct history rights_settle_resignations(const struct history *h)
{
    struct history settled = *h;
    struct rights r;
    rights_init(&r, h);
    settled.calls = check_calloc(2 * h->calls_count + 1, sizeof(settled.calls[0]));
    for (size_t i = 0; i < h->calls_count; i++) {
        struct history_call *c = &settled.calls[i];
        *c = h->calls[i];
        if (!c->ask.clears || history_outcome(c) != HISTORY_DONE)
            continue;
        uint64_t at = c->told.revision;
        struct rights_span span = {at, at == 0 ? UINT64_MAX : at, c->returned_ns, NULL};
        uint32_t rights = rights_at(&r, c->principal, c->ask.path, span);
        if (!rights_may_deny(rights, RIGHTS_WRITE))
            continue;
        if (rights_may_allow(rights, RIGHTS_WRITE)) {
            struct history_call *perhaps = &settled.calls[settled.calls_count++];
            *perhaps = *c;
            perhaps->returned_ns = HISTORY_NEVER;
            perhaps->told = (struct history_told){0};
        }
        c->ask.clears = false;
    }
    rights_release(&r);
    return settled;
}
