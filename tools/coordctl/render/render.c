/* render.c - see render.h. After the start, a failure keeps the last version and is retried. */
#define _GNU_SOURCE
#include "tools/coordctl/render/render.h"

#include <errno.h>
#include <inttypes.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "libcoord/progress/progress.h"
#include "libcoord/src/api/span.h"
#include "tools/common/disk.h"
#include "tools/common/mirror.h"
#include "tools/common/paths.h"
#include "tools/common/stream.h"
#include "tools/common/text.h"
#include "tools/common/unreadable.h"
#include "tools/common/walk.h"
#include "tools/coordctl/cli/output.h"
#include "tools/coordctl/cli/signals.h"
#include "tools/coordctl/render/pidfile.h"
#include "tools/coordctl/render/schedule.h"
#include "tools/coordctl/render/target.h"
#include "tools/coordctl/render/template.h"

struct render {
    struct cell *cell;
    const struct arguments *a;
    const struct render_options *options;
    struct mustache template;
    struct quoting quoting;
    struct mirror mirror;
    struct target target;
    struct problem not_updated, not_reloaded; /* as last reported; "" after a success */
};

/* A retry that fails in the same way is not reported again. */
static void report(const struct render *r, struct problem *last, const char *what,
                   const struct problem *why)
{
    if (strcmp(last->text, why->text) != 0 && !r->target.told)
        text_message("%s: %s: %s", r->options->target, what, why->text);
    *last = *why;
}

static void print_result(const struct render *r, const char *event)
{
    if (r->target.outlet.is_standard_output)
        return;
    if (r->a->format == OUTPUT_JSON) {
        cJSON *object = cJSON_CreateObject();
        json_add_text(object, "event", event);
        json_add_text(object, "file", r->options->target);
        json_add_u64(object, "revision", r->target.revision);
        json_finish(object, true, stdout);
    } else {
        text_line("%-9s  %s  revision %" PRIu64, event, r->options->target, r->target.revision);
    }
    (void)output_flush(); /* a full log does not stop the updates */
}

/* The sources ignore the cell in a path, so such a tag would get the node of this cell. */
static bool tags_stay_in_cell(const struct render *r, struct problem *why)
{
    const char *own = coord_client_cell(r->cell->client);
    char name[PATHS_CELL_NAME_BYTES];
    for (size_t i = 0; i < r->template.count; i++) {
        const struct tag *t = &r->template.tags[i];
        if (t->kind != TAG_TEXT && paths_cell(t->text, name) != NULL && strcmp(name, own) != 0)
            return problem_set(why,
                               "line %zu: %s is not in the cell %s; a template reads one cell, "
                               "which --cell chooses",
                               t->line, t->text, own);
    }
    return true;
}

static int read_nodes(struct render *r, struct problem *why)
{
    signals_end_with(r->options->once ? EXIT_REFUSED : EXIT_DONE);
    if (atomic_load(&r->cell->session_lost)) {
        mirror_detach(&r->mirror);
        cell_end_session(r->cell);
    }
    coord_error error = cell_try_session(r->cell);
    if (error == COORD_OK)
        error = tags_stay_in_cell(r, why) ? mirror_update(&r->mirror, r->cell->session, why)
                                          : COORD_ERR_INVALID;
    else
        problem_set(why, "%s (%s)", coord_error_text(error), coord_error_detail());
    signals_end_no_more();
    return cell_exit_code(error);
}

/* A start against an empty or wrong cell must not empty all sections of a good file. */
static bool cell_looks_empty(const struct render *r)
{
    const struct tree *nodes = &r->mirror.nodes;
    return !nodes->exists && nodes->count == 0 && r->target.revision == 0 &&
           !r->template.has_inverted && !r->target.is_stream &&
           access(r->options->target, F_OK) == 0;
}

/* Without an answer, the node counts as unreadable: the last version then stays. */
static bool is_denied(void *context, const char *path)
{
    const struct cell *cell = context;
    char *address = walk_address(path);
    coord_stat stat;
    coord_error error = coord_stat_get(cell->session, address, cell->deadline_ms, &stat);
    free(address);
    return error != COORD_OK && error != COORD_ERR_NO_NODE;
}

static bool install(struct render *r, bool *changed, struct problem *why)
{
    const struct mirror *m = &r->mirror;
    const struct tree *node = tree_find(&m->nodes, r->target.source);
    if (r->options->template_file == NULL ? node == NULL : cell_looks_empty(r))
        return problem_set(why, "%s does not exist", r->target.source);
    if (r->options->template_file == NULL)
        return unreadable_check(node, r->target.source, why) &&
               target_install(&r->target, node, m->revision, changed, why);
    struct outline outline = {0};
    struct buffer out = BUFFER_INIT;
    template_note_lists(&r->template, &m->nodes);
    bool ok = template_expand(&r->template, &m->nodes, (struct template_access){is_denied, r->cell},
                              &outline, why) &&
              quote_write(&outline, r->quoting, &out, why);
    outline_release(&outline);
    const struct tree file = {.value = (char *)out.data, .length = out.length};
    ok = ok && target_install(&r->target, &file, m->revision, changed, why);
    buffer_release(&out);
    return ok;
}

