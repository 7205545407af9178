/* backup.c - what coord_backup adds in a Byzantine cell, where its source may lie.
 *
 * Four members have reported each acknowledged write, and any four that answer later include an
 * honest one of them. So the backup must reach the fourth-lowest decided slot, unless a stale one
 * is allowed. The file's header names its slot, and three members must give that slot's root. The
 * root limits the size of the records, and they must match it. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "libcoord/base/check.h"
#include "libcoord/base/plain_backup.h"
#include "libcoord/src/byzantine/byzantine.h"
#include "libcoord/src/byzantine/crypto.h"
#include "libcoord/src/byzantine/jury/agreed_status.h"
#include "libcoord/src/ops/download.h"

enum {
    ROOT_BYTES = LTHASH_DIGEST_BYTES + 8,
    ROOT_WAIT_MS = 5000,
    /* A source is allowed GRACE_MS, plus a millisecond for each PREPARED_BYTES_PER_MS of the state,
     * and for each SENT_BYTES_PER_MS that have arrived. */
    GRACE_MS = 20000,
    PREPARED_BYTES_PER_MS = 2048,
    SENT_BYTES_PER_MS = 64,
};

struct download_check {
    uint8_t cell[CELL_ID_BYTES];
    char name[PLAIN_BACKUP_NAME_BYTES];
    uint64_t epoch, state_bytes;

    /* The fields below describe the current source. */
    struct plain_backup_reader file;
    struct lthash_crypto crypto; /* valid while a piece is read */
    struct lthash sum;
    struct lthash_digest so_far, root;
    bool has_root;
    int64_t since_ns, root_until_ns;
    struct buffer scratch;
};

static coord_error release(struct call *c, coord_error e)
{
    struct download *d = c->state;
    plain_backup_release(&d->check->file);
    buffer_release(&d->check->scratch);
    free(d->check);
    return e;
}

static coord_error ask_all(struct call *c, const Coord__V1__ExecuteRequest *q, call_step *next)
{
    const struct download *d = c->state;
    return call_ask_all(c, q, &d->addresses, 0, download_survey_wait_ms(c), next);
}

static int64_t allowed_ns(const struct download_check *k, uint64_t sent_bytes)
{
    return ms_to_ns(GRACE_MS + (int64_t)(k->state_bytes / PREPARED_BYTES_PER_MS) +
                    (int64_t)(sent_bytes / SENT_BYTES_PER_MS));
}

/* ---- the sources ---- */

static uint64_t bytes_of(const Coord__V1__MemberStatus *m)
{
    return m->state_bytes;
}

/* Returns the lowest decided slot that four members have not passed, or UINT64_MAX if fewer have
 * answered. */
static uint64_t covering_slot(const struct agreed_status *t)
{
    uint64_t lowest = UINT64_MAX;
    for (uint32_t i = 0; i < JURY_MEMBERS; i++) {
        uint32_t count = 0;
        for (uint32_t k = 0; t->of[i] != NULL && k < JURY_MEMBERS; k++)
            count += t->of[k] != NULL && t->of[k]->chosen <= t->of[i]->chosen;
        if (count >= JURY_QUORUM && t->of[i]->chosen < lowest)
            lowest = t->of[i]->chosen;
    }
    return lowest;
}

static call_step survey;

static coord_error surveyed(struct call *c, coord_error e)
{
    struct download *d = c->state;
    const char *addresses[JURY_MEMBERS] = {0}, *why;
    struct agreed_status t = {0};
    if (e != COORD_OK)
        return e;
    for (uint32_t i = 0; i < d->addresses.count; i++)
        if (agreed_status_add(&t, call_reply_member(c, i), call_reply(c, i, &why)))
            addresses[call_reply_member(c, i) - 1] = d->addresses.list[i];
    const Coord__V1__MemberStatus *cell = agreed_cell(&t);
    for (uint32_t i = 0; i < JURY_MEMBERS; i++)
        if (t.of[i] != NULL && (cell == NULL || !agreed_same_cell(t.of[i], cell)))
            t.of[i] = NULL;
    d->request.min_slot = d->stale ? 0 : covering_slot(&t);
    if (cell == NULL || d->request.min_slot == UINT64_MAX) {
        if (now_ns() < c->deadline_ns)
            return download_retry(c, survey, DOWNLOAD_RETRY_MS);
        return cell == NULL
                   ? fail(COORD_ERR_UNAVAILABLE, "a backup needs three members that agree")
                   : fail(COORD_ERR_TIMEOUT, "fewer than four members answered; only a stale "
                                             "backup is possible");
    }
    memcpy(d->check->cell, cell->cell.data, sizeof d->check->cell);
    (void)snprintf(d->check->name, sizeof d->check->name, "%s", cell->cell_name);
    d->check->epoch = cell->epoch;
    d->check->state_bytes = agreed_floor(&t, bytes_of);
    d->busy_until_ns = now_ns() + JURY_MEMBERS * allowed_ns(d->check, 0);
    for (uint32_t id = 1; id <= JURY_MEMBERS; id++)
        if (t.of[id - 1] != NULL)
            d->sources[d->sources_count++] =
                (struct backup_source){.address = addresses[id - 1],
                                       .id = id,
                                       .applied = t.of[id - 1]->applied,
                                       .follows = !agreed_liar(&t, id)};
    return download_begin(c);
}

static coord_error survey(struct call *c, coord_error e)
{
    struct download *d = c->state;
    if (e != COORD_OK)
        return e;
    client_endpoints(c->client, &d->addresses);
    return ask_all(c, unary_status_request(), surveyed);
}

