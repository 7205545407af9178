/* search_time.h - virtual time for a search whose connections the test scripts. */
#ifndef TESTS_LIBCOORD_SEARCH_TIME_H
#define TESTS_LIBCOORD_SEARCH_TIME_H

#include "libcoord/src/search/route.h"

/* Runs the search for `ms`, and calls `dial` for each connection that it orders. */
static inline void search_pass_ms(struct client_search *search, int64_t ms,
                                  void (*dial)(struct remote *remote, uint32_t slot))
{
    int64_t until_ns = search->now_ns + ms_to_ns(ms);
    do {
        for (uint32_t i = 0; i < search->orders_count; i++) {
            if (search->orders[i].kind == SEARCH_DIAL)
                dial(search->orders[i].remote, search->orders[i].slot);
        }
        search->orders_count = 0;
        search_begin_step(search, ns_min(search_wake_at(search), until_ns));
        search_tick(search);
        search_check(search);
    } while (search->now_ns < until_ns || search->orders_count > 0);
}

#endif