static int attempt(struct render *r, bool is_first)
{
    struct problem why;
    bool changed = false;
    span_begin();
    int code = read_nodes(r, &why);
    if (code == EXIT_DONE && !install(r, &changed, &why))
        code = EXIT_REFUSED;
    span_end();
    if (code != EXIT_DONE) {
        report(r, &r->not_updated, "not updated", &why);
    } else if (changed || is_first || r->not_updated.text[0] != '\0') {
        print_result(r, changed ? "rendered" : "unchanged");
        r->not_updated.text[0] = '\0';
    }
    if (r->target.told)
        return code;
    if (!target_reload(&r->target, &why)) {
        report(r, &r->not_reloaded, "not reloaded", &why);
        return code != EXIT_DONE ? code : EXIT_REFUSED;
    }
    if (r->not_reloaded.text[0] != '\0' && !r->target.may_be_mixed) {
        print_result(r, "reloaded");
        r->not_reloaded.text[0] = '\0';
    }
    return code;
}

/* False if a signal ends the command first. */
static bool wait_until_due(struct render *r, struct schedule *s)
{
    while (!r->target.told) {
        if (atomic_exchange(&r->mirror.changed, false))
            schedule_changed(s, signals_now_ms(), r->options->settle_ms);
        int64_t wait_ms =
            atomic_load(&r->cell->session_lost) ? 0 : schedule_wait_ms(s, signals_now_ms());
        r->target.told = signals_is_end(signals_wait(wait_ms));
        if (wait_ms == 0) { /* the first signal may have been a wake-up */
            r->target.told = r->target.told || signals_is_end(signals_wait(0));
            break;
        }
    }
    return !r->target.told;
}

static int follow(struct render *r)
{
    struct schedule s = {0};
    int code = attempt(r, true);
    if (r->options->once || code == EXIT_USAGE)
        return code;
    for (;;) {
        if (r->target.outlet.is_broken)
            return EXIT_REFUSED;
        if (code == EXIT_UNREACHABLE) /* the attempt itself has waited */
            s.retry_ms = 0;
        schedule_attempted(&s, signals_now_ms(), code == EXIT_DONE);
        if (!wait_until_due(r, &s))
            return EXIT_DONE;
        code = attempt(r, false);
    }
}

static bool is_same_file(const char *a, const char *b)
{
    struct stat x, y;
    return stat(a, &x) == 0 && stat(b, &y) == 0 && x.st_dev == y.st_dev && x.st_ino == y.st_ino;
}

static bool load_template(struct render *r, struct problem *why)
{
    const struct render_options *o = r->options;
    size_t length;
    r->quoting.file = quote_syntax_of_file(o->target);
    r->quoting.has_style = o->quote != NULL && quote_parse(o->quote, &r->quoting.style);
    if (!r->target.is_stream && is_same_file(o->template_file, o->target)) {
        problem_set(why, "--render would overwrite the template");
        return false;
    }
    char *text = disk_drain(stream_open_input(o->template_file), TEMPLATE_BYTES_MAX, &length);
    if (text == NULL && errno == EFBIG)
        problem_set(why, "exceeds the limit of %d bytes", TEMPLATE_BYTES_MAX);
    else if (text == NULL)
        problem_errno(why, "read", "the template");
    bool ok = text != NULL && template_parse(&r->template, text, length, why);
    if (ok && r->template.space != NULL)
        text_message("%s: line %zu: %s is taken as part of a node's name", o->template_file,
                     r->template.space_line, r->template.space);
    free(text);
    return ok;
}

static int render_sources(struct render *r, const struct source *sources, size_t count)
{
    const struct arguments *a = r->a;
    struct problem why;
    int code = EXIT_REFUSED;
    r->target.source = paths_inside(a->operands_count > 0 ? a->operands[0] : sources[0].path);
    mirror_init(&r->mirror, sources, count, a->deadline_ms, signals_wake);
    r->mirror.fetches = true;
    if (target_prepare(&r->target, &r->mirror.nodes, &why)) {
        r->mirror.revision = r->target.revision;
        code = follow(r);
    } else {
        text_message("%s: %s", r->options->target, why.text);
    }
    outlet_release(&r->target.outlet);
    tree_release(&r->target.known_files);
    mirror_release(&r->mirror);
    return code;
}

int render_run(struct cell *cell, const struct arguments *a, const struct render_options *options)
{
    struct render r = {.cell = cell, .a = a, .options = options, .target = {.options = options}};
    struct problem why;
    int code = EXIT_USAGE;
    signal(SIGPIPE, SIG_IGN); /* a closed log does not stop the updates */
    if (options->signal != NULL)
        r.target.signal_number = pidfile_parse_signal(options->signal);
    r.target.is_stream = stream_is_named(options->target);
    if (r.target.is_stream && options->recursive)
        text_message("%s: -r needs a folder; export writes a subtree to a stream", options->target);
    else if (!rights_parse(&r.target.rights, options->mode, options->owner, &why))
        text_message("%s", why.text);
    else if (options->template_file == NULL)
        code = render_sources(&r, &(struct source){a->operands[0], options->recursive}, 1);
    else if (load_template(&r, &why))
        code = render_sources(&r, r.template.sources, r.template.sources_count);
    else
        text_message("%s: %s", options->template_file, why.text);
    template_release(&r.template);
    return code;
}
