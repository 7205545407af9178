/* readers.c - see readers.h.
 *
 * Two principals that match the same entries have the same rights. So it is enough to ask the cells
 * about one principal for each pattern in the lists at and above the two paths. A name or a prefix
 * stands for itself, and the name "*" for a known user whom no other entry names. */
#include "tools/coordctl/commands/data/readers.h"

#include <coord/zookeeper.h>
#include <stdlib.h>
#include <string.h>

#include "tools/common/memory.h"
#include "tools/common/text.h"
#include "tools/common/walk.h"
#include "tools/coordctl/cli/command.h"
#include "tools/coordctl/commands/data/nearest.h"

enum { ZOOKEEPER_READ = 1 };

/* A node's old or new place. */
struct side {
    struct cell *cell;
    const char *path;
    const struct nearest *nearest; /* borrowed; as the caller sees it */
};

struct move {
    struct side from, to;
    struct nodes principals; /* their names, as paths */
    struct nodes *gainers;   /* borrowed; likewise, those that have been named for any node */
    char *unseen; /* owned; a list above only the new path that we may not read, or NULL */
};

static int ask(const struct side *s, const char *path, const char *who, coord_acl_listing **ret)
{
    char *address = walk_address(path);
    coord_error error = coord_acl_get(s->cell->session, address, who, s->cell->deadline_ms, ret);
    free(address);
    return error == COORD_OK ? EXIT_DONE : cell_refused(s->cell, path, error);
}

/* Returns whether it is new. */
static bool add_principal(struct nodes *principals, const char *pattern)
{
    const char *name = strcmp(pattern, "known") == 0 ? "*" : pattern;
    for (size_t i = 0; i < principals->count; i++)
        if (strcmp(principals->items[i].path, name) == 0)
            return false;
    nodes_add(principals, name, "", 0);
    return true;
}

static int gather(struct move *m, const struct side *s)
{
    char *path = memory_join(s->path, "", "");
    int code = EXIT_DONE;
    for (bool more = true; more;) {
        coord_acl_listing *l = NULL;
        code = ask(s, path, s->nearest->who, &l); /* by name, we may ask about ourselves anywhere */
        const char *list = code == EXIT_DONE ? nearest_path(l) : NULL;
        more = list != NULL && strcmp(list, "/") != 0;
        for (size_t i = 0; list != NULL && l->count > 0 && i < l->lists[0].entries_count; i++)
            add_principal(&m->principals, l->lists[0].entries[i].who);
        if (list != NULL && l->count == 0 && s == &m->to && m->unseen == NULL &&
            (m->from.cell != s->cell || !nodes_within(m->from.path, list)))
            m->unseen = memory_join(list, "", "");
        if (more) {
            path[strlen(list)] = '\0';
            nodes_cut_to_parent(path);
        }
        coord_acl_listing_free(l);
    }
    free(path);
    return code;
}

/* Names each principal once, with the first node that it would gain. */
static void note_gain(const struct move *m, const char *who, const char *reason)
{
    if (add_principal(m->gainers, who))
        text_message("%s: %s would gain the right to read it at %s, %s", m->from.path, who,
                     m->to.path, reason);
}

static void note_gain_by_list(const struct move *m, const char *who, const struct nearest *gain)
{
    char *reason = gain->by_list != NULL ? memory_join("by the access list of ", gain->by_list, "")
                                         : memory_join("which no access list covers", "", "");
    note_gain(m, strcmp(who, "*") == 0 ? "known" : who, reason);
    free(reason);
}

static bool is_shut_out(const struct nearest *n)
{
    return n->error == COORD_OK && n->right == COORD_RIGHT_NONE;
}

static void ask_about(struct nearest *n, const char *path, const char *who)
{
    n->path = memory_join(path, "", "");
    n->asked_of = who;
}

/* Sets *is_protected if one of them may not read the node now. */
static int check_principals(const struct move *m, bool *is_protected)
{
    size_t count = m->principals.count;
    struct nearest *before = nearest_new(count), *after = nearest_new(count);
    int code = EXIT_DONE;
    for (size_t i = 0; i < count; i++)
        ask_about(&before[i], m->from.path, m->principals.items[i].path);
    nearest_ask(m->from.cell, before, count);
    for (size_t i = 0; i < count; i++)
        if (is_shut_out(&before[i]))
            ask_about(&after[i], m->to.path, before[i].asked_of);
    nearest_ask(m->to.cell, after, count);
    for (size_t i = 0; code == EXIT_DONE && i < count; i++) {
        code = nearest_check(m->from.cell, &before[i]);
        if (!is_shut_out(&before[i]))
            continue;
        *is_protected = true;
        code = nearest_check(m->to.cell, &after[i]);
        if (code == EXIT_DONE && !is_shut_out(&after[i]))
            note_gain_by_list(m, after[i].asked_of, &after[i]);
    }
    nearest_free(before, count);
    nearest_free(after, count);
    return code;
}

