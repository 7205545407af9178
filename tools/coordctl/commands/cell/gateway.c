/* gateway.c - gateway: becomes the program coord-gateway, which has the HTTP server. */
#include <inttypes.h>
#include <stdio.h>

#include "tools/coordctl/cli/companion.h"

#define DEFAULT_ADDRESS "127.0.0.1:7470"

enum { CLAIMS_DEFAULT = 1000, CLAIMS_MAX = 100000 /* the sessions of a cell */ };

static const struct option_row option_listen = {
    .name = "listen",
    .kind = OPTION_TEXT,
    .argument = "ADDRESS",
    .help = "IP:PORT or unix:/PATH (default: " DEFAULT_ADDRESS ")"};
static const struct option_row option_token_file = {.name = "token-file",
                                                    .kind = OPTION_TEXT,
                                                    .argument = "FILE",
                                                    .help =
                                                        "require the bearer token in this file"};
static const struct option_row option_no_token = {
    .name = "no-token",
    .kind = OPTION_SWITCH,
    .excludes = "token-file",
    .help = "serve everybody who reaches loopback, as in a pod"};
static const struct option_row option_allow_remote = {
    .name = "allow-remote",
    .kind = OPTION_SWITCH,
    .needs = &option_token_file,
    .help = "allow an address other than loopback; there is no TLS"};
static const struct option_row option_trust_loopback = {
    .name = "trust-loopback",
    .kind = OPTION_SWITCH,
    .needs = &option_token_file,
    .help = "ask only clients on other machines for the token"};
static const struct option_row option_state_dir = {
    .name = "state-dir",
    .kind = OPTION_TEXT,
    .argument = "DIR",
    .help = "keep the claims here, so that they outlast a restart"};
static const struct option_row option_max_claims = {
    .name = "max-claims",
    .kind = OPTION_NUMBER,
    .argument = "N",
    .help = "admit N holders, and N waiters (default: 1000)"};

static const char *check_gateway(const struct arguments *a)
{
    const char *file = option_text(a, &option_token_file),
               *folder = option_text(a, &option_state_dir);
    if (folder != NULL && folder[0] == '\0')
        return "--state-dir is empty";
    if (option_number(a, &option_max_claims) > CLAIMS_MAX)
        return "--max-claims is above 100000";
    return file != NULL && file[0] == '\0' ? "--token-file is empty" : NULL;
}

static int gateway(struct cell *cell, const struct arguments *a)
{
    const char *address = option_text(a, &option_listen),
               *file = option_text(a, &option_token_file);
    const char *folder = option_text(a, &option_state_dir);
    uint64_t claims_max = option_number(a, &option_max_claims);
    char deadline[UNITS_TIME_BYTES], claims[sizeof("18446744073709551615")];
    snprintf(claims, sizeof(claims), "%" PRIu64, claims_max != 0 ? claims_max : CLAIMS_DEFAULT);
    snprintf(deadline, sizeof(deadline), "%" PRId64, a->deadline_ms);
    const char *token = option_is_set(a, &option_trust_loopback) ? "loopback" : "token";
    const char *words[] = {"coord-gateway",
                           address != NULL ? address : DEFAULT_ADDRESS,
                           deadline,
                           file != NULL ? file : "",
                           option_is_set(a, &option_no_token) ? "no-token" : token,
                           option_is_set(a, &option_allow_remote) ? "remote" : "local",
                           a->format == OUTPUT_JSON ? "json" : "table",
                           claims,
                           folder != NULL ? folder : "",
                           NULL};
    return companion_execute(cell, "gateway", words);
}

static const struct command rows[] = {
    {.name = "gateway",
     .summary = "serve locks, elections and nodes over HTTP",
     .details = "Serves one application with your rights, and prints its address. /openapi.json\n"
                "describes the routes. A TCP port needs --token-file or --no-token; port 0 is a\n"
                "free one. After INT or TERM all claims are lost, and the gateway exits when no\n"
                "client can still rely on a lock. A second signal ends it at once.\n"
                "With --state-dir, only INT does that. After TERM or KILL, the next gateway with\n"
                "that folder takes the held locks over.\n"
                "A token file that is open to every user is refused. A read-only mount, such as\n"
                "a Secret, is exempt, except in a service of systemd.\n",
     .example = "gateway --listen unix:api &\n"
                "  curl -s --retry 3 --retry-all-errors --unix-socket api localhost/v1/children/\n"
                "  kill $!",
     .form = {.operands = "",
              .options = {&option_listen, &option_token_file, &option_no_token,
                          &option_allow_remote, &option_trust_loopback, &option_state_dir,
                          &option_max_claims},
              .check = check_gateway},
     .run = gateway},
};

const struct topic topic_gateway = TOPIC("Cell", rows);
