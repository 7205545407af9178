/* locks.c - locks, check, session ls: who holds what. */
#include "tools/coordctl/commands/lock/locks.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "tools/common/memory.h"
#include "tools/common/text.h"
#include "tools/common/units.h"
#include "tools/coordctl/cli/command.h"

static const struct option_row option_tree = {
    .name = "tree", .kind = OPTION_SWITCH, .help = "show who waits for whom, and deadlocks"};

/* ---- locks ---- */

void locks_print_holder(const char *path, const char *how, const coord_claim *c)
{
    text_line("%s  %s  session %" PRIu64 " (%s, pid %" PRIu32 "), %s, generation %" PRIu64, path,
              how, c->session, c->host, c->pid, mode_word(c), c->generation);
}

static void kept_note(struct table *t, const coord_kept *kept)
{
    char until[UNITS_TIME_BYTES];
    units_format_time(kept->until_ms, until);
    table_add(t, "kept by %s until %s%s%s", kept->principal, until,
              kept->note[0] != '\0' ? ": " : "", kept->note);
}

static void add_lease(struct table *t, uint64_t ms)
{
    char text[UNITS_TIME_BYTES];
    units_format_lease(ms, text);
    table_add(t, "%s", text);
}

static void claims_table(struct table *t, const char *path, const coord_lock_info *lock,
                         bool holding)
{
    const coord_claim *claims = holding ? lock->holders : lock->waiters;
    size_t count = holding ? lock->holders_count : lock->waiters_count;
    for (size_t i = 0; i < count; i++) {
        const coord_claim *c = &claims[i];
        char since[UNITS_TIME_BYTES];
        units_format_time(c->since_ms, since);
        table_add(t, "%s", path);
        table_add(t, "%s", holding ? "holds" : "waits");
        table_add(t, "%s", mode_word(c));
        table_add(t, "%s", since);
        table_add(t, "%s", c->host);
        table_add(t, "%" PRIu32, c->pid);
        add_lease(t, c->lease_left_ms);
        table_add(t, "%" PRIu64, c->session);
        table_add_number(t, c->generation, holding);
        const coord_kept *kept = holding ? coord_lock_info_kept(lock, i) : NULL;
        if (kept != NULL)
            kept_note(t, kept);
        else
            table_add(t, "%s", c->revoking ? "revoking" : "");
    }
}

/* Nobody has it, and yet it is not to be had. */
static void delay_table(struct table *t, const char *path, const coord_lock_info *lock)
{
    enum { EMPTY_COUNT = 7 };
    if (lock->delay_left_ms == 0)
        return;
    table_add(t, "%s", path);
    table_add(t, "delayed");
    for (int i = 0; i < EMPTY_COUNT; i++)
        table_add(t, "-");
    table_add(t, "for %" PRIu64 "ms", lock->delay_left_ms);
}

/* All pages of a listing. Nothing is printed before the last has come. */
struct lock_pages {
    coord_lock_listing **list; /* owned, and each of them */
    size_t count;
};

/* Each page goes into `t`, or into `pages` if `t` is NULL. */
static int read_locks(struct cell *cell, const char *path, struct table *t,
                      struct lock_pages *pages)
{
    char *after = NULL;
    int code = EXIT_DONE;
    for (bool more = true; more;) {
        coord_lock_listing *page;
        coord_error error = coord_locks(cell->session, path, after, 0, cell->deadline_ms, &page);
        if (error != COORD_OK) {
            code = cell_refused(cell, path, error);
            break;
        }
        for (size_t i = 0; t != NULL && i < page->count; i++) {
            const char *shown = cell_spell(cell, page->locks[i].path);
            claims_table(t, shown, &page->locks[i], true);
            delay_table(t, shown, &page->locks[i]);
            claims_table(t, shown, &page->locks[i], false);
        }
        if (page->claims_omitted > 0)
            text_message("%s: the listing omits %" PRIu64 " of the holders and waiters", path,
                         page->claims_omitted);
        more = page->more && page->count > 0;
        free(after);
        after = more ? memory_join(page->locks[page->count - 1].path, "", "") : NULL;
        if (t != NULL) {
            coord_lock_listing_free(page);
        } else {
            pages->list =
                memory_resize(pages->list, pages->count + 1, sizeof(coord_lock_listing *));
            pages->list[pages->count++] = page;
        }
    }
    free(after);
    return code;
}

static int show_json(struct cell *cell, const char *path)
{
    struct lock_pages pages = {0};
    int code = read_locks(cell, path, NULL, &pages);
    if (code == EXIT_DONE) {
        cJSON *head = cJSON_CreateObject();
        json_add_text(head, "path", path);
        struct json_list locks = json_list_begin(head, "locks", stdout);
        for (size_t p = 0; p < pages.count; p++)
            for (const coord_lock_info *l = pages.list[p]->locks;
                 l < pages.list[p]->locks + pages.list[p]->count; l++)
                json_list_add(&locks, lock_json(cell_spell(cell, l->path), l));
        json_list_end(&locks);
    }
    while (pages.count > 0)
        coord_lock_listing_free(pages.list[--pages.count]);
    free(pages.list);
    return code;
}

static int locks_show(struct cell *cell, const struct arguments *a)
{
    if (option_is_set(a, &option_tree))
        return locks_tree(cell, a);
    static const char *const titles[] = {"PATH", "CLAIM", "MODE",    "SINCE",      "HOST",
                                         "PID",  "LEASE", "SESSION", "GENERATION", "NOTE"};
    const char *path = a->operands_count > 0 ? a->operands[0] : "/";
    int code = cell_need_reader(cell);
    if (code != EXIT_DONE)
        return code;
    if (a->format == OUTPUT_JSON)
        return show_json(cell, path);
    struct table t;
    table_begin(&t, titles, sizeof(titles) / sizeof(titles[0]));
    code = read_locks(cell, path, &t, NULL);
    if (code == EXIT_DONE)
        table_print(&t, stdout);
    table_release(&t);
    return code;
}

