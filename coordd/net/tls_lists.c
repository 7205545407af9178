/* tls_lists.c - see tls_lists.h. The thread that changes the lists reads them without the mutex. */
#include "coordd/net/tls_lists.h"

#include <openssl/err.h>
#include <pthread.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "libcoord/base/check.h"

struct held {
    struct tls_list list;
    bool in_file; /* only the thread that changes the lists uses it, without the mutex */
    enum {
        HELD_NEWEST,    /* the newest of its series, or its CA is unknown */
        HELD_RIVAL,     /* from another history of its CA; in force beside the newest */
        HELD_COVERED,   /* a newer list has all its entries */
        HELD_SUCCEEDED, /* a newer list has dropped some of its entries */
    } standing;
};

struct tls_lists {
    uint64_t version;
    bool is_unsettled;

    pthread_mutex_t mutex; /* guards the fields below */
    struct held *held;     /* owned; in the order of arrival */
    uint32_t count;
    struct seen {
        X509 *ca; /* owned reference; or NULL */
        int64_t at;
    } seen[TLS_SEEN_CAS_MAX];
    bool has_new_ca;
};

struct tls_lists *tls_lists_new(void)
{
    struct tls_lists *l = check_calloc(1, sizeof *l);
    CHECK(pthread_mutex_init(&l->mutex, NULL) == 0);
    return l;
}

void tls_lists_free(struct tls_lists *l)
{
    if (l == NULL)
        return;
    for (uint32_t i = 0; i < l->count; i++)
        tls_list_release(&l->held[i].list);
    for (int i = 0; i < TLS_SEEN_CAS_MAX; i++)
        X509_free(l->seen[i].ca);
    (void)pthread_mutex_destroy(&l->mutex);
    free(l->held);
    free(l);
}

static bool is_in_force(const struct held *h)
{
    return h->standing <= HELD_RIVAL;
}

/* ---- handshakes ---- */

bool tls_lists_revoke(struct tls_lists *l, const STACK_OF(X509) * chain, int place)
{
    bool revoked = false;
    (void)pthread_mutex_lock(&l->mutex);
    for (uint32_t i = 0; i < l->count && !revoked; i++) {
        revoked = is_in_force(&l->held[i]) &&
                  tls_list_revokes(&l->held[i].list, sk_X509_value(chain, place),
                                   sk_X509_value(chain, place + 1));
    }
    (void)pthread_mutex_unlock(&l->mutex);
    return revoked;
}

static void see_ca(struct tls_lists *l, X509 *ca)
{
    struct seen *place = l->seen;
    for (struct seen *s = l->seen; s < l->seen + TLS_SEEN_CAS_MAX; s++) {
        if (s->ca != NULL && X509_cmp(s->ca, ca) == 0) {
            s->at = time(NULL);
            return;
        }
        if (s->at < place->at)
            place = s;
    }
    CHECK(X509_up_ref(ca));
    X509_free(place->ca);
    *place = (struct seen){ca, time(NULL)};
    l->has_new_ca = true;
}

void tls_lists_see_chain(struct tls_lists *l, const STACK_OF(X509) * chain)
{
    (void)pthread_mutex_lock(&l->mutex);
    for (int i = 1; i < sk_X509_num(chain); i++)
        see_ca(l, sk_X509_value(chain, i));
    (void)pthread_mutex_unlock(&l->mutex);
}

/* ---- changes ---- */

/* Stores `list` unless an equal one is held already, and returns the stored entry. Takes `list`
 * over. */
static struct held *hold(struct tls_lists *l, struct tls_list *list)
{
    l->is_unsettled = true;
    for (uint32_t i = 0; i < l->count; i++) {
        if (memcmp(l->held[i].list.digest, list->digest, sizeof list->digest) == 0) {
            tls_list_release(list);
            return &l->held[i];
        }
    }
    (void)pthread_mutex_lock(&l->mutex);
    l->held = check_realloc(l->held, (l->count + 1) * sizeof *l->held);
    l->held[l->count++] = (struct held){.list = *list};
    (void)pthread_mutex_unlock(&l->mutex);
    return &l->held[l->count - 1];
}

/* Makes `ca` the list's signer if it has signed the list. A renewed certificate of the CA replaces
 * the earlier one. */
static void try_signer(struct tls_lists *l, struct held *h, X509 *ca)
{
    const X509 *known = h->list.signer;
    if (ca == NULL ||
        (known != NULL &&
         tls_seconds(X509_get0_notAfter(ca)) <= tls_seconds(X509_get0_notAfter(known))) ||
        !tls_list_is_signed_by(&h->list, ca))
        return;
    (void)pthread_mutex_lock(&l->mutex);
    tls_list_set_signer(&h->list, ca);
    (void)pthread_mutex_unlock(&l->mutex);
    l->is_unsettled = true;
}

