/* model_access.c - see model_access.h. */
#include "tests/sim/model_access.h"

#include <stdio.h>
#include <string.h>

#include "coord/v1/coord.pb-c.h"
#include "libcoord/base/check.h"
#include "tests/sim/model_internal.h"

const char *const model_users[] = {"ab", "ac", "uid:7", "anonymous"};
/* From the weakest to the strongest, and below, a bit for each user that it matches. */
const char *const model_patterns[] = {"anyone", "known", "a*", "ab*", "ab", "uid:7", "anonymous"};
static const unsigned matches[MODEL_PATTERNS] = {15, 7, 3, 1, 1, 4, 8};

struct model_list {
    uint32_t path;
    uint64_t from, until;            /* in force at from <= revision < until */
    uint8_t entries[MODEL_PATTERNS]; /* 1 + the right; 0: not listed */
};

bool model_within(const char *path, const char *top)
{
    size_t n = strlen(top);
    return n == 1 || (strncmp(path, top, n) == 0 && (path[n] == '\0' || path[n] == '/'));
}

/* Path NULL: any list. */
static struct model_list *current_list(const struct model *m, const char *path)
{
    for (uint32_t i = m->lists_count; i-- > 0;)
        if (m->lists[i].until == UINT64_MAX &&
            (path == NULL || strcmp(m->paths[m->lists[i].path].text, path) == 0))
            return &m->lists[i];
    return NULL;
}

bool model_has_list(const struct model *m, const char *path)
{
    return current_list(m, path) != NULL;
}

static uint32_t index_of(const char *const *names, uint32_t count, const char *name)
{
    while (count > 0 && strcmp(names[count - 1], name) != 0)
        count--;
    CHECK(count > 0);
    return count - 1;
}

static int right_in(const struct model_list *list, const char *who)
{
    uint32_t user = index_of(model_users, MODEL_USERS, who);
    for (int i = MODEL_PATTERNS; i-- > 0;)
        if (list->entries[i] != 0 && (matches[i] >> user & 1) != 0)
            return list->entries[i] - 1;
    return RIGHT_NONE;
}

/* `right`: the result if no list covers the path. */
static int right_or(const struct model *m, const char *who, const char *path, uint64_t revision,
                    int right)
{
    size_t nearest = 0;
    if (strcmp(who, MODEL_OPERATOR) == 0)
        return RIGHT_ADMIN;
    for (uint32_t i = 0; i < m->lists_count; i++) {
        const struct model_list *list = &m->lists[i];
        const char *top = m->paths[list->path].text;
        if (revision < list->from || revision >= list->until || !model_within(path, top))
            continue;
        int given = right_in(list, who);
        if (given == RIGHT_ADMIN)
            return given;
        if (strlen(top) > nearest) {
            nearest = strlen(top);
            right = given;
        }
    }
    return right;
}

int model_right(const struct model *m, const char *who, const char *path, uint64_t revision)
{
    return m->lists_count == 0 ? RIGHT_ADMIN : right_or(m, who, path, revision, RIGHT_ADMIN);
}

bool model_ever_reads(const struct model *m, const char *who, const char *path, uint64_t since,
                      bool reads)
{
    bool found = (model_right(m, who, path, since) >= RIGHT_READ) == reads;
    for (uint32_t i = 0; !found && i < 2 * m->lists_count; i++) {
        uint64_t change = i % 2 == 0 ? m->lists[i / 2].from : m->lists[i / 2].until;
        found = change > since && change != UINT64_MAX &&
                (model_right(m, who, path, change) >= RIGHT_READ) == reads;
    }
    return found;
}

/* ---- commands ---- */

static bool has(const struct model *m, const char *who, const char *path, int right)
{
    return model_right(m, who, path, m->revision) >= right;
}

static bool administers(const struct model *m, const char *who, const char *path)
{
    return right_or(m, who, path, m->revision, RIGHT_NONE) == RIGHT_ADMIN;
}

static bool permits_create(const struct model *m, const char *who, const Coord__V1__Create *c)
{
    char name[MODEL_PATH_BYTES];
    snprintf(name, sizeof name, "%s%s", c->path, c->sequential ? "00" : "");
    return has(m, who, name, c->content.len == 0 && !c->ephemeral ? RIGHT_LOCK : RIGHT_WRITE);
}

