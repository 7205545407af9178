/* unreached.c - see unreached.h. */
#include "libcoord/src/io/unreached.h"

#include <stdio.h>
#include <string.h>

/* Information older than this is not reported. It exceeds a session's usual wait for one silent
 * server. */
enum { RECENT_MS = CLIENT_SESSION_BEGIN_TIMEOUT_MAX_MS + 2000 };

static bool is_recent(int64_t at_ns)
{
    return at_ns != 0 && now_ns() - at_ns < ms_to_ns(RECENT_MS);
}

void unreached_note_leader(struct coord_client *client, const char *address)
{
    struct conn *named = conn_get(client, address);
    search_note_leader(search_lock(client), remote_of(named));
    search_unlock(client);
}

/* Remembers a refusal because of an epoch separately. After a restore most endpoints are dead, and
 * their failures would hide that reason. */
static void note_epoch_refusal(const struct conn *c)
{
    struct coord_client *client = c->client;
    bool waits = c->failure_cause == CAUSE_EPOCH_WAITS;
    bool waited = is_recent(client->epoch_refusal_ns) && client->epoch_waits;
    if (!waits && (waited || c->failure_cause != CAUSE_OUTDATED))
        return;
    client->epoch_waits = waits;
    (void)snprintf(client->epoch_refusal, DETAIL_BYTES, "%.80s: %.160s", c->text, c->failure);
    client->epoch_refusal_ns = now_ns();
}

void unreached_note_failure(struct conn *c, const char *why, unsigned cause)
{
    (void)search_lock(c->client);
    remote_broke(&c->remote);
    search_unlock(c->client);
    pthread_mutex_lock(&c->client->mutex);
    (void)snprintf(c->failure, sizeof c->failure, "%s", why);
    c->failure_ns = now_ns();
    c->failure_cause = cause;
    note_epoch_refusal(c);
    pthread_mutex_unlock(&c->client->mutex);
    if (cause == CAUSE_CONNECTIONS)
        unreached_note_turned_away(c, why);
}

void unreached_note_turned_away(struct conn *c, const char *why)
{
    pthread_mutex_lock(&c->client->mutex);
    (void)snprintf(c->client->limit_refusal, DETAIL_BYTES, "%.80s: %.160s", c->text, why);
    c->client->limit_refusal_ns = now_ns();
    pthread_mutex_unlock(&c->client->mutex);
}

void unreached_note_refusal(struct conn *c, const char *why)
{
    pthread_mutex_lock(&c->client->mutex);
    (void)snprintf(c->client->tls_refusal, DETAIL_BYTES, "%.80s: %.160s", c->text, why);
    c->client->tls_refusal_ns = now_ns();
    pthread_mutex_unlock(&c->client->mutex);
}

static bool find_refusal(struct coord_client *client, bool only_tls, char ret[DETAIL_BYTES])
{
    const char *refusal = NULL;
    pthread_mutex_lock(&client->mutex);
    if (is_recent(client->tls_refusal_ns))
        refusal = client->tls_refusal;
    else if (!only_tls && is_recent(client->limit_refusal_ns))
        refusal = client->limit_refusal;
    if (refusal != NULL)
        memcpy(ret, refusal, DETAIL_BYTES);
    pthread_mutex_unlock(&client->mutex);
    return refusal != NULL;
}

bool unreached_refusal(struct coord_client *client, char ret[DETAIL_BYTES])
{
    return find_refusal(client, false, ret);
}

static coord_error report_refusal(coord_client *client, bool only_tls)
{
    char refusal[DETAIL_BYTES];
    if (client == NULL)
        return fail_null("client");
    coord_error e = check_process(client);
    if (e != COORD_OK)
        return e;
    detail_clear();
    return find_refusal(client, only_tls, refusal) ? fail(COORD_ERR_UNAVAILABLE, "%s", refusal)
                                                   : COORD_OK;
}

coord_error coord_client_tls_error(coord_client *client)
{
    return report_refusal(client, true);
}

coord_error coord_client_connect_error(coord_client *client)
{
    return report_refusal(client, false);
}

void unreached_note_outdated(struct conn *c, char ret[DETAIL_BYTES])
{
    (void)snprintf(ret, DETAIL_BYTES, EPOCH_OUTDATED_FORMAT, UINT64_C(1),
                   atomic_load(&c->client->epoch));
    unreached_note_failure(c, ret, CAUSE_OUTDATED);
}

bool unreached_has_failure(const struct conn *c)
{
    pthread_mutex_lock(&c->client->mutex);
    bool has_failure = is_recent(c->failure_ns);
    pthread_mutex_unlock(&c->client->mutex);
    return has_failure;
}

unsigned unreached_last_failure(const struct conn *c, char ret[DETAIL_BYTES])
{
    unsigned cause = CAUSE_NO_ANSWER;
    (void)snprintf(ret, DETAIL_BYTES, NO_ANSWER);
    if (c == NULL)
        return cause;
    pthread_mutex_lock(&c->client->mutex);
    if (is_recent(c->failure_ns)) {
        (void)snprintf(ret, DETAIL_BYTES, "%s", c->failure);
        cause = c->failure_cause;
    }
    pthread_mutex_unlock(&c->client->mutex);
    return cause;
}

void unreached_explain(struct coord_client *client, const char *last_failure,
                       char ret[DETAIL_BYTES])
{
    char member[24] = "a member";
    if (!client_has_cell(client)) {
        discover_explain(client, ret);
        return;
    }
    const struct client_search *search = search_lock(client);
    const struct conn *c = conn_of(search->named_leader);
    pthread_mutex_lock(&client->mutex);
    if (is_recent(client->epoch_refusal_ns)) {
        memcpy(ret, client->epoch_refusal, DETAIL_BYTES);
    } else if (is_recent(client->tls_refusal_ns)) {
        memcpy(ret, client->tls_refusal, DETAIL_BYTES);
    } else if (c != NULL && is_recent(search->named_leader_ns) &&
               c->remote.heard_ns < search->named_leader_ns) {
        if (c->remote.member != 0)
            (void)snprintf(member, sizeof member, "member %u", c->remote.member);
        (void)snprintf(ret, DETAIL_BYTES,
                       "%s leads, but its address %.100s cannot be reached from here: %.70s",
                       member, c->text, is_recent(c->failure_ns) ? c->failure : NO_ANSWER);
    } else {
        (void)snprintf(ret, DETAIL_BYTES, "%s in time%s%.200s", client_kind(client)->silence,
                       last_failure[0] != '\0' ? ": " : "", last_failure);
    }
    pthread_mutex_unlock(&client->mutex);
    search_unlock(client);
}