void tls_lists_set_file(struct tls_lists *l, STACK_OF(X509_CRL) * lists)
{
    l->is_unsettled = true;
    for (uint32_t i = 0; i < l->count; i++)
        l->held[i].in_file = false;
    for (int i = 0; i < sk_X509_CRL_num(lists); i++) {
        struct tls_list list;
        tls_list_init(&list, sk_X509_CRL_value(lists, i));
        hold(l, &list)->in_file = true;
    }
    sk_X509_CRL_free(lists);
}

bool tls_lists_add(struct tls_lists *l, struct slice body)
{
    const unsigned char *at = body.data, *end = at + body.length;
    X509 *ca = d2i_X509(NULL, &at, end - at);
    X509_CRL *crl = ca == NULL ? NULL : d2i_X509_CRL(NULL, &at, end - at);
    struct tls_list list = {.crl = NULL};
    if (crl != NULL)
        tls_list_init(&list, crl);
    bool sound = crl != NULL && tls_list_is_signed_by(&list, ca);
    if (sound)
        try_signer(l, hold(l, &list), ca);
    else
        tls_list_release(&list);
    X509_free(ca);
    ERR_clear_error();
    return sound;
}

/* Returns the CAs that were seen since this UNIX time. The caller frees the stack and its
 * references. */
static STACK_OF(X509) * seen_since(struct tls_lists *l, int64_t since)
{
    STACK_OF(X509) *cas = sk_X509_new_null();
    CHECK(cas != NULL);
    (void)pthread_mutex_lock(&l->mutex);
    for (int i = 0; i < TLS_SEEN_CAS_MAX; i++) {
        if (l->seen[i].ca != NULL && l->seen[i].at >= since)
            CHECK(X509_add_cert(cas, l->seen[i].ca, X509_ADD_FLAG_UP_REF));
    }
    (void)pthread_mutex_unlock(&l->mutex);
    return cas;
}

static void find_signers(struct tls_lists *l, const STACK_OF(X509) * cas)
{
    STACK_OF(X509) *seen = seen_since(l, 0);
    for (uint32_t place = 0; place < l->count; place++) {
        struct held *h = &l->held[place];
        for (int i = 0; i < sk_X509_num(cas); i++)
            try_signer(l, h, sk_X509_value(cas, i));
        for (int i = 0; i < sk_X509_num(seen); i++)
            try_signer(l, h, sk_X509_value(seen, i));
        for (uint32_t i = 0; i < l->count; i++)
            try_signer(l, h, l->held[i].list.signer);
    }
    sk_X509_pop_free(seen, X509_free);
}

static void update_standing(struct tls_lists *l, struct held *h)
{
    struct held judged = {.standing = HELD_NEWEST};
    for (uint32_t i = 0; i < l->count && judged.standing != HELD_COVERED; i++) {
        const struct tls_list *other = &l->held[i].list;
        if (!tls_list_outranks(other, &h->list))
            continue;
        if (tls_list_covers(other, &h->list))
            judged.standing = HELD_COVERED;
        else if (tls_list_succeeds(other, &h->list))
            judged.standing = HELD_SUCCEEDED;
        else if (judged.standing == HELD_NEWEST)
            judged.standing = HELD_RIVAL;
    }
    (void)pthread_mutex_lock(&l->mutex);
    h->standing = judged.standing;
    (void)pthread_mutex_unlock(&l->mutex);
}

static void drop_outdated(struct tls_lists *l)
{
    uint32_t orphans = 0;
    for (uint32_t i = l->count; i-- > 0;) {
        struct held h = l->held[i];
        if (h.in_file ||
            (is_in_force(&h) && (h.list.signer != NULL || ++orphans <= TLS_ORPHANS_MAX)))
            continue;
        (void)pthread_mutex_lock(&l->mutex);
        memmove(l->held + i, l->held + i + 1, (--l->count - i) * sizeof h);
        (void)pthread_mutex_unlock(&l->mutex);
        tls_list_release(&h.list);
    }
}

void tls_lists_settle(struct tls_lists *l, const STACK_OF(X509) * cas)
{
    (void)pthread_mutex_lock(&l->mutex);
    bool has_new_ca = l->has_new_ca;
    l->has_new_ca = false;
    (void)pthread_mutex_unlock(&l->mutex);
    if (has_new_ca || l->is_unsettled)
        find_signers(l, cas);
    if (!l->is_unsettled)
        return;
    for (uint32_t i = 0; i < l->count; i++)
        update_standing(l, &l->held[i]);
    drop_outdated(l);
    l->is_unsettled = false;
    l->version++;
}

