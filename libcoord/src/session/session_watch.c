/* session_watch.c - watches that outlive the link.
 *
 * A server knows a watch for as long as the stream stands. So after each Attach
 * all are registered anew, with the last revision that the application was told,
 * and the server tells at once what changed after it. Events of a watch never go
 * back: what is not newer than the registration (`floor`) was told before.
 *
 * Several events can be of one revision; they come in one message, or those that fit and a
 * RESYNC, so a revision that was told is told in full.
 *
 * The application has the answer before the first event, unless it asked for the
 * past: then events tell what the answer shows.
 *
 * A progress mark says of all watches of the stream how far they were told, so
 * that a watch of what seldom changes asks for little when it comes back. It holds
 * only for those that the server knew then: whose registration was answered. */
#include <stdlib.h>
#include <string.h>

#include "libcoord/base/check.h"
#include "libcoord/src/session/session_internal.h"

/* The client confirms the values of folders after this many bytes. */
enum { FOLDER_CONFIRM_BYTES = 1024 };

AVL_BY_NUMBER(by_id, struct client_watch, node, id)

static struct client_watch *watch_find(const struct client_session *s, uint64_t id)
{
    return container_of_or_null(avl_find(&s->watches, &id, by_id), struct client_watch, node);
}

static bool is_lapsed(const struct client_watch *w)
{
    return w->started && (w->throttled || w->owes_resync);
}

/* Sets `started`, `throttled` or `owes_resync` of the watch. */
static void set_flag(struct client_session *s, struct client_watch *w, bool *flag, bool value)
{
    s->had_lapsed |= is_lapsed(w);
    s->lapsed_count -= is_lapsed(w);
    *flag = value;
    s->lapsed_count += is_lapsed(w);
}

static void start(struct client_session *s, struct client_watch *w)
{
    if (!w->started)
        w->throttled = false; /* the server has accepted it */
    set_flag(s, w, &w->started, true);
}

static void watch_free(struct client_session *s, struct client_watch *w)
{
    set_flag(s, w, &w->throttled, false);
    set_flag(s, w, &w->owes_resync, false);
    list_remove(&w->link);
    avl_remove(&s->watches, &w->node);
    buffer_release(&w->kept);
    free(w->path);
    free(w);
}

static void tell(struct client_session *s, struct client_watch *w, enum err status,
                 const Coord__V1__Answer *answer)
{
    client_tell(s, w->token, status, answer, false);
    w->token = 0;
}

void client_watch_add(struct client_session *s, const struct client_event *event)
{
    enum err refused = ERR_OK;
    if (client_over(s))
        refused = ERR_EXPIRED;
    else if (s->closing)
        refused = ERR_CANCELLED;
    else if (event->deadline_ns <= s->now_ns)
        refused = ERR_TIMEOUT;
    else if (watch_find(s, event->watch->id) != NULL)
        refused = ERR_INVALID;
    else if (s->watches.count >= CLIENT_SESSION_WATCHES_MAX)
        refused = ERR_QUOTA;
    if (refused != ERR_OK) {
        client_tell(s, event->token, refused, NULL, false);
        return;
    }
    struct client_watch *w = check_calloc(1, sizeof *w);
    w->id = event->watch->id;
    w->path = check_strdup(event->watch->path);
    w->content = event->watch->content;
    w->lock = event->watch->lock;
    w->subtree = event->watch->subtree;
    w->children = event->watch->children;
    w->value = event->watch->value;
    w->folder = event->watch->folder;
    w->value_bytes_max = event->watch->value_bytes_max;
    if (event->watch->confirmation != NULL) {
        w->confirmed_term = event->watch->confirmation->term;
        w->confirmed_revision = event->watch->confirmation->revision;
    }
    w->seen = event->watch->known_revision;
    w->from_past = w->seen != 0;
    w->owes_resync = w->from_past && w->seen <= s->old_view_revision;
    w->token = event->token;
    w->deadline_ns = event->deadline_ns;
    list_init(&w->link);
    list_append(&s->watch_queue, &w->link);
    CHECK(avl_insert(&s->watches, &w->node, &w->id, by_id) == NULL);
    s->deadline_min_ns = ns_min(s->deadline_min_ns, w->deadline_ns);
}