static bool permits_part(const struct model *m, const char *who, const Coord__V1__Transaction *t,
                         size_t part)
{
    if (part < t->n_checks) {
        const Coord__V1__Check *c = t->checks[part];
        return (!c->exists && !c->absent && c->instance == 0 && c->content_generation == 0) ||
               has(m, who, c->path, RIGHT_READ);
    }
    const Coord__V1__Change *c = t->changes[part - t->n_checks];
    if (c->op_case == COORD__V1__CHANGE__OP_CREATE)
        return permits_create(m, who, c->create);
    return has(m, who, c->op_case == COORD__V1__CHANGE__OP_PUT ? c->put->path : c->delete_->path,
               RIGHT_WRITE);
}

static bool permits_transaction(struct model *m, const char *who, const Coord__V1__Transaction *t)
{
    for (uint32_t part = 0; part < t->n_checks + t->n_changes; part++)
        if (!permits_part(m, who, t, part)) {
            m->failed = part + 1;
            return false;
        }
    return true;
}

static bool permits_kill(const struct model *m, const Coord__V1__Command *c)
{
    const struct model_session *s = model_session(m, c->kill_session->session);
    if (!model_has_list(m, NULL) || administers(m, c->principal, "/"))
        return true;
    return s != NULL && s->alive &&
           (s->id == c->session ||
            (strcmp(s->owner, c->principal) == 0 && strcmp(s->owner, "anonymous") != 0));
}

bool model_permits(struct model *m, const Coord__V1__Command *c)
{
    const char *who = c->principal;
    switch (c->op_case) {
    case COORD__V1__COMMAND__OP_CREATE:
        return permits_create(m, who, c->create);
    case COORD__V1__COMMAND__OP_PUT:
        return has(m, who, c->put->path, RIGHT_WRITE);
    case COORD__V1__COMMAND__OP_DELETE:
        return has(m, who, c->delete_->path, RIGHT_WRITE);
    case COORD__V1__COMMAND__OP_ACQUIRE:
        return has(m, who, c->acquire->path,
                   c->acquire->on_grant_case != 0 ? RIGHT_WRITE : RIGHT_LOCK);
    case COORD__V1__COMMAND__OP_KEEP:
        return has(m, who, c->keep->path, RIGHT_LOCK);
    case COORD__V1__COMMAND__OP_RELEASE_KEPT:
        return has(m, who, c->release_kept->path, RIGHT_LOCK);
    case COORD__V1__COMMAND__OP_TRANSACTION:
        return permits_transaction(m, who, c->transaction);
    case COORD__V1__COMMAND__OP_FORCE_UNLOCK:
        return has(m, who, c->force_unlock->path, RIGHT_ADMIN);
    case COORD__V1__COMMAND__OP_KILL_SESSION:
        return permits_kill(m, c);
    case COORD__V1__COMMAND__OP_SET_QUOTA:
    case COORD__V1__COMMAND__OP_SET_HISTORY:
        return !model_has_list(m, NULL) || administers(m, who, "/");
    case COORD__V1__COMMAND__OP_SET_ACL:
        return administers(m, who, c->set_acl->path);
    default:
        return true;
    }
}

enum err model_release_as(struct model *m, const Coord__V1__Command *c)
{
    Coord__V1__Release release = *c->release;
    release.clear_content &= has(m, c->principal, release.path, RIGHT_WRITE);
    enum err e = model_release_lock(m, c->session, &release);
    return e == ERR_OK || has(m, c->principal, release.path, RIGHT_READ) ? e : ERR_NOT_HELD;
}

enum err model_set_list(struct model *m, const Coord__V1__Acl *c)
{
    struct model_list *old = current_list(m, c->path);
    struct model_list list = {.path = model_name(m, c->path), .until = UINT64_MAX};
    for (size_t i = 0; i < c->n_entries; i++)
        list.entries[index_of(model_patterns, MODEL_PATTERNS, c->entries[i]->who)] =
            (uint8_t)(c->entries[i]->right + 1);
    if (old == NULL && c->n_entries == 0)
        return ERR_NO_NODE;
    if (old != NULL && memcmp(old->entries, list.entries, sizeof list.entries) == 0)
        return ERR_OK;
    list.from = model_step(m);
    if (old != NULL)
        old->until = list.from;
    if (c->n_entries > 0) {
        m->lists = check_realloc(m->lists, (m->lists_count + 1) * sizeof list);
        m->lists[m->lists_count++] = list;
    }
    model_event(m, list.path, COORD__V1__EVENT__KIND__RESYNC);
    m->journal->counts[COUNT_LISTS_CHANGED]++;
    return ERR_OK;
}
