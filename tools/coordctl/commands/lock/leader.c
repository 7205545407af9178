/* leader.c - leader: who leads, now or from now on. */
#include <inttypes.h>
#include <pthread.h>
#include <stdlib.h>
#include <string.h>

#include "tools/common/memory.h"
#include "tools/common/text.h"
#include "tools/coordctl/cli/command.h"
#include "tools/coordctl/cli/output.h"
#include "tools/coordctl/cli/renew.h"
#include "tools/coordctl/cli/signals.h"

static const struct option_row option_follow = {.name = "follow",
                                                .own_process = true,
                                                .kind = OPTION_SWITCH,
                                                .help =
                                                    "print every leader change, until INT or TERM"};

/* sequencer NULL: nobody leads. */
static void leader_json(const char *path, const coord_leadership *l, bool line)
{
    cJSON *object = cJSON_CreateObject();
    json_add_text(object, "path", path);
    if (l->sequencer != NULL) {
        json_add_content(object, "value", l->value, l->length);
        json_add_text(object, "sequencer", l->sequencer);
    } else {
        cJSON_AddNullToObject(object, "value");
        cJSON_AddNullToObject(object, "sequencer");
    }
    if (line) {
        json_add_bool(object, "superseded", l->superseded);
        json_add_bool(object, "missed", l->missed);
    }
    json_finish(object, line, stdout);
}

static int show_now(struct cell *cell, const struct arguments *a)
{
    const char *path = a->operands[0];
    void *value;
    size_t length;
    char *sequencer;
    coord_error error =
        coord_leader(cell->session, path, a->deadline_ms, &value, &length, &sequencer);
    if (error != COORD_OK)
        return cell_refused(cell, path, error);
    if (a->format == OUTPUT_JSON) {
        coord_leadership now = {.sequencer = sequencer, .value = value, .length = length};
        leader_json(path, &now, false);
    } else if (a->format == OUTPUT_RAW) {
        fwrite(value, 1, length, stdout);
    } else {
        fputs("value      ", stdout);
        text_write(stdout, value, length);
        putchar('\n');
        text_line("sequencer  %s", sequencer);
    }
    coord_free(value);
    coord_free(sequencer);
    return EXIT_DONE;
}

/* ---- --follow ---- */

/* The library's thread prints: it may block on our output, as nothing else is to be
 * told by it. The mutex is for the end. */
struct follower {
    const struct arguments *a;
    pthread_mutex_t mutex;
    bool broken;
    bool is_renewed; /* the next report is the first of a new session */
    char *last;      /* owned; the sequencer of the last report, or NULL for nobody */
};

static void print_leader(const struct arguments *a, const coord_leadership *l)
{
    if (a->format == OUTPUT_JSON) {
        leader_json(a->operands[0], l, true);
        return;
    }
    if (l->missed)
        puts("missed   some that led in between");
    if (l->sequencer == NULL) {
        puts("nobody");
        return;
    }
    fputs(l->superseded ? "led     " : "leads   ", stdout);
    text_write(stdout, l->sequencer, strlen(l->sequencer));
    fputs("  ", stdout);
    text_write(stdout, l->value, l->length);
    putchar('\n');
}

/* Others may have led between two sessions, unless the same leader still leads. */
static void report(struct follower *f, coord_leadership l)
{
    bool is_same = f->last != NULL && l.sequencer != NULL && strcmp(f->last, l.sequencer) == 0;
    l.missed |= f->is_renewed && !is_same;
    f->is_renewed = false;
    free(f->last);
    f->last = l.sequencer != NULL ? memory_join(l.sequencer, "", "") : NULL;
    print_leader(f->a, &l);
}

static void on_leader(void *context, const coord_leadership *l)
{
    struct follower *f = context;
    pthread_mutex_lock(&f->mutex);
    if (l->denied)
        text_message(
            "%s: permission denied: an access list has changed; stopped following the election",
            f->a->operands[0]);
    else
        report(f, *l);
    f->broken |= !output_flush() || l->denied;
    bool broken = f->broken;
    pthread_mutex_unlock(&f->mutex);
    if (broken)
        signals_wake();
}

static int follow(struct cell *cell, struct follower *f)
{
    for (;;) {
        pthread_mutex_lock(&f->mutex);
        bool broken = f->broken;
        pthread_mutex_unlock(&f->mutex);
        if (broken)
            return EXIT_REFUSED;
        if (atomic_load(&cell->session_lost))
            return RENEW_WANTED;
        if (signals_is_end(signals_wait(-1)))
            return EXIT_DONE;
    }
}

/* The observer says nothing while nobody leads yet: so it is said here. */
static coord_error tell_nobody_first(struct cell *cell, const struct arguments *a,
                                     struct follower *f)
{
    void *value;
    size_t length;
    coord_error error =
        coord_leader(cell->session, a->operands[0], a->deadline_ms, &value, &length, NULL);
    if (error == COORD_OK)
        coord_free(value);
    if (error != COORD_ERR_NOT_HELD && error != COORD_ERR_NO_NODE)
        return error;
    const coord_leadership nobody = {.sequencer = NULL};
    on_leader(f, &nobody);
    return COORD_OK;
}

static int follow_in_session(struct cell *cell, struct follower *f, bool is_renewed)
{
    const char *path = f->a->operands[0];
    coord_observer *observer = NULL;
    f->is_renewed = is_renewed;
    coord_error error = tell_nobody_first(cell, f->a, f);
    if (error == COORD_OK)
        error = coord_observe(cell->session, path, on_leader, f, f->a->deadline_ms, &observer);
    if (error != COORD_OK)
        return is_renewed ? renew_or_refuse(cell, path, error, coord_error_detail())
                          : cell_refused(cell, path, error);
    int code = follow(cell, f);
    coord_observe_close(observer);
    return code;
}

static int show_all(struct cell *cell, const struct arguments *a)
{
    struct follower f = {.a = a};
    pthread_mutex_init(&f.mutex, NULL);
    int code = follow_in_session(cell, &f, false);
    while (code == RENEW_WANTED && (code = renew_session(cell, a->operands[0])) == RENEW_WANTED)
        code = follow_in_session(cell, &f, true);
    free(f.last);
    pthread_mutex_destroy(&f.mutex);
    return code;
}

static int leader_show(struct cell *cell, const struct arguments *a)
{
    if (option_is_set(a, &option_follow))
        signals_hold();
    int code = option_is_set(a, &option_follow) ? cell_need_session_to_follow(cell)
                                                : cell_need_reader(cell);
    if (code != EXIT_DONE)
        return code;
    return option_is_set(a, &option_follow) ? show_all(cell, a) : show_now(cell, a);
}

static const struct command rows[] = {
    {.name = "leader",
     .summary = "show the value and sequencer of an election's leader",
     .details = "Exits with 1 if there is no leader. With --follow, prints one line for the\n"
                "current leader and one for each change, until INT or TERM. If its session\n"
                "expires, it goes on in a new one, and first prints the current leader again.\n",
     .example = "leader /app/leader -o raw",
     .form = {.operands = "PATH",
              .operands_min = 1,
              .operands_max = 1,
              .options = {&option_follow, &option_ttl}},
     .shell = SHELL_SESSION,
     .run = leader_show},
};

const struct topic topic_leader = TOPIC("Lock and session", rows);