static void unwatch(struct client_session *s, struct client_watch *w)
{
    if (w->asked) { /* also with an Attach that is not answered yet */
        Coord__V1__Unwatch m = COORD__V1__UNWATCH__INIT;
        m.id = w->id;
        /* Nobody waits for the answer: the number is never asked about. */
        client_wire_message(s, CLIENT_FIELD_UNWATCH, &m.base, s->next_read_seq++);
    }
    watch_free(s, w);
}

void client_watch_remove(struct client_session *s, uint64_t id)
{
    struct client_watch *w = watch_find(s, id);
    if (w == NULL)
        return;
    tell(s, w, ERR_CANCELLED, NULL);
    unwatch(s, w);
}

bool client_watch_give_up(struct client_session *s, uint64_t token)
{
    for (struct avl_node *at = avl_first(&s->watches); at != NULL; at = avl_next(at)) {
        struct client_watch *w = container_of(at, struct client_watch, node);
        if (token != 0 && w->token == token) {
            client_watch_remove(s, w->id);
            return true;
        }
    }
    return false;
}

void client_watches_tick(struct client_session *s)
{
    for (struct avl_node *at = avl_first(&s->watches), *next; at != NULL; at = next) {
        next = avl_next(at);
        struct client_watch *w = container_of(at, struct client_watch, node);
        if (w->token == 0)
            continue;
        if (w->deadline_ns <= s->now_ns) {
            tell(s, w, w->throttled ? ERR_THROTTLED : ERR_TIMEOUT, NULL);
            unwatch(s, w);
        } else {
            s->deadline_min_ns = ns_min(s->deadline_min_ns, w->deadline_ns);
        }
    }
}

static void ask(struct client_session *s, struct client_watch *w)
{
    Coord__V1__Watch m = COORD__V1__WATCH__INIT;
    Coord__V1__Confirmation confirmation = COORD__V1__CONFIRMATION__INIT;
    m.id = w->id;
    m.path = w->path;
    m.content = w->content;
    m.lock = w->lock;
    m.subtree = w->subtree;
    m.children = w->children;
    m.value = w->value;
    m.folder = w->folder;
    m.value_bytes_max = w->value_bytes_max;
    m.known_revision = w->seen;
    m.resumed = w->answered;
    confirmation.term = w->confirmed_term;
    confirmation.revision = w->confirmed_revision;
    m.confirmation = w->confirmed_term != 0 && !w->answered ? &confirmation : NULL;
    w->floor = w->seen;
    w->asked = true;
    w->retry_at_ns = 0;
    w->request = s->next_read_seq++;
    list_remove(&w->link);
    list_append(&s->watch_asked, &w->link);
    client_wire_message(s, CLIENT_FIELD_WATCH, &m.base, w->request);
}

void client_watches_send(struct client_session *s)
{
    bool coming_back = s->link == CLIENT_LINK_BEGINNING && s->id != 0;
    if (s->link != CLIENT_LINK_ATTACHED && !coming_back)
        return;
    /* A confirmation before the listing would put further values on the line beside it. */
    if (!s->awaits_listing && s->folder_position - s->folder_confirmed >= FOLDER_CONFIRM_BYTES) {
        client_wire_folder_position(s);
        s->folder_confirmed = s->folder_position;
    }
    for (struct list *at = s->watch_queue.next, *next; at != &s->watch_queue; at = next) {
        next = at->next;
        struct client_watch *w = container_of(at, struct client_watch, link);
        /* A new one is a call, and waits until the session is safe. */
        if (!w->started && (!client_may_tell(s) || coming_back))
            continue;
        if (w->retry_at_ns <= s->now_ns)
            ask(s, w);
    }
}

int64_t client_watches_wake(const struct client_session *s)
{
    int64_t first_ns = NEVER_NS;
    for (const struct list *at = s->watch_queue.next; at != &s->watch_queue; at = at->next) {
        const struct client_watch *w = container_of(at, const struct client_watch, link);
        if (w->retry_at_ns > s->now_ns)
            first_ns = ns_min(first_ns, w->retry_at_ns);
    }
    return first_ns;
}