static int compare_lists(struct move *m)
{
    bool is_protected = false;
    add_principal(&m->principals, "anyone");
    add_principal(&m->principals, "known");
    int code = gather(m, &m->from);
    if (code == EXIT_DONE)
        code = gather(m, &m->to);
    if (code == EXIT_DONE)
        code = check_principals(m, &is_protected);
    if (code != EXIT_DONE || !is_protected || m->unseen == NULL)
        return code;
    char *admins = memory_join("the admins of ", m->unseen, "");
    note_gain(m, admins, "unless they have it now; you may not see who they are");
    free(admins);
    return EXIT_DONE;
}

/* A node that has no list of its own at either path has the readers of its parent. */
static int check_lists(struct move *m, bool has_checked_parent)
{
    int code = nearest_check(m->from.cell, m->from.nearest);
    if (code != EXIT_DONE || m->from.nearest->list == NULL) /* everybody may read it */
        return code;
    code = nearest_check(m->to.cell, m->to.nearest);
    if (code != EXIT_DONE)
        return code;
    const char *old = m->from.nearest->list, *new = m->to.nearest->list;
    if (new != NULL && m->from.cell == m->to.cell &&strcmp(old, new) == 0)
        return EXIT_DONE;
    bool has_own = strcmp(old, m->from.path) == 0 || (new != NULL &&strcmp(new, m->to.path) == 0);
    return has_checked_parent && !has_own ? EXIT_DONE : compare_lists(m);
}

/* Reads the ACL that a node at the path has or would inherit. *ret stays NULL outside a tree. */
static int read_acl(const struct side *s, coord_znode **ret)
{
    char *path = memory_join(s->path, "", "");
    coord_error error;
    for (;; nodes_cut_to_parent(path)) {
        char *address = walk_address(path);
        error = coord_znode_get(s->cell->session, address, NULL, s->cell->deadline_ms, ret);
        free(address);
        if (error != COORD_ERR_NO_NODE || strcmp(path, "/") == 0)
            break;
    }
    int code = error == COORD_OK || error == COORD_ERR_UNSUPPORTED
                   ? EXIT_DONE
                   : cell_refused(s->cell, path, error);
    free(path);
    return code;
}

static bool lets_read(const coord_znode *node, const coord_znode_acl *who)
{
    for (const coord_znode_acl *e = node->acl; e < node->acl + node->acl_count; e++)
        if ((e->perms & ZOOKEEPER_READ) != 0 &&
            (strcmp(e->scheme, "world") == 0 ||
             (strcmp(e->scheme, who->scheme) == 0 && strcmp(e->id, who->id) == 0)))
            return true;
    return false;
}

/* ACLs bind only ZooKeeper's clients, and those see nothing outside a tree. */
static int check_acls(const struct move *m)
{
    coord_znode *old = NULL, *new = NULL;
    int code = read_acl(&m->from, &old);
    if (code == EXIT_DONE)
        code = read_acl(&m->to, &new);
    for (size_t i = 0; code == EXIT_DONE && old != NULL && new != NULL &&i < new->acl_count; i++) {
        const coord_znode_acl *e = &new->acl[i];
        if ((e->perms & ZOOKEEPER_READ) == 0 || lets_read(old, e))
            continue;
        char *who = memory_join(e->scheme, ":", e->id);
        note_gain(m, who, "because a node of a ZooKeeper tree would lose its ACL");
        free(who);
    }
    coord_znode_free(old);
    coord_znode_free(new);
    return code;
}

int readers_check(struct cell *source, const char *from, struct cell *target, const char *to,
                  const struct nodes *n, bool *ret_has_gain)
{
    struct nodes gainers = {0};
    struct nearest *old = nearest_new(n->count), *moves = nearest_new(n->count);
    int code = EXIT_DONE;
    for (size_t i = 0; i < n->count; i++)
        ask_about(&old[i], n->items[i].path, NULL);
    nearest_ask(source, old, n->count);
    for (size_t i = 0; i < n->count; i++)
        if (old[i].list != NULL)
            moves[i].path = nodes_moved_path(n->items[i].path, from, to);
    nearest_ask(target, moves, n->count);
    for (size_t i = 0; code == EXIT_DONE && i < n->count; i++) {
        const struct item *item = &n->items[i];
        char *moved = nodes_moved_path(item->path, from, to);
        char *parent = memory_join(item->path, "", "");
        struct move m = {.from = {source, item->path, &old[i]},
                         .to = {target, moved, &moves[i]},
                         .gainers = &gainers};
        nodes_cut_to_parent(parent);
        code = check_lists(&m, i > 0 && nodes_find(n, parent) != NULL);
        if (code == EXIT_DONE && item->zookeeper)
            code = check_acls(&m);
        nodes_release(&m.principals);
        free(m.unseen);
        free(parent);
        free(moved);
    }
    *ret_has_gain = gainers.count > 0;
    nodes_release(&gainers);
    nearest_free(old, n->count);
    nearest_free(moves, n->count);
    return code;
}