/* ---- check ---- */

static int locks_check(struct cell *cell, const struct arguments *a)
{
    int code = cell_need_reader(cell);
    if (code != EXIT_DONE)
        return code;
    coord_error error = coord_check_sequencer(cell->session, a->operands[0], a->deadline_ms);
    if (error != COORD_OK && error != COORD_ERR_STALE_SEQUENCER)
        return cell_refused(cell, a->operands[0], error);
    bool held = error == COORD_OK;
    if (a->format == OUTPUT_JSON) {
        cJSON *object = cJSON_CreateObject();
        json_add_text(object, "sequencer", a->operands[0]);
        json_add_bool(object, "held", held);
        json_finish(object, false, stdout);
    } else if (held) {
        puts("held");
    }
    return held ? EXIT_DONE : cell_refused(cell, a->operands[0], error);
}

/* ---- session ---- */

/* own: it is the session through which we ask. */
static void add_session(struct table *t, const coord_session_info *s, bool own)
{
    char opened[UNITS_TIME_BYTES];
    units_format_time(s->opened_ms, opened);
    table_add(t, "%" PRIu64, s->session);
    table_add(t, "%s", s->host);
    table_add(t, "%" PRIu32, s->pid);
    table_add(t, "%s", opened);
    add_lease(t, s->ttl_ms);
    add_lease(t, s->lease_left_ms);
    table_add(t, "%" PRIu32, s->locks_count);
    table_add(t, "%" PRIu32, s->waits_count);
    table_add(t, "%" PRIu32, s->ephemerals_count);
    table_add(t, "%s", s->principal);
    table_add(t, "%s", s->killed ? "killed" : s->kept ? "kept lock" : own ? "this command" : "");
}

static int locks_sessions(struct cell *cell, const struct arguments *a)
{
    static const char *const titles[] = {"SESSION",    "HOST",      "PID",   "OPENED",
                                         "TTL",        "LEASE",     "LOCKS", "WAITS",
                                         "EPHEMERALS", "PRINCIPAL", "NOTE"};
    int code = cell_need_session_or_none(cell);
    if (code != EXIT_DONE)
        return code;
    coord_session_listing **pages = NULL;
    size_t count = 0;
    uint64_t after = 0, own = coord_session_id(cell->session);
    for (bool more = true; more;) {
        coord_session_listing *page;
        coord_error error = coord_sessions(cell->session, after, 0, a->deadline_ms, &page);
        if (error != COORD_OK) {
            code = cell_refused(cell, "", error);
            break;
        }
        pages = memory_resize(pages, count + 1, sizeof(coord_session_listing *));
        pages[count++] = page;
        more = page->more && page->count > 0;
        after = more ? page->sessions[page->count - 1].session : 0;
    }
    bool is_json = code == EXIT_DONE && a->format == OUTPUT_JSON;
    struct json_list list =
        is_json ? json_list_begin(cJSON_CreateObject(), "sessions", stdout) : (struct json_list){0};
    struct table t;
    table_begin(&t, titles, sizeof(titles) / sizeof(titles[0]));
    for (size_t p = 0; p < count; p++) {
        for (size_t i = 0; i < pages[p]->count; i++) {
            const coord_session_info *s = &pages[p]->sessions[i];
            if (is_json)
                json_list_add(&list, session_json(s, s->session == own));
            else
                add_session(&t, s, s->session == own);
        }
        coord_session_listing_free(pages[p]);
    }
    free(pages);
    if (is_json)
        json_list_end(&list);
    else if (code == EXIT_DONE)
        table_print(&t, stdout);
    table_release(&t);
    return code;
}

static const struct command locks_rows[] = {
    {.name = "locks",
     .summary = "list lock holders and waiters at PATH and below",
     .details = "'revoking' marks a holder that was forced to release the lock and has not done\n"
                "so yet. 'delayed' marks a lock that is unavailable for the lock delay of an\n"
                "expired session. For a kept lock, NOTE says who keeps it, until when and why,\n"
                "and --json adds its sequencer.\n",
     .example = "locks /app",
     .form = {.operands = "[PATH]", .operands_max = 1, .options = {&option_tree}},
     .shell = SHELL_SESSION | SHELL_PAGED | SHELL_HERE,
     .run = locks_show},
    {.name = "check",
     .summary = "check whether a sequencer's lock is still held",
     .details = "Exits with 0 if it is held, 1 if it is not, and 2 if the sequencer is\n"
                "malformed.\n",
     .example = "check \"$COORD_LOCK_SEQUENCER\"",
     .form = {.operands = "SEQUENCER", .operands_min = 1, .operands_max = 1},
     .shell = SHELL_SESSION,
     .run = locks_check},
};

const struct topic topic_locks = TOPIC("Lock and session", locks_rows);

static const struct command session_ls_rows[] = {
    {.name = "session ls",
     .summary = "list the sessions of the cell",
     .details = "NOTE marks killed sessions that have not ended yet, and this command's own\n"
                "session.\n",
     .example = "session ls",
     .form = {.operands = ""},
     .shell = SHELL_SESSION | SHELL_PAGED,
     .run = locks_sessions},
};

const struct topic topic_session_ls = TOPIC("Lock and session", session_ls_rows);