/* Without a certificate, the UNIX socket and TCP give different principals. So a new connection
 * can change the right although no list has changed, and the server sends no RESYNC for that.
 * A watch that is still to start needs one too, if it continues a read under the old right. */
void client_watches_view_changed(struct client_session *s)
{
    s->old_view_revision = s->revision;
    for (struct avl_node *at = avl_first(&s->watches); at != NULL; at = avl_next(at)) {
        struct client_watch *w = container_of(at, struct client_watch, node);
        set_flag(s, w, &w->owes_resync, w->started || w->from_past);
    }
}

/* False if the arena of this step is full. */
static bool resync(struct client_session *s, struct client_watch *w, uint64_t revision)
{
    Coord__V1__Event *event = arena_try(&s->arena, sizeof *event);
    if (event == NULL)
        return false;
    coord__v1__event__init(event);
    event->watch = w->id;
    event->kind = COORD__V1__EVENT__KIND__RESYNC;
    event->revision = w->seen = revision > w->seen ? revision : w->seen;
    client_effect_add(s, CLIENT_EFFECT_WATCHED)->event = event;
    set_flag(s, w, &w->owes_resync, false);
    return true;
}

void client_watch_answered(struct client_session *s, uint64_t request,
                           const Coord__V1__Answer *answer)
{
    struct client_watch *w = NULL;
    for (struct list *at = s->watch_asked.next; at != &s->watch_asked; at = at->next) {
        w = container_of(at, struct client_watch, link);
        if (w->request == request)
            break;
        w = NULL;
    }
    if (w == NULL)
        return;
    enum err status = client_status_of(answer);
    if (status == ERR_NOT_LEADER) {
        client_link_redirect(s, answer->message);
        return;
    }
    bool is_final =
        status == ERR_OK || status == ERR_NO_NODE || (status == ERR_PERMISSION && w->started);
    if (w->owes_resync && is_final && !resync(s, w, answer->revision))
        status = ERR_THROTTLED; /* so it registers again */
    list_remove(&w->link);
    if (status == ERR_NO_NODE)
        status = ERR_OK; /* a name that does not exist can be watched */
    if (status == ERR_PERMISSION && w->answered)
        status = ERR_OK; /* see Watch.resumed */
    set_flag(s, w, &w->throttled, status == ERR_THROTTLED);
    if (w->answered || w->throttled) {
        if (status != ERR_OK) {
            w->retry_at_ns = s->now_ns + ms_to_ns(CLIENT_SESSION_THROTTLED_MS);
            list_append(&s->watch_queue, &w->link);
        }
        return;
    }
    if (status != ERR_OK) {
        tell(s, w, status, answer);
        watch_free(s, w);
        return;
    }
    if (!w->from_past && !client_may_tell(s)) {
        /* Kept until the session is safe it would come behind events that are newer.
         * Asked for again then, it tells a present that no event went ahead of. */
        list_append(&s->watch_queue, &w->link);
        return;
    }
    w->answered = true;
    start(s, w);
    /* All up to here was told before: it is in the answer, or events brought it. */
    if (answer->revision > w->seen)
        w->seen = answer->revision;
    w->floor = w->seen;
    if (client_may_tell(s))
        tell(s, w, ERR_OK, answer);
    else
        client_answer_keep(&w->kept, answer);
}

static void progress(struct client_session *s, uint64_t revision)
{
    for (struct avl_node *at = avl_first(&s->watches); at != NULL; at = avl_next(at)) {
        struct client_watch *w = container_of(at, struct client_watch, node);
        bool registered = w->asked && list_empty(&w->link);
        if (registered && revision > w->seen)
            w->seen = revision;
    }
}

/* What a registration brings of the past need not be in order, only newer than
 * what was known; afterwards revisions do not fall. */
static bool is_old(const struct client_watch *w, uint64_t revision)
{
    bool catching_up = !list_empty(&w->link);
    return revision <= w->floor || (!catching_up && revision < w->seen);
}

