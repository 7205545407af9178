/* test_listen.c - listening on a host name. This program replaces the resolver. */
#define _GNU_SOURCE
#include <netdb.h>
#include <netinet/in.h>
#include <stdio.h>
#include <stdlib.h>

#include "coordd/daemon/listen.h"
#include "tests/support/ports.h"
#include "tests/support/runner.h"

/* 127.0.0.1 twice, as for a name that is on two lines of /etc/hosts. */
int getaddrinfo(const char *host, const char *port, const struct addrinfo *hints,
                struct addrinfo **ret)
{
    static struct sockaddr_in loopback = {.sin_family = AF_INET};
    static struct addrinfo found[2];

    (void)host;
    loopback.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    loopback.sin_port = htons((uint16_t)strtoul(port, NULL, 10));
    found[0] = found[1] = (struct addrinfo){.ai_family = AF_INET,
                                            .ai_socktype = hints->ai_socktype,
                                            .ai_addr = (struct sockaddr *)&loopback,
                                            .ai_addrlen = sizeof loopback};
    found[0].ai_next = &found[1];
    *ret = found;
    return 0;
}

void freeaddrinfo(struct addrinfo *found)
{
    (void)found;
}

static void test_listen__an_address_that_is_resolved_twice_is_bound_once(void)
{
    char address[32], why[RPC_WHY_BYTES];
    struct listeners first, second;

    (void)snprintf(address, sizeof address, "twice.test:%d", ports_free(1));
    CU_ASSERT_EQUAL_FATAL(listeners_open(address, &first, why), RPC_OK);
    CU_ASSERT_EQUAL(listeners_open(address, &second, why), RPC_ADDRESS_TAKEN);
    listeners_close(&first);
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_listen__an_address_that_is_resolved_twice_is_bound_once),
    };

    return run_suite("listen", cases, sizeof cases / sizeof cases[0], argc, argv);
}
