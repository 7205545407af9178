/* session.c - see session.h. */
#include "coordd/state/session.h"

#include <stdlib.h>
#include <string.h>

#include "libcoord/base/check.h"

AVL_BY_NUMBER(compare_id, struct session, by_id, id)

static int compare_nonce(const void *key, const struct avl_node *a)
{
    return memcmp(key, container_of(a, struct session, by_nonce)->nonce, STATE_NONCE_BYTES);
}

AVL_BY_NUMBER(compare_seq, struct kept, by_seq, seq)

struct session *sessions_find(const struct state *s, uint64_t id)
{
    struct avl_node *found = avl_find(&s->sessions, &id, compare_id);
    return container_of_or_null(found, struct session, by_id);
}

struct session *sessions_find_nonce(const struct state *s, const uint8_t nonce[STATE_NONCE_BYTES])
{
    struct avl_node *found = avl_find(&s->nonces, nonce, compare_nonce);
    return container_of_or_null(found, struct session, by_nonce);
}

struct session *sessions_above(const struct state *s, uint64_t id)
{
    struct avl_node *found = avl_above(&s->sessions, &id, compare_id);
    return container_of_or_null(found, struct session, by_id);
}

static char *text_copy(struct slice text)
{
    return check_strndup(text.length == 0 ? "" : (const char *)text.data, text.length);
}

static void free_session(struct session *session)
{
    free(session->host);
    free(session->principal);
    free(session->keep);
    free(session);
}

struct session *sessions_add(struct state *s, uint64_t id, const struct session_terms *terms)
{
    if (sessions_find(s, id) != NULL ||
        (!terms->keeps && sessions_find_nonce(s, terms->nonce) != NULL))
        return NULL;
    struct session *session = check_calloc(1, sizeof *session);
    record_init(&session->record, RECORD_SESSION);
    session->id = id;
    memcpy(session->nonce, terms->nonce, sizeof session->nonce);
    memcpy(session->secret, terms->secret, sizeof session->secret);
    session->ttl_ms = terms->ttl_ms;
    session->pid = terms->pid;
    session->host = text_copy(terms->host);
    session->principal = text_copy(terms->principal);
    list_init(&session->kept_in_order);
    list_init(&session->late);
    CHECK(avl_insert(&s->sessions, &session->by_id, &id, compare_id) == NULL);
    if (terms->keeps)
        keep_attach(s, session);
    else
        CHECK(avl_insert(&s->nonces, &session->by_nonce, session->nonce, compare_nonce) == NULL);
    session->zookeeper = terms->zookeeper;
    s->zookeeper.sessions_count += session->zookeeper;
    quota_charge_session(s, session, 1);
    return session;
}

enum state_hold session_hold(const struct session *session)
{
    if (session->killed)
        return STATE_HOLD_KILLED;
    return session->revoked_count > session->acknowledged_count ? STATE_HOLD_REVOKED
                                                                : STATE_HOLD_NONE;
}

/* The address sanitizer sees what is used after it was freed only if it is freed. */
#if defined __has_feature
#if __has_feature(address_sanitizer)
#define SEES_FREED
#endif
#endif
#if defined SEES_FREED || defined __SANITIZE_ADDRESS__
enum { KEPT_ARE_FREED = true };
#else
enum { KEPT_ARE_FREED = false };
#endif

static bool is_for_again(size_t length)
{
    return !KEPT_ARE_FREED && length <= KEPT_USUAL_BYTES;
}

static struct kept *kept_allocate(struct kept_spares *spares, size_t length)
{
    if (!is_for_again(length))
        return check_malloc(sizeof(struct kept) + length);
    if (spares->count > 0)
        return spares->spares[--spares->count];
    return check_malloc(sizeof(struct kept) + KEPT_USUAL_BYTES);
}

static void kept_free(struct kept_spares *spares, struct kept *kept)
{
    if (!is_for_again(kept->length) || spares->count == KEPT_SPARES_MAX)
        free(kept);
    else
        spares->spares[spares->count++] = kept;
}

static void kept_unlink(struct state *s, struct kept *kept)
{
    avl_remove(&kept->session->kept, &kept->by_seq);
    list_remove(&kept->in_order);
    kept_free(&s->kept_spares, kept);
}