void client_watch_event(struct client_session *s, const Coord__V1__Event *event)
{
    if (event->kind == COORD__V1__EVENT__KIND__PROGRESS) {
        progress(s, event->revision);
        return;
    }
    if (event->folder_position > s->folder_position) {
        s->folder_position = event->folder_position;
        s->awaits_listing |= event->folder == NULL;
    }
    struct client_watch *w = watch_find(s, event->watch);
    if (w == NULL || !(w->answered || w->from_past) || is_old(w, event->revision))
        return;
    if (event->revision > w->seen)
        w->seen = event->revision;
    start(s, w);
    client_effect_add(s, CLIENT_EFFECT_WATCHED)->event = event;
    if (event->kind == COORD__V1__EVENT__KIND__RESYNC)
        set_flag(s, w, &w->owes_resync, false);
}

static bool is_write(const Coord__V1__Event *e)
{
    return e->kind == COORD__V1__EVENT__KIND__CREATED || e->kind == COORD__V1__EVENT__KIND__CONTENT;
}

static bool is_empty_write(const struct client_effect *e)
{
    return e->kind == CLIENT_EFFECT_WATCHED && is_write(e->event) && e->event->stat != NULL &&
           e->event->stat->content_bytes == 0;
}

struct later_change {
    struct avl_node by_subject;
    uint64_t watch, revision;
    const char *path; /* borrowed; NULL for a RESYNC, which stands for the rest of its revision */
};

static int by_subject(const void *key, const struct avl_node *node)
{
    const struct later_change *a = key, *b = container_of(node, struct later_change, by_subject);
    if (a->watch != b->watch)
        return a->watch < b->watch ? -1 : 1;
    if (a->revision != b->revision)
        return a->revision < b->revision ? -1 : 1;
    if (a->path == NULL || b->path == NULL)
        return (a->path != NULL) - (b->path != NULL);
    return strcmp(a->path, b->path);
}

/* The server leaves out a value that its revision overwrites, but an empty value looks the same.
 * It must not say more, because the members of a Byzantine cell have to send equal bytes. */
void client_watches_mark_overwritten(struct client_session *s)
{
    struct client_effect *list = s->out->list;
    uint32_t first = 0, count = s->out->count;
    while (first < count && !is_empty_write(&list[first]))
        first++;
    if (count - first < 2)
        return;
    struct later_change *changes = check_malloc((count - first) * sizeof *changes);
    struct avl later = {0};
    for (uint32_t i = count; i-- > first;) {
        if (list[i].kind != CLIENT_EFFECT_WATCHED)
            continue;
        const Coord__V1__Event *e = list[i].event;
        struct later_change *c = &changes[i - first];
        *c = (struct later_change){.watch = e->watch, .revision = e->revision};
        bool is_cut_off = avl_find(&later, c, by_subject) != NULL, is_changed = false;
        c->path = e->kind == COORD__V1__EVENT__KIND__RESYNC ? NULL : e->path;
        if (c->path == NULL || is_write(e) || e->kind == COORD__V1__EVENT__KIND__DELETED)
            is_changed = avl_insert(&later, &c->by_subject, c, by_subject) != NULL;
        list[i].is_overwritten = is_empty_write(&list[i]) && (is_cut_off || is_changed);
    }
    free(changes);
}

void client_watches_unlinked(struct client_session *s)
{
    s->folder_position = s->folder_confirmed = 0;
    s->awaits_listing = false;
    for (struct avl_node *at = avl_first(&s->watches); at != NULL; at = avl_next(at)) {
        struct client_watch *w = container_of(at, struct client_watch, node);
        w->asked = false;
        w->retry_at_ns = 0;
        list_remove(&w->link);
        list_append(&s->watch_queue, &w->link);
    }
}

void client_watches_safe(struct client_session *s)
{
    for (struct avl_node *at = avl_first(&s->watches); at != NULL; at = avl_next(at)) {
        struct client_watch *w = container_of(at, struct client_watch, node);
        if (w->answered && w->token != 0)
            tell(s, w, ERR_OK, client_answer_unpack(s, &w->kept));
    }
}

void client_watches_finish(struct client_session *s, bool tell_callers)
{
    for (struct avl_node *at; (at = avl_first(&s->watches)) != NULL;) {
        struct client_watch *w = container_of(at, struct client_watch, node);
        if (tell_callers)
            tell(s, w, ERR_EXPIRED, NULL);
        watch_free(s, w);
    }
}
