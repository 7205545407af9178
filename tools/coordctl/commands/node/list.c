/* list.c - ls. */
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "tools/common/text.h"
#include "tools/common/units.h"
#include "tools/coordctl/cli/command.h"
#include "tools/coordctl/cli/output.h"
#include "tools/coordctl/commands/node/options.h"
#include "tools/coordctl/commands/node/stats.h"
#include "tools/coordctl/commands/past/earlier.h"

static const struct option_row option_list_all = {
    .name = "recursive", .letter = 'R', .kind = OPTION_SWITCH, .help = "also list all descendants"};

/* What a listing is printed into. */
struct listing {
    const struct arguments *a;
    struct table table;
    struct json_list entries;
};

static void add_details(struct table *t, const char *name, const coord_stat *stat)
{
    char modified[UNITS_TIME_BYTES];
    units_format_time(stat->modified_ms, modified);
    const char *unowned = stat->transient ? "transient" : "permanent";
    table_add(t, "%s", stat->owner_session != 0 ? "ephemeral" : unowned);
    table_add(t, "%" PRIu32, stat->content_bytes);
    table_add(t, "%" PRIu32, stat->children_count);
    table_add(t, "%" PRIu64, stat->content_generation);
    table_add(t, "%s", lock_word(stat));
    table_add(t, "%s", modified);
    table_add(t, "%s", name);
}

static void add_entry(struct listing *l, const char *folder, const struct tree *node)
{
    const coord_stat stat = stats_of(node);
    char *path = tree_path(folder, node->name);
    /* A recursive listing names paths, for names alone would not tell where. */
    const char *shown = option_is_set(l->a, &option_list_all) ? path : node->name;
    if (l->a->format == OUTPUT_JSON) {
        cJSON *object = cJSON_CreateObject();
        json_add_text(object, "name", node->name);
        json_add_text(object, "path", path);
        json_add_stat(object, &stat);
        json_list_add(&l->entries, object);
    } else if (option_is_set(l->a, &option_long)) {
        add_details(&l->table, shown, &stat);
    } else {
        table_add(&l->table, "%s", shown);
    }
    free(path);
}

/* A folder's entries come before those of its children, of which the last comes first. */
static void add_folder(struct listing *l, const char *path, const struct tree *folder)
{
    for (size_t i = 0; i < folder->count; i++)
        add_entry(l, path, &folder->children[i]);
    for (size_t i = folder->count; i-- > 0;) {
        if (folder->children[i].count == 0)
            continue;
        char *child = tree_path(path, folder->children[i].name);
        add_folder(l, child, &folder->children[i]);
        free(child);
    }
}

static int read_children(struct cell *cell, const char *path, coord_freshness freshness,
                         struct stats *s)
{
    coord_read_options options = COORD_READ_OPTIONS_INIT;
    const char *after = NULL;
    options.freshness = freshness;
    for (bool more = true; more;) {
        coord_listing *page;
        coord_error error =
            freshness == COORD_STALE
                ? coord_list_stale(cell->client, path, after, 0, cell->deadline_ms, &page)
                : coord_list_with(cell->session, path, after, 0, &options, cell->deadline_ms,
                                  &page);
        if (error != COORD_OK)
            return cell_refused(cell, path, error);
        for (size_t i = 0; i < page->count; i++)
            stats_add(s, page->entries[i].name, &page->entries[i].stat);
        if (s->revision == 0 || page->revision < s->revision)
            s->revision = page->revision;
        more = page->more && page->count > 0;
        after = more ? s->nodes.children[s->nodes.count - 1].name : NULL;
        coord_listing_free(page);
    }
    return EXIT_DONE;
}

static void print_json(const struct arguments *a, const struct stats *s)
{
    struct listing l = {.a = a};
    cJSON *head = cJSON_CreateObject();
    json_add_text(head, "path", a->operands[0]);
    json_add_u64(head, "revision", s->revision);
    json_add_bool(head, "stale", option_is_set(a, &option_stale));
    l.entries = json_list_begin(head, "entries", stdout);
    add_folder(&l, a->operands[0], &s->nodes);
    json_list_end(&l.entries);
}

static void print_table(const struct arguments *a, const struct stats *s)
{
    static const char *const titles[] = {"KIND", "BYTES",    "CHILDREN", "GENERATION",
                                         "LOCK", "MODIFIED", "NAME"};
    enum { TITLES_COUNT = sizeof(titles) / sizeof(titles[0]) };
    struct listing l = {.a = a};
    table_init(&l.table, option_is_set(a, &option_long) ? TITLES_COUNT : 1);
    l.table.raw = a->format == OUTPUT_RAW;
    for (size_t i = 0; option_is_set(a, &option_long) && i < TITLES_COUNT; i++)
        table_add(&l.table, "%s", titles[i]);
    add_folder(&l, a->operands[0], &s->nodes);
    table_print(&l.table, stdout);
    table_release(&l.table);
    say_revision(a, s->revision);
}

static int node_list(struct cell *cell, const struct arguments *a)
{
    if (moment_is_given(a))
        return earlier_list(cell, a, option_is_set(a, &option_list_all));
    coord_freshness freshness = option_is_set(a, &option_stale)    ? COORD_STALE
                                : option_is_set(a, &option_quorum) ? COORD_QUORUM
                                                                   : COORD_LEASE;
    struct stats s = {0};
    int code = freshness == COORD_STALE ? cell_need_client(cell) : cell_need_reader(cell);
    if (code == EXIT_DONE)
        code = option_is_set(a, &option_list_all)
                   ? stats_fetch(cell, a->operands[0], freshness, &s)
                   : read_children(cell, a->operands[0], freshness, &s);
    if (code == EXIT_DONE && a->format == OUTPUT_JSON)
        print_json(a, &s);
    else if (code == EXIT_DONE)
        print_table(a, &s);
    tree_release(&s.nodes);
    return unreadable_finish(&s.unreadable, code);
}

static const char *check_list(const struct arguments *a)
{
    return moment_is_given(a) && (option_is_set(a, &option_stale) || option_is_set(a, &option_long))
               ? "--stale and -l cannot list the past"
               : NULL;
}

static const struct command rows[] = {
    {.name = "ls",
     .summary = "list the children of a node",
     .details = "With -R, prints full paths. Each page of a long listing is consistent, and a\n"
                "name that exists throughout appears exactly once. To see all later changes,\n"
                "pass the revision from -o json to 'watch --from'.\n" STALE_HELP MOMENT_HELP,
     .example = "ls -l /app",
     .form = {.operands = "PATH",
              .operands_min = 1,
              .operands_max = 1,
              .options = {&option_long, &option_list_all, &option_stale, &option_quorum, &option_at,
                          &option_before},
              .check = check_list},
     .shell = SHELL_SESSION | SHELL_PAGED | SHELL_HERE,
     .is_span = true,
     .run = node_list},
};

const struct topic topic_list = TOPIC("Node", rows);
