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
#include "tools/coordctl/shell/words.h"

enum { ZOOKEEPER_READ = 1 };

/* A node's old or new place. */
struct side {
    struct cell *cell;
    const char *path;
    coord_acl_listing *nearest; /* owned */
};

struct move {
    struct side from, to;
    struct nodes principals; /* their names, as paths */
    char *unseen; /* owned; a list above only the new path that we may not read, or NULL */
};

static int ask(const struct side *s, const char *path, const char *who, coord_acl_listing **ret)
{
    char *address = walk_address(path);
    coord_error error = coord_acl_get(s->cell->session, address, who, s->cell->deadline_ms, ret);
    free(address);
    return error == COORD_OK ? EXIT_DONE : cell_refused(s->cell, path, error);
}

/* The path of the nearest list, also if we may not read that; NULL if there is none. */
static const char *list_of(const coord_acl_listing *l)
{
    return l->count > 0 ? l->lists[0].path : l->by_list;
}

static void add_principal(struct nodes *principals, const char *pattern)
{
    const char *name = strcmp(pattern, "known") == 0 ? "*" : pattern;
    for (size_t i = 0; i < principals->count; i++)
        if (strcmp(principals->items[i].path, name) == 0)
            return;
    nodes_add(principals, name, "", 0);
}

static int gather(struct move *m, const struct side *s)
{
    char *path = memory_join(s->path, "", "");
    int code = EXIT_DONE;
    for (bool more = true; more;) {
        coord_acl_listing *l = NULL;
        code = ask(s, path, s->nearest->who, &l); /* by name, we may ask about ourselves anywhere */
        const char *list = code == EXIT_DONE ? list_of(l) : NULL;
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

/* Returns a command that gives the new path the list of the old one. The caller frees it. */
static char *remedy(const struct move *m)
{
    static const char *const rights[] = {"=none", "=read", "=lock", "=write", "=admin"};
    const coord_acl_listing *l = m->from.nearest;
    char *word = words_quote(cell_spell(m->to.cell, m->to.path), 0);
    char *line = memory_join("coordctl acl set ", word, "");
    free(word);
    for (size_t i = 0; l->count > 0 && i < l->lists[0].entries_count; i++) {
        const coord_acl_entry *entry = &l->lists[0].entries[i];
        char *plain = memory_join(entry->who, rights[entry->right], ""), *old = line;
        word = words_quote(plain, 0);
        line = memory_join(old, " ", word);
        free(old);
        free(word);
        free(plain);
    }
    return line;
}

static int refuse(const struct move *m, const char *who, const coord_acl_listing *gain)
{
    const char *name = strcmp(who, "*") == 0 ? "known" : who;
    if (gain->right == COORD_RIGHT_ADMIN && gain->by_list != NULL &&
        strcmp(gain->by_list, m->to.path) != 0)
        return text_fail(EXIT_REFUSED,
                         "%s: %s would gain the right to read it at %s, as an admin of %s; choose "
                         "another path, or first set a list for %s that lets them read",
                         m->from.path, name, m->to.path, gain->by_list, m->from.path);
    char *command = remedy(m);
    text_message("%s: %s would gain the right to read it, because the access list of %s does not "
                 "come along; set one for %s first: %s",
                 m->from.path, name, list_of(m->from.nearest), m->to.path, command);
    free(command);
    return EXIT_REFUSED;
}

static int check_principal(const struct move *m, const char *who, bool *ret_is_shut_out)
{
    coord_acl_listing *before = NULL, *after = NULL;
    int code = ask(&m->from, m->from.path, who, &before);
    bool is_shut_out = code == EXIT_DONE && before->right == COORD_RIGHT_NONE;
    if (is_shut_out)
        code = ask(&m->to, m->to.path, who, &after);
    if (is_shut_out && code == EXIT_DONE && after->right != COORD_RIGHT_NONE)
        code = refuse(m, who, after);
    coord_acl_listing_free(before);
    coord_acl_listing_free(after);
    *ret_is_shut_out |= is_shut_out;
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
    for (size_t i = 0; code == EXIT_DONE && i < m->principals.count; i++)
        code = check_principal(m, m->principals.items[i].path, &is_protected);
    if (code != EXIT_DONE || !is_protected || m->unseen == NULL)
        return code;
    return text_fail(EXIT_REFUSED,
                     "%s: the admins of %s could read it at %s, and you may not see who they are; "
                     "ask one of them to run this command, or use export and import",
                     m->from.path, m->unseen, m->to.path);
}

/* A node that has no list of its own at either path has the readers of its parent. */
static int check_lists(struct move *m, bool has_checked_parent)
{
    int code = ask(&m->from, m->from.path, NULL, &m->from.nearest);
    if (code != EXIT_DONE || list_of(m->from.nearest) == NULL) /* everybody may read it */
        return code;
    code = ask(&m->to, m->to.path, NULL, &m->to.nearest);
    if (code != EXIT_DONE)
        return code;
    const char *old = list_of(m->from.nearest), *new = list_of(m->to.nearest);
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
        if ((e->perms & ZOOKEEPER_READ) != 0 && !lets_read(old, e))
            code = text_fail(EXIT_REFUSED,
                             "%s: %s:%s would gain the right to read it, because a node of a "
                             "ZooKeeper tree would lose its ACL; create %s with that ACL first, "
                             "and use cp --overwrite",
                             m->from.path, e->scheme, e->id, m->to.path);
    }
    coord_znode_free(old);
    coord_znode_free(new);
    return code;
}

int readers_check(struct cell *source, const char *from, struct cell *target, const char *to,
                  const struct nodes *n)
{
    int code = EXIT_DONE;
    for (size_t i = 0; code == EXIT_DONE && i < n->count; i++) {
        const struct item *item = &n->items[i];
        char *moved = nodes_moved_path(item->path, from, to);
        char *parent = memory_join(item->path, "", "");
        struct move m = {.from = {source, item->path, NULL}, .to = {target, moved, NULL}};
        nodes_cut_to_parent(parent);
        code = check_lists(&m, i > 0 && nodes_find(n, parent) != NULL);
        if (code == EXIT_DONE && item->zookeeper)
            code = check_acls(&m);
        coord_acl_listing_free(m.from.nearest);
        coord_acl_listing_free(m.to.nearest);
        nodes_release(&m.principals);
        free(m.unseen);
        free(parent);
        free(moved);
    }
    return code;
}