/* ---- the file ---- */

static coord_error begin_source(struct call *c, coord_error e)
{
    const struct download *d = c->state;
    struct download_check *k = d->check;
    plain_backup_release(&k->file);
    k->sum = (struct lthash){0};
    k->has_root = false;
    k->since_ns = now_ns();
    return download_ask_piece(c, e);
}

static bool add_record(void *check, struct slice key, struct slice value)
{
    struct download_check *k = check;
    struct lthash_digest digest = lthash_of_record(&k->crypto, key, value, &k->scratch);
    lthash_add(&k->sum, &k->crypto, &digest);
    return !k->has_root || k->sum.bytes <= k->root.bytes;
}

static const char *error_of_header(const struct download *d)
{
    const struct download_check *k = d->check;
    const struct plain_backup_header *h = &k->file.header;
    if (!k->file.has_header || k->file.records_count == 0 ||
        h->member != d->sources[d->current].id || h->epoch != k->epoch ||
        strcmp(h->name, k->name) != 0 || memcmp(k->file.cell, k->cell, sizeof k->cell) != 0)
        return "the backup is not of this member, cell and epoch";
    return h->slot < d->request.min_slot ? "the backup lacks acknowledged writes" : NULL;
}

/* Checks a piece of the file. A piece with data gets its cell and epoch from the survey, and its
 * revision, time and record count from the file. Returns NULL, or why the source has failed. */
static const char *check_piece(struct download *d, Coord__V1__BackupPiece *p)
{
    struct download_check *k = d->check;
    if (now_ns() - k->since_ns > allowed_ns(k, d->seal.bytes))
        return "the member is too slow";
    if (p->data.len == 0)
        return NULL;
    if (!crypto_begin(&k->crypto))
        return "the process is exiting";
    bool good = plain_backup_read(&k->file, slice_of(p->data.data, p->data.len), add_record, k);
    k->so_far = lthash_root(&k->sum, &k->crypto);
    crypto_end(&k->crypto);
    p->cell = (ProtobufCBinaryData){sizeof k->cell, k->cell};
    p->cell_name = k->name;
    p->epoch = k->epoch;
    p->revision = k->file.revision;
    p->time_ms = k->file.time_ms;
    p->records_count = k->file.records_count;
    return good ? error_of_header(d) : "the backup is malformed, or larger than its root says";
}

/* ---- the root ---- */

static call_step ask_root;

static coord_error verify_root(struct call *c)
{
    const struct download *d = c->state;
    const struct download_check *k = d->check;
    if (d->seal.bytes >= d->file_bytes &&
        !(d->seal.bytes == d->file_bytes && plain_backup_is_whole(&k->file) &&
          lthash_equal(&k->so_far, &k->root)))
        return download_fail_source(c, "the backup differs from the root of three members");
    return download_go_on(c);
}

static coord_error take_roots(struct call *c, coord_error e)
{
    const struct download *d = c->state;
    struct download_check *k = d->check;
    const uint8_t *said[JURY_MEMBERS] = {0};
    if (e != COORD_OK)
        return e;
    for (uint32_t i = 0; i < d->addresses.count; i++) {
        const char *why;
        const Coord__V1__Answer *a = call_reply(c, i, &why);
        if (a != NULL && call_reply_member(c, i) != 0 &&
            a->body_case == COORD__V1__ANSWER__BODY_ROOT && a->root->root.len == ROOT_BYTES)
            said[call_reply_member(c, i) - 1] = a->root->root.data;
    }
    for (uint32_t i = 0; i < JURY_MEMBERS; i++) {
        uint32_t equal = 0;
        for (uint32_t m = 0; said[i] != NULL && m < JURY_MEMBERS; m++)
            equal += said[m] != NULL && memcmp(said[i], said[m], ROOT_BYTES) == 0;
        if (equal >= AGREED_QUORUM) {
            struct reader size = reader_of(slice_of(said[i] + sizeof k->root.hash, 8));
            memcpy(k->root.hash, said[i], sizeof k->root.hash);
            k->root.bytes = reader_u64(&size);
            k->has_root = true;
            return verify_root(c);
        }
    }
    if (now_ns() >= k->root_until_ns)
        return download_fail_source(c, "no three members confirm the root of the backup's slot");
    return download_retry(c, ask_root, DOWNLOAD_RETRY_MS);
}

static coord_error ask_root(struct call *c, coord_error e)
{
    Coord__V1__GetRoot get = COORD__V1__GET_ROOT__INIT;
    const struct download *d = c->state;
    get.slot = d->check->file.header.slot;
    return e != COORD_OK ? e : ask_all(c, EXECUTE_OF(ROOT, root, &get), take_roots);
}

static coord_error check_root(struct call *c)
{
    const struct download *d = c->state;
    d->check->root_until_ns = now_ns() + ms_to_ns(ROOT_WAIT_MS);
    return d->check->has_root ? verify_root(c) : ask_root(c, COORD_OK);
}

static coord_error take_piece(struct call *c, Coord__V1__BackupPiece *p)
{
    const char *why = check_piece(c->state, p);
    return why != NULL ? download_fail_source(c, why) : download_deliver(c, p, check_root);
}

coord_error download_check_begin(struct call *c)
{
    static const struct download_steps steps = {.begin = begin_source, .take = take_piece};
    struct download *d = c->state;
    d->steps = &steps;
    d->check = check_calloc(1, sizeof *d->check);
    call_then(c, release);
    return survey(c, COORD_OK);
}
