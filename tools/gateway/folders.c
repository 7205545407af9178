/* folders.c - see folders.h. A folder has one call to the cell at a time, which serves all readers
 * that have asked before it started. */
#define _GNU_SOURCE
#include "tools/gateway/folders.h"

#include <stdlib.h>

#include "libcoord/src/ops/folder.h"

enum {
    /* A copy without readers is kept this long, for its clients' next requests. */
    FOLDER_IDLE_MS = 5000,
    FOLDERS_IDLE_MAX = 256, /* beyond it, the copy that was idle longest is dropped */
    /* Limits the copies with their queued changes and their built answers. Beyond it, idle copies
     * are dropped. If that is not enough, a folder is read for each answer. */
    FOLDERS_BYTES_MAX = 64 << 20,
};

struct shared_folder {
    struct avl_node by_path;
    struct list idle_link;
    struct wakeup idle_end;
    char *path;          /* owned */
    struct folder *copy; /* owned; NULL until the watch is being opened */
    coord_watch *watch;  /* owned, or NULL */
    size_t bytes;        /* its part of `total_bytes` */
    struct list asking;  /* of struct folder_reader, by their deadlines */
    struct list resting;
    struct folder_answer built;
    uint64_t built_revision; /* of the view that `built` stands for */

    struct cell_call call;
    enum { STEP_NONE, STEP_QUEUED, STEP_OPEN, STEP_READ, STEP_CONFIRM, STEP_ANSWER } step;
    struct wakeup next_turn; /* in STEP_ANSWER, the confirmed copy waits for a turn with budget */
    uint64_t confirmed_revision;
    int64_t call_due_ms;   /* the deadline of the newest reader when the call was queued */
    struct wakeup overdue; /* for readers whose deadline comes before that */
    uint64_t served;       /* the call serves the questions up to this number */
    uint64_t waited; /* the questions up to this number have had their turn in the queue of reads */
    uint64_t evictions_count; /* folders_evictions_count when the watch was asked for */
    bool is_dropped;          /* it is freed when its call ends */
};

static struct avl folders;
static struct list idle = {&idle, &idle}; /* the longest idle first */
static size_t idle_count, total_bytes;
static uint64_t questions_count, evictions_count;

AVL_BY_SLICE(by_path, struct shared_folder, by_path, slice_of_string(element->path))

static struct folder_reader *first_of(const struct list *readers)
{
    return container_of_or_null(list_first(readers), struct folder_reader, link);
}

/* ---- keeping and dropping ---- */

static void end_idling(struct shared_folder *f)
{
    idle_count -= !list_empty(&f->idle_link);
    list_remove(&f->idle_link);
    wakeup_cancel(&f->idle_end);
}

static void forget_built(struct shared_folder *f)
{
    shared_json_free(f->built.json);
    f->built = (struct folder_answer){.json = NULL};
}

static void shared_folder_free(struct shared_folder *f)
{
    wakeup_cancel(&f->next_turn);
    forget_built(f);
    folder_unref(f->copy);
    free(f->path);
    free(f);
}

static void drop(void *context)
{
    struct shared_folder *f = context;
    evictions_count += !list_empty(&f->idle_link);
    wakeup_cancel(&f->overdue);
    list_append_all(&f->resting, &f->asking);
    for (struct folder_reader *r; (r = first_of(&f->resting)) != NULL; r->folder = NULL)
        list_remove(&r->link);
    end_idling(f);
    avl_remove(&folders, &f->by_path);
    total_bytes -= f->bytes;
    coord_watch_close(f->watch);
    f->is_dropped = true;
    if (f->step == STEP_NONE || f->step == STEP_ANSWER)
        shared_folder_free(f);
}

static void drop_longest_idle(void)
{
    drop(container_of(list_first(&idle), struct shared_folder, idle_link));
}

uint64_t folders_evictions_count(void)
{
    return evictions_count;
}

bool folders_evict_idle(uint64_t count_before)
{
    while (idle_count > 0)
        drop_longest_idle();
    return evictions_count > count_before;
}

void folders_drop_all(void)
{
    for (struct avl_node *at; (at = avl_first(&folders)) != NULL;)
        drop(container_of(at, struct shared_folder, by_path));
}

static void count_bytes(struct shared_folder *f)
{
    total_bytes -= f->bytes;
    f->bytes = f->watch == NULL ? 0 : folder_bytes(f->copy) + shared_json_bytes(f->built.json);
    total_bytes += f->bytes;
}

/* It may free the folder if that is idle. */
static void keep_bounds(struct shared_folder *f)
{
    bool is_idle = !list_empty(&f->idle_link);
    count_bytes(f);
    while (idle_count > FOLDERS_IDLE_MAX || (idle_count > 0 && total_bytes > FOLDERS_BYTES_MAX))
        drop_longest_idle();
    if (is_idle || total_bytes <= FOLDERS_BYTES_MAX || f->watch == NULL)
        return;
    folder_drop_changes(f->copy);
    if (f->step != STEP_READ) /* what it has read answers its readers first */
        folder_forget(f->copy);
    forget_built(f);
    count_bytes(f);
}