uint64_t tls_lists_version(const struct tls_lists *l)
{
    return l->version;
}

/* ---- for the cell and the operator ---- */

static bool is_outdated_in_file(const struct tls_lists *l, const struct held *h)
{
    for (uint32_t i = 0; i < l->count; i++) {
        if (l->held[i].in_file && tls_list_outranks(&l->held[i].list, &h->list))
            return false;
    }
    return h->in_file && !is_in_force(h);
}

bool tls_lists_outdate_file(const struct tls_lists *l)
{
    bool outdated = false;
    for (uint32_t i = 0; i < l->count; i++)
        outdated |= is_outdated_in_file(l, &l->held[i]);
    return outdated;
}

void tls_lists_share(const struct tls_lists *l, tls_take_list *take, void *context)
{
    struct buffer body = BUFFER_INIT;
    for (uint32_t place = 0; place < l->count; place++) {
        const struct held *h = &l->held[place];
        const struct tls_list *list = &h->list;
        if (!is_in_force(h) || list->signer == NULL)
            continue;
        int ca_bytes = i2d_X509(list->signer, NULL), list_bytes = i2d_X509_CRL(list->crl, NULL);
        CHECK(ca_bytes > 0 && list_bytes > 0);
        buffer_clear(&body);
        unsigned char *at = buffer_extend(&body, (size_t)ca_bytes + (size_t)list_bytes);
        CHECK(i2d_X509(list->signer, &at) > 0 && i2d_X509_CRL(list->crl, &at) > 0);
        /* A rival gets a series of its own, or the newest list would replace it. */
        take(context, &(struct tls_shared_list){
                          .series = h->standing == HELD_RIVAL ? list->digest : list->series,
                          .rank = list->rank,
                          .until = tls_seconds(X509_get0_notAfter(list->signer)),
                          .body = buffer_slice(&body)});
    }
    buffer_release(&body);
}

static bool has_cert(const STACK_OF(X509) * certs, const X509 *cert)
{
    bool found = false;
    for (int i = 0; cert != NULL && i < sk_X509_num(certs); i++)
        found |= X509_cmp(sk_X509_value(certs, i), cert) == 0;
    return found;
}

static void warn_of_file(const struct tls_lists *l, const struct held *h, struct tls_report *report)
{
    struct tls_name issuer = tls_name_of(X509_CRL_get_issuer(h->list.crl));
    if (h->in_file && h->list.signer == NULL)
        tls_report_warn(report,
                        "crl.pem: the list of %s is not signed by a CA in ca.pem or in a chain "
                        "seen so far, so it holds only on this member; remove the list if it is "
                        "wrong, or add its CA to ca.pem",
                        issuer.text);
    if (h->standing == HELD_SUCCEEDED && is_outdated_in_file(l, h))
        tls_report_warn(report,
                        "crl.pem: the list of %s is ignored, because it is older than the list in "
                        "force, which lacks some of its entries; replace or remove the file",
                        issuer.text);
}

void tls_lists_report(struct tls_lists *l, const STACK_OF(X509) * cas, struct tls_report *report)
{
    STACK_OF(X509) *seen = seen_since(l, time(NULL) - TLS_DAY_S);
    for (uint32_t place = 0; place < l->count; place++) {
        const struct held *h = &l->held[place];
        warn_of_file(l, h, report);
        if (!is_in_force(h))
            continue;
        struct reader digest = reader_of(slice_of(h->list.digest, sizeof h->list.digest));
        /* The hash omits the lists of unknown CAs, which are not shared with the cell. */
        report->lists_hash += h->list.signer != NULL ? reader_u64(&digest) : 0;
        report->revoked_count += tls_list_entries(&h->list);
        /* The cell also keeps the lists of CAs that are no longer used. Their expiry gets no
         * warning. */
        if (h->standing == HELD_NEWEST &&
            (h->in_file || has_cert(cas, h->list.signer) || has_cert(seen, h->list.signer)))
            tls_report_list(report, h->list.crl);
    }
    for (int i = 0; i < sk_X509_num(seen); i++) {
        if (!has_cert(cas, sk_X509_value(seen, i)))
            tls_report_ca(report, sk_X509_value(seen, i), seen);
    }
    sk_X509_pop_free(seen, X509_free);
}
