/* A gRPC that does not behave as the server needs is refused at the start, with the reason. */
#define _GNU_SOURCE
#include <grpc/support/string_util.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "coordd/rpc/internal.h"
#include "tests/support/runner.h"

char *other_peer(grpc_call *call) __asm__("__wrap_grpc_call_get_peer");

char *other_peer(grpc_call *call)
{
    (void)call;
    return gpr_strdup("ipv4:127.0.0.1:1");
}

/* In a child, because a failed self-test frees nothing. */
static void test_self_test__names_what_grpc_fails_to_do(void)
{
    int status = -1;
    pid_t child = fork();
    if (child == 0) {
        char why[RPC_WHY_BYTES] = "";
        grpc_init();
        _exit(rpc_self_test(why) || strstr(why, "does not tell which connection") == NULL);
    }
    CU_ASSERT_EQUAL(waitpid(child, &status, 0), child);
    CU_ASSERT_EQUAL(status, 0);
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_self_test__names_what_grpc_fails_to_do),
    };

    return run_suite("self_test", cases, sizeof cases / sizeof cases[0], argc, argv);
}