static void time_first_reader(struct shared_folder *f)
{
    const struct folder_reader *first = first_of(&f->asking);
    if (first != NULL && first->due_ms < f->call_due_ms)
        wakeup_set(&f->overdue, first->due_ms);
}

/* The call gets the deadline of its newest reader. With that of the oldest, steady requests would
 * leave each call too little time, even after an outage has ended. */
static void submit(struct shared_folder *f)
{
    f->step = STEP_QUEUED;
    f->served = questions_count;
    f->call_due_ms = container_of(f->asking.previous, struct folder_reader, link)->due_ms;
    calls_submit_within(&f->call, ms_max(1, f->call_due_ms - loop_now_ms()));
    if (first_of(&f->asking)->asked <= f->waited) /* readers of several calls queue only once */
        calls_move_to_front(&f->call);
    time_first_reader(f);
}

/* Starts the folder's next call, or lets it idle, and keeps the bounds. It may free the folder. */
static void settle(struct shared_folder *f)
{
    if (f->step != STEP_NONE)
        return;
    const struct folder_reader *first = first_of(&f->asking);
    bool is_idle = first == NULL && list_empty(&f->resting);
    if (is_idle && (f->watch == NULL || folder_update(f->copy) == FOLDER_NEEDS_READ)) {
        drop(f);
        return;
    }
    if (is_idle && list_empty(&f->idle_link)) {
        list_append(&idle, &f->idle_link);
        idle_count++;
        wakeup_set(&f->idle_end, loop_now_ms() + FOLDER_IDLE_MS);
    } else if (first != NULL) {
        submit(f);
    }
    keep_bounds(f);
}

/* ---- calling the cell ---- */

static void note_question(struct folder_reader *r)
{
    if (r->asked == 0) {
        r->due_ms = loop_now_ms() + gateway.deadline_ms;
        list_remove(&r->link);
        list_append(&r->folder->asking, &r->link);
    }
    r->asked = ++questions_count;
}

static void on_change(void *context, const coord_event *event)
{
    (void)event;
    struct shared_folder *f = container_of(context, struct shared_folder, call);
    for (struct folder_reader *r; (r = first_of(&f->resting)) != NULL;)
        note_question(r);
    if (f->watch != NULL)
        folder_rearm(f->copy); /* so that the changes are counted while they wait for a call */
    if (f->step == STEP_NONE)
        settle(f);
    else if (!f->is_dropped)
        keep_bounds(f);
}

static coord_error start(struct cell_call *call, coord_session *session, int64_t deadline_ms)
{
    struct shared_folder *f = container_of(call, struct shared_folder, call);
    if (f->is_dropped)
        return COORD_ERR_CANCELLED;
    f->served = questions_count;
    const struct folder_reader *first = first_of(&f->asking);
    if (first != NULL && first->asked > f->waited)
        f->waited = f->served;
    if (f->watch == NULL) {
        f->step = STEP_OPEN;
        f->evictions_count = evictions_count;
        folder_unref(f->copy);
        f->copy = folder_new();
        return folder_watch_async(f->copy, session, f->path, true, on_change, deadline_ms,
                                  calls_done, call);
    }
    f->step = folder_update(f->copy) == FOLDER_NEEDS_READ ? STEP_READ : STEP_CONFIRM;
    if (f->step == STEP_READ)
        return folder_read_async(f->copy, deadline_ms, calls_done, call);
    return coord_stat_get_async(session, f->path, deadline_ms, calls_done, call);
}

static void answer_reader(struct folder_reader *r, const coord_result *result)
{
    r->asked = 0;
    list_remove(&r->link);
    list_append(&r->folder->resting, &r->link);
    r->answer(r, result, &r->folder->built);
}

static void on_overdue(void *context)
{
    struct shared_folder *f = context;
    const coord_result result = calls_overdue_result();
    int64_t due_ms = f->overdue.due_ms;
    for (struct folder_reader *r; (r = first_of(&f->asking)) != NULL && r->due_ms <= due_ms;)
        answer_reader(r, &result);
    time_first_reader(f);
}

/* Answers the readers that the call has served and that are due by then. */
static void answer_readers(struct shared_folder *f, const coord_result *result, int64_t due_ms)
{
    for (struct list *at = f->asking.next, *next; at != &f->asking; at = next) {
        struct folder_reader *r = container_of(at, struct folder_reader, link);
        next = at->next;
        if (r->asked <= f->served && r->due_ms <= due_ms)
            answer_reader(r, result);
    }
}

