/* test_address.c - endpoints as a person writes them. */
#define _GNU_SOURCE
#include <netdb.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>

#include "libcoord/src/io/address.h"
#include "tests/support/runner.h"

static const char *text_of(const struct socket_address *a)
{
    static char text[160];
    char host[64], port[8];
    const char *path = a->as.un.sun_path;
    int length = (int)(a->length - offsetof(struct sockaddr_un, sun_path) - 1);
    if (a->length == 0)
        return "";
    if (a->as.any.sa_family == AF_UNIX) {
        (void)snprintf(text, sizeof text, "%s%.*s", path[0] == '\0' ? "@" : "", length,
                       path + (path[0] == '\0'));
        return text;
    }
    CU_ASSERT_EQUAL_FATAL(getnameinfo(&a->as.any, a->length, host, sizeof host, port, sizeof port,
                                      NI_NUMERICHOST | NI_NUMERICSERV),
                          0);
    (void)snprintf(text, sizeof text, "%s %s", host, port);
    return text;
}

static void check(const char *text, const char *target, const char *local)
{
    struct endpoint a;
    CU_ASSERT_TRUE_FATAL(address_parse_endpoint(text, &a));
    CU_ASSERT_STRING_EQUAL(text_of(&a.literal), target);
    CU_ASSERT_STRING_EQUAL(text_of(&a.local), local);
}

static void test_address__becomes_a_socket_address(void)
{
    check("10.1.2.3:7400", "10.1.2.3 7400", "");
    check("127.0.0.1:7400", "127.0.0.1 7400", "@coord-127.0.0.1-7400");
    check("127.9.9.9:1", "127.9.9.9 1", "@coord-127.9.9.9-1");
    check("[::1]:7400", "::1 7400", "@coord-::1-7400");
    check("[fe80::2]:7400", "fe80::2 7400", "");
    check("db-1.example.org:7400", "", "");
    check("localhost:7400", "", "@coord-127.0.0.1-7400");
    check("LOCALHOST:65535", "", "@coord-127.0.0.1-65535");
    check("[0:0:0::1]:07400", "::1 7400", "@coord-::1-7400");
    check("unix:/run/coord", "/run/coord", "");
    check("unix:/a%20b c", "/a b c", "");
    check("unix-abstract:coord-7400", "@coord-7400", "");
}

static void test_address__what_is_none_is_refused(void)
{
    static const char *const wrong[] = {
        "",      "a",        ":",       "a:",    ":1",     "a:0",           "a:65536", "a:-1",
        "a:1x",  "a:123456", "a b:1",   "[::1]", "[zz]:1", "::1:1",         "[]:1",    "http://a:1",
        "a/b:1", "unix:",    "a:1,b:2", "a:1 ",  "\xff:1", "300.1.1.1:1/x",
    };
    struct endpoint a;
    for (size_t i = 0; i < sizeof wrong / sizeof wrong[0]; i++) {
        CU_ASSERT_FALSE(address_parse_endpoint(wrong[i], &a));
        if (address_parse_endpoint(wrong[i], &a))
            printf(" taken: %s ", wrong[i]);
    }
    char long_name[400];
    memset(long_name, 'a', sizeof long_name);
    memcpy(long_name + sizeof long_name - 3, ":1", 3);
    CU_ASSERT_FALSE(address_parse_endpoint(long_name, &a));
}

static void test_address__lists_are_parted_at_commas(void)
{
    struct address_list l;
    CU_ASSERT_PTR_NULL(address_list_parse("a:1, b:2 ,c:3", &l));
    CU_ASSERT_EQUAL(l.count, 3);
    CU_ASSERT_STRING_EQUAL(l.list[1], "b:2");
    CU_ASSERT_PTR_NULL(address_list_parse("a:1,a:1", &l));
    CU_ASSERT_EQUAL(l.count, 1);
    CU_ASSERT_PTR_NULL(address_list_parse(" ,a:1,, b:2\tc:3\r\nunix:/a b ,\n", &l));
    CU_ASSERT_EQUAL(l.count, 4);
    CU_ASSERT_STRING_EQUAL(l.list[2], "c:3");
    CU_ASSERT_STRING_EQUAL(l.list[3], "unix:/a b");
    static const char *const wrong[] = {"", ",", " \n", "a:1;b:2", "a: 1", "a b:2"};
    for (size_t i = 0; i < sizeof wrong / sizeof wrong[0]; i++)
        CU_ASSERT_PTR_NOT_NULL(address_list_parse(wrong[i], &l));
    char many[400] = "a:1";
    for (int i = 2; i <= CLIENT_SESSION_ENDPOINTS_MAX + 1; i++) {
        size_t length = strlen(many);
        (void)snprintf(many + length, sizeof many - length, ",a:%d", i);
    }
    CU_ASSERT_PTR_NOT_NULL(address_list_parse(many, &l));
    *strrchr(many, ',') = '\0';
    CU_ASSERT_PTR_NULL(address_list_parse(many, &l));
    CU_ASSERT_EQUAL(l.count, CLIENT_SESSION_ENDPOINTS_MAX);
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_address__becomes_a_socket_address),
        TEST(test_address__what_is_none_is_refused),
        TEST(test_address__lists_are_parted_at_commas),
    };
    return run_suite("address", cases, sizeof cases / sizeof cases[0], argc, argv);
}
