/* prune.c - see prune.h. */
#include "tools/coordctl/commands/node/prune.h"

#include <stdlib.h>
#include <string.h>

#include "tools/common/memory.h"

struct pruning {
    coord_session *session;
    int64_t deadline_ms;
    coord_txn *txn; /* owned; NULL while no delete waits */
    size_t parts_count;
    size_t deleted_count;
};

/* These three return false after an error. */
static bool commit(struct pruning *p)
{
    bool ok = coord_txn_commit(p->txn, p->deadline_ms, NULL) == COORD_OK;
    coord_txn_free(p->txn);
    p->txn = NULL;
    p->deleted_count += ok ? p->parts_count : 0;
    p->parts_count = 0;
    return ok;
}

static bool add_delete(struct pruning *p, const char *path)
{
    if (p->txn == NULL && coord_txn_new(p->session, &p->txn) != COORD_OK)
        return false;
    return coord_txn_delete(p->txn, path, NULL) == COORD_OK &&
           (++p->parts_count < COORD_TXN_PARTS_MAX || commit(p));
}

/* Children come before their parent. A path has at most 64 levels. */
static bool add_descendants(struct pruning *p, const char *path)
{
    char *after = NULL;
    bool ok = true;
    for (bool more = true; ok && more;) {
        coord_listing *page;
        ok = coord_list(p->session, path, after, 0, p->deadline_ms, &page) == COORD_OK;
        if (!ok)
            break;
        for (size_t i = 0; ok && i < page->count; i++) {
            char *child =
                memory_join(path, strcmp(path, "/") == 0 ? "" : "/", page->entries[i].name);
            ok = (page->entries[i].stat.children_count == 0 || add_descendants(p, child)) &&
                 add_delete(p, child);
            free(child);
        }
        more = page->more && page->count > 0;
        free(after);
        after = more ? memory_join(page->entries[page->count - 1].name, "", "") : NULL;
        coord_listing_free(page);
    }
    free(after);
    return ok;
}

size_t prune_tree(coord_session *session, const char *path, int64_t deadline_ms)
{
    struct pruning p = {.session = session, .deadline_ms = deadline_ms};
    if (add_descendants(&p, path) && p.txn != NULL)
        (void)commit(&p);
    coord_txn_free(p.txn);
    return p.deleted_count;
}
