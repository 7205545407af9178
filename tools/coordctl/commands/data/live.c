/* live.c - see live.h. */
#include "tools/coordctl/commands/data/live.h"

#include <stdlib.h>

#include "tools/common/text.h"
#include "tools/common/walk.h"
#include "tools/coordctl/cli/command.h"
#include "tools/coordctl/commands/job/record.h"

enum live live_of(const void *value, size_t length, enum tree_lock lock)
{
    struct once_record record;
    if (length > 0 && once_record_parse(slice_of(value, length), &record))
        return LIVE_RECORD;
    return lock == TREE_LEADS ? LIVE_LEADER : LIVE_NOT;
}

size_t live_report(const struct live_counts *counts)
{
    static const char *const names[LIVE_KINDS_COUNT] = {[LIVE_RECORD] = "job records",
                                                        [LIVE_LEADER] = "leaders' values",
                                                        [LIVE_EPHEMERAL] = "ephemeral nodes",
                                                        [LIVE_LOCKED] = "locked nodes"};
    size_t sum = 0;
    for (size_t kind = LIVE_NOT + 1; kind < LIVE_KINDS_COUNT; kind++) {
        if (counts->of[kind] > 0)
            text_message("%s skipped: %zu", names[kind], counts->of[kind]);
        sum += counts->of[kind];
    }
    return sum;
}

int live_settle(struct cell *cell, const char *path, enum tree_lock *lock)
{
    if (*lock != TREE_MAY_LEAD)
        return EXIT_DONE;
    void *value = NULL;
    size_t length;
    char *address = walk_address(path);
    coord_error error =
        coord_leader(cell->session, address, cell->deadline_ms, &value, &length, NULL);
    free(address);
    coord_free(value);
    if (error != COORD_OK && error != COORD_ERR_NOT_HELD && error != COORD_ERR_NO_NODE)
        return cell_refused(cell, path, error);
    *lock = error == COORD_OK ? TREE_LEADS : TREE_LOCKED;
    return EXIT_DONE;
}

int live_drop(struct cell *cell, struct nodes *n, bool keeps_records, struct live_counts *counts)
{
    int code = EXIT_DONE;
    for (size_t i = 0; code == EXIT_DONE && i < n->count; i++) {
        struct item *item = &n->items[i];
        if (item->length == 0)
            continue;
        code = live_settle(cell, item->path, &item->lock);
        enum live kind = live_of(item->value, item->length, item->lock);
        if (kind == LIVE_NOT || (kind == LIVE_RECORD && keeps_records))
            continue;
        counts->of[kind]++;
        item->implied = true;
        item->length = 0;
        item->value[0] = '\0';
        item->unwanted = !nodes_is_parent(n, i);
    }
    nodes_drop_unwanted(n);
    return code;
}
