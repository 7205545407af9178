/* resolver.c - see resolver.h. */
#define _GNU_SOURCE
#include "coordd/net/resolver.h"

#include <netdb.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>

#include "coordd/os/thread.h"
#include "libcoord/base/check.h"
#include "libcoord/base/units.h"

struct addresses {
    struct address list[RESOLVER_ADDRESSES_MAX];
    uint32_t count;
};

/* getaddrinfo cannot be cancelled, so a lookup may outlive its resolver. The thread and the
 * resolver each release it once, and the second frees it. */
struct lookup {
    atomic_bool released;
    struct address name;
    struct addresses found;
    int error; /* of getaddrinfo */
};

struct resolver {
    struct address name;
    struct lookup *lookup; /* shared with its thread until it is collected; or NULL */
    int64_t lookup_at_ns;
    struct addresses known;
    struct address current, confirmed; /* port 0: none */
    uint32_t next;                     /* 0: `confirmed`; n: known.list[n - 1] */
};

static void lookup_release(struct lookup *l)
{
    if (l != NULL && atomic_exchange(&l->released, true))
        free(l);
}

static void *lookup_run(void *lookup)
{
    struct lookup *l = lookup;
    struct addrinfo *all = NULL;
    l->error = address_resolve(&l->name, &all);
    if (l->error == 0) {
        for (const struct addrinfo *at = all; at != NULL && l->found.count < RESOLVER_ADDRESSES_MAX;
             at = at->ai_next)
            l->found.list[l->found.count++] = address_of_socket(at->ai_addr);
        freeaddrinfo(all);
    }
    lookup_release(l);
    return NULL;
}

/* Starts a lookup in its own thread. Returns NULL if no thread can be created. */
static struct lookup *lookup_start(const struct address *name)
{
    pthread_t thread;
    struct lookup *l = check_calloc(1, sizeof *l);
    l->name = *name;
    if (!thread_start(&thread, "coordd-resolve", lookup_run, l)) {
        free(l);
        return NULL;
    }
    (void)pthread_detach(thread);
    return l;
}

struct resolver *resolver_new(const struct address *address)
{
    struct resolver *r = check_calloc(1, sizeof *r);
    r->name = *address;
    if (address->kind != ADDRESS_NAME) {
        r->confirmed = *address;
        r->lookup_at_ns = NEVER_NS;
    }
    return r;
}

void resolver_free(struct resolver *r)
{
    if (r != NULL)
        lookup_release(r->lookup);
    free(r);
}

const char *resolver_refresh(struct resolver *r, int64_t now_ns)
{
    const char *error = NULL;
    if (r->lookup != NULL && atomic_load(&r->lookup->released)) {
        if (r->lookup->error == 0)
            r->known = r->lookup->found;
        else
            error = gai_strerror(r->lookup->error);
        lookup_release(r->lookup);
        r->lookup = NULL;
    }
    if (r->lookup == NULL && now_ns >= r->lookup_at_ns) {
        r->lookup_at_ns = now_ns + ms_to_ns(RESOLVER_INTERVAL_MS);
        r->lookup = lookup_start(&r->name);
        if (r->lookup == NULL)
            error = "cannot create a thread";
    }
    return error;
}

const struct address *resolver_next(struct resolver *r)
{
    if (r->next > r->known.count)
        r->next = 0;
    if (r->next == 0 && r->confirmed.port == 0)
        r->next = 1;
    if (r->next > r->known.count)
        return NULL;
    r->current = r->next == 0 ? r->confirmed : r->known.list[r->next - 1];
    r->next++;
    return &r->current;
}

bool resolver_is_preferred(const struct resolver *r)
{
    const struct address *preferred = r->confirmed.port != 0 ? &r->confirmed : &r->known.list[0];
    return strcmp(r->current.host, preferred->host) == 0;
}

void resolver_confirm(struct resolver *r)
{
    r->confirmed = r->current;
    r->next = 0;
}

const struct address *resolver_pick(const struct resolver *r, uint32_t n)
{
    uint32_t first = r->confirmed.port != 0, count = first + r->known.count;
    if (count == 0)
        return NULL;
    return n % count < first ? &r->confirmed : &r->known.list[n % count - first];
}