static void kept_drop(struct state *s, struct kept *kept)
{
    ledger_remove(s, &kept->record);
    kept_unlink(s, kept);
}

static struct kept *kept_oldest(const struct session *session)
{
    struct list *first = list_first(&session->kept_in_order);
    return container_of_or_null(first, struct kept, in_order);
}

/* ---- those that left the window ---- */

static void late_drop(struct state *s, struct kept *late)
{
    list_remove(&late->in_order);
    kept_free(&s->kept_spares, late);
}

/* Forgets the late answers to numbers below this one. */
static void late_trim(struct state *s, struct session *session, uint64_t lowest)
{
    struct list *next;
    for (struct list *at = session->late.next; at != &session->late; at = next) {
        struct kept *late = container_of(at, struct kept, in_order);
        next = at->next;
        if (late->seq < lowest)
            late_drop(s, late);
    }
}

/* An answer to this number is given: one more that is newer than all that are late. */
static void late_pass(struct state *s, struct session *session, uint64_t seq)
{
    struct list *next;
    for (struct list *at = session->late.next; at != &session->late; at = next) {
        struct kept *late = container_of(at, struct kept, in_order);
        next = at->next;
        if (late->seq < seq && --late->late_left == 0)
            late_drop(s, late);
    }
}

/* The oldest leaves the window, which is full of newer ones. It is late if some of these
 * are to lower numbers, and forgotten else. */
static void kept_leaves(struct state *s, struct kept *oldest)
{
    struct session *session = oldest->session;
    uint32_t lower = 0;
    for (struct avl_node *a = avl_first(&session->kept); a != &oldest->by_seq; a = avl_next(a))
        lower++;
    if (lower == 0 || is_byzantine(s)) {
        kept_drop(s, oldest);
        return;
    }
    ledger_remove(s, &oldest->record);
    avl_remove(&session->kept, &oldest->by_seq);
    list_remove(&oldest->in_order);
    list_append(&session->late, &oldest->in_order);
    oldest->late_left = lower;
}

void sessions_remove(struct state *s, struct session *session)
{
    CHECK(session->claims_by_seq.count == 0 && session->ephemerals.count == 0);
    struct kept *kept;
    while ((kept = kept_oldest(session)) != NULL)
        kept_drop(s, kept);
    late_trim(s, session, UINT64_MAX);
    ledger_remove(s, &session->record);
    avl_remove(&s->sessions, &session->by_id);
    if (session->keep != NULL)
        avl_remove(&s->keeps.by_end, &session->keep->by_end);
    else
        avl_remove(&s->nonces, &session->by_nonce);
    s->zookeeper.sessions_count -= session->zookeeper;
    quota_charge_session(s, session, -1);
    free_session(session);
}

void sessions_free_all(struct state *s)
{
    struct avl_node *first;
    while ((first = avl_first(&s->sessions)) != NULL) {
        struct session *session = container_of(first, struct session, by_id);
        struct kept *kept;
        while ((kept = kept_oldest(session)) != NULL)
            kept_unlink(s, kept);
        late_trim(s, session, UINT64_MAX);
        avl_remove(&s->sessions, first);
        free_session(session);
    }
    s->nonces = s->keeps.by_end = (struct avl)AVL_INIT;
    while (s->kept_spares.count > 0)
        free(s->kept_spares.spares[--s->kept_spares.count]);
}

struct kept *kept_find(const struct session *session, uint64_t seq)
{
    struct avl_node *found = avl_find(&session->kept, &seq, compare_seq);
    if (found != NULL)
        return container_of(found, struct kept, by_seq);
    for (struct list *at = session->late.next; at != &session->late; at = at->next)
        if (container_of(at, struct kept, in_order)->seq == seq)
            return container_of(at, struct kept, in_order);
    return NULL;
}

struct slice kept_answer(const struct kept *kept)
{
    return slice_of(kept->data, kept->length);
}