static void answer_from_copy(struct shared_folder *f, uint64_t read_revision)
{
    const coord_view view = folder_view(f->copy);
    const coord_children children = {.entries = (coord_child *)(uintptr_t)view.children,
                                     .count = view.children_count,
                                     .revision = view.revision > read_revision ? view.revision
                                                                               : read_revision};
    const coord_result result = {.error = view.exists ? COORD_OK : COORD_ERR_NO_NODE,
                                 .detail = view.exists ? "" : "path: no such node",
                                 .children = &children};
    /* A read can show other children at the same revision, because rights change without one. */
    if (f->step == STEP_READ || f->built_revision != view.revision)
        forget_built(f);
    f->built_revision = view.revision;
    answer_readers(f, &result, INT64_MAX);
    if (folder_update(f->copy) == FOLDER_IS_WHOLE && folder_view(f->copy).revision == view.revision)
        return;
    for (struct folder_reader *r; (r = first_of(&f->resting)) != NULL;)
        note_question(r); /* the callback for this change may have come before the answer */
}

/* If the call has run out of time, readers with a later deadline get another call. */
static void answer_failure(struct shared_folder *f, const coord_result *r)
{
    bool is_timeout = r->error == COORD_ERR_TIMEOUT || r->error == COORD_ERR_UNAVAILABLE ||
                      r->error == COORD_ERR_THROTTLED || r->error == COORD_ERR_JEOPARDY;
    answer_readers(f, r, is_timeout ? f->call_due_ms : INT64_MAX);
}

/* A reader can need several calls, and each of them may take the gateway's whole deadline. */
static void renew_deadlines(struct shared_folder *f)
{
    int64_t due_ms = loop_now_ms() + gateway.deadline_ms;
    for (struct list *at = f->asking.next; at != &f->asking; at = at->next)
        container_of(at, struct folder_reader, link)->due_ms = due_ms;
}

/* Later changes may have reached the copy since its confirmation, which does no harm. */
static void answer_confirmed(void *context)
{
    struct shared_folder *f = context;
    if (!budget_is_left()) {
        f->step = STEP_ANSWER;
        wakeup_set(&f->next_turn, 0);
        return;
    }
    if (folder_update(f->copy) == FOLDER_IS_WHOLE)
        answer_from_copy(f, f->confirmed_revision);
    else
        folder_forget(f->copy);
    renew_deadlines(f);
    f->step = STEP_NONE;
    settle(f);
}

static void done(struct cell_call *call, const coord_result *r)
{
    struct shared_folder *f = container_of(call, struct shared_folder, call);
    bool is_confirmed =
        f->step == STEP_CONFIRM && (r->error == COORD_OK || r->error == COORD_ERR_NO_NODE);
    bool is_repeated = (r->error == COORD_ERR_EXPIRED && calls_trouble() != NULL) ||
                       (f->step == STEP_OPEN && r->error == COORD_ERR_QUOTA &&
                        folders_evict_idle(f->evictions_count));
    if (f->is_dropped) {
        coord_watch_close(r->watch);
        shared_folder_free(f);
        return;
    }
    wakeup_cancel(&f->overdue);
    if (is_confirmed) {
        f->confirmed_revision = r->revision;
        answer_confirmed(f);
        return;
    }
    if (f->step == STEP_READ && r->error == COORD_OK)
        answer_from_copy(f, r->revision);
    else if (r->error == COORD_OK)
        f->watch = r->watch;
    else if (!is_repeated)
        answer_failure(f, r);
    if (r->error == COORD_OK)
        renew_deadlines(f);
    f->step = STEP_NONE;
    settle(f);
}

/* ---- the readers ---- */

void folders_join(struct folder_reader *reader, const char *path)
{
    const struct slice key = slice_of_string(path);
    struct shared_folder *f =
        container_of_or_null(avl_find(&folders, &key, by_path), struct shared_folder, by_path);
    if (f == NULL) {
        f = check_malloc(sizeof(*f));
        *f = (struct shared_folder){.path = check_strdup(path),
                                    .call = {.start = start, .done = done}};
        list_init(&f->idle_link);
        list_init(&f->asking);
        list_init(&f->resting);
        wakeup_init(&f->idle_end, drop, f);
        wakeup_init(&f->overdue, on_overdue, f);
        wakeup_init(&f->next_turn, answer_confirmed, f);
        CHECK(avl_insert(&folders, &f->by_path, &key, by_path) == NULL);
    }
    end_idling(f);
    reader->folder = f;
    reader->asked = 0;
    list_init(&reader->link);
    list_append(&f->resting, &reader->link);
}

void folders_ask(struct folder_reader *reader)
{
    note_question(reader);
    settle(reader->folder);
}

void folders_leave(struct folder_reader *reader)
{
    struct shared_folder *f = reader->folder;
    if (f == NULL)
        return;
    list_remove(&reader->link);
    reader->folder = NULL;
    settle(f);
}