struct kept *kept_attach(struct state *s, struct session *session, uint64_t seq, uint64_t order,
                         struct slice answer)
{
    CHECK(answer.length <= UINT32_MAX);
    struct kept *kept = kept_allocate(&s->kept_spares, answer.length);
    record_init(&kept->record, RECORD_ANSWER);
    kept->length = (uint32_t)answer.length;
    if (avl_insert(&session->kept, &kept->by_seq, &seq, compare_seq) != NULL) {
        kept_free(&s->kept_spares, kept);
        return NULL;
    }
    list_append(&session->kept_in_order, &kept->in_order);
    kept->session = session;
    kept->seq = seq;
    kept->order = order;
    if (answer.length > 0)
        memcpy(kept->data, answer.data, answer.length);
    return kept;
}

void kept_add(struct state *s, struct session *session, uint64_t seq, struct slice answer)
{
    if (seq < session->lowest)
        return;
    late_pass(s, session, seq);
    struct kept *kept = kept_attach(s, session, seq, ++session->kept_order, answer);
    CHECK(kept != NULL);
    while (session->kept.count > s->limits.session_window)
        kept_leaves(s, kept_oldest(session));
    ledger_touch(&s->ledger, &kept->record);
    ledger_touch(&s->ledger, &session->record);
}

void kept_trim(struct state *s, struct session *session, uint64_t lowest)
{
    if (lowest <= session->lowest)
        return;
    session->lowest = lowest;
    ledger_touch(&s->ledger, &session->record);
    late_trim(s, session, lowest);
    struct avl_node *first;
    while ((first = avl_first(&session->kept)) != NULL) {
        struct kept *kept = container_of(first, struct kept, by_seq);
        if (kept->seq >= lowest)
            return;
        kept_drop(s, kept);
    }
}

/* The first answer to a number above this one, or NULL. */
static struct kept *kept_above(const struct session *session, uint64_t seq)
{
    return container_of_or_null(avl_above(&session->kept, &seq, compare_seq), struct kept, by_seq);
}

void kept_trim_between(struct state *s, struct session *session, uint64_t above, uint64_t below)
{
    for (struct kept *kept; (kept = kept_above(session, above)) != NULL && kept->seq < below;)
        kept_drop(s, kept);
}

/* ---- what the replica asks ---- */

bool state_frees_all_answers(const struct state *s, const Coord__V1__Command *c)
{
    const struct session *session = sessions_find(s, c->session);
    if (session == NULL)
        return true;
    const struct kept *stays = kept_above(session, c->lowest > 0 ? c->lowest - 1 : 0);
    if (stays != NULL && stays->seq > c->answered_above && stays->seq < c->answered_below)
        stays = kept_above(session, c->answered_below - 1);
    return stays == NULL;
}

bool state_session_next(const struct state *s, uint64_t after, struct state_session *ret)
{
    const struct session *session = sessions_above(s, after);
    while (session != NULL && session->keep != NULL)
        session = sessions_above(s, session->id);
    if (session == NULL)
        return false;
    *ret = (struct state_session){.session = session->id,
                                  .ttl_ms = session->ttl_ms,
                                  .caches = session->caches,
                                  .zookeeper = session->zookeeper};
    return true;
}

bool state_session_exists(const struct state *s, uint64_t session)
{
    return sessions_find(s, session) != NULL;
}

bool state_session_caches(const struct state *s, uint64_t session)
{
    const struct session *found = sessions_find(s, session);
    return found != NULL && found->caches;
}

bool state_session_witnessed(const struct state *s, uint64_t session)
{
    const struct session *found = sessions_find(s, session);
    return found != NULL && found->witnessed;
}

bool state_session_has_nonce(const struct state *s, uint64_t session, struct slice nonce)
{
    const struct session *found =
        nonce.length == STATE_NONCE_BYTES ? sessions_find_nonce(s, nonce.data) : NULL;
    return found != NULL && found->id == session;
}

bool session_has_secret(const struct session *session, struct slice secret)
{
    if (secret.length != sizeof session->secret)
        return false;
    /* Every byte is looked at: time must not tell how many were right. */
    uint8_t differences = 0;
    for (size_t i = 0; i < sizeof session->secret; i++)
        differences |= (uint8_t)(session->secret[i] ^ secret.data[i]);
    return differences == 0;
}

bool state_session_authentic(const struct state *s, uint64_t session, struct slice secret)
{
    const struct session *found = sessions_find(s, session);
    return found != NULL && found->keep == NULL && !found->zookeeper &&
           session_has_secret(found, secret);
}
