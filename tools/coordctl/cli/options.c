/* options.c - see options.h. */
#include "tools/coordctl/cli/options.h"

/* The kind of an option, and the field of struct arguments that it sets. */
#define SETS(type, field) .kind = (type), .offset = offsetof(struct arguments, field)

const struct option_row option_stale = {.name = "stale",
                                        .own_process = true,
                                        .kind = OPTION_SWITCH,
                                        .excludes = "quorum",
                                        .help = "read from any server; works without a leader"};
const struct option_row option_quorum = {
    .name = "quorum",
    .kind = OPTION_SWITCH,
    .help = "confirm the read with a majority instead of the lease"};
const struct option_row option_parents = {
    .name = "parents", .letter = 'p', .kind = OPTION_SWITCH, .help = "create missing ancestors"};
const struct option_row option_if_seq = {.name = "if-seq",
                                         .kind = OPTION_TEXT,
                                         .argument = "SEQUENCER",
                                         .help = "only if the sequencer's lock is still held"};
const struct option_row option_ttl = {
    .name = "ttl",
    SETS(OPTION_DURATION, ttl_ms),
    .argument = "DURATION",
    .help = "lease of the session, 2s to 60s (default 12s): how long a\n"
            "crash of this command goes unnoticed",
    .minimum_ms = 2000,
    .maximum_ms = 60000};

static const struct option_row option_endpoints = {
    .name = "endpoints",
    .own_process = true,
    SETS(OPTION_TEXT, endpoints),
    .argument = "HOST:PORT,...",
    .help = "one or more servers of the cell (default $COORD_ENDPOINTS,\n"
            "or else the cell of 'coordd dev' on 127.0.0.1:7400)"};
static const struct option_row option_cell = {
    .name = "cell",
    .own_process = true,
    SETS(OPTION_TEXT, cell),
    .argument = "NAME",
    .help = "if the servers have several (default $COORD_CELL, or else\n"
            "their default); a path /ls/NAME/... names its cell itself"};
static const struct option_row option_tls_dir = {
    .name = "tls-dir",
    .own_process = true,
    SETS(OPTION_TEXT, tls_dir),
    .argument = "DIR",
    .help = "connect with TLS and these files (default $COORD_TLS)"};
static const struct option_row option_tls_server_name = {
    .name = "tls-server-name",
    .own_process = true,
    SETS(OPTION_TEXT, server_name),
    .argument = "NAME",
    .help = "in the members' certificates (default $COORD_SERVER_NAME)"};
static const struct option_row option_deadline = {
    .name = "deadline",
    SETS(OPTION_DURATION, deadline_ms),
    .argument = "DURATION",
    .help = "timeout of each request, such as 250ms, 5s, 2m (default 10s)",
    .minimum_ms = 1,
    .maximum_ms = UNITS_DURATION_MS_MAX};
static const struct option_row option_output = {.name = "output",
                                                .letter = 'o',
                                                SETS(OPTION_FORMAT, format),
                                                .argument = "table|json|raw",
                                                .help = "output format (default table)"};
static const struct option_row option_json = {
    .name = "json", SETS(OPTION_JSON, format), .help = "the same as -o json"};
static const struct option_row option_help = {
    .name = "help", .letter = 'h', SETS(OPTION_SWITCH, help), .help = "print help"};
static const struct option_row option_version = {
    .name = "version", SETS(OPTION_SWITCH, version), .help = "print the version"};

const struct arguments_form arguments_global = {
    .operands = "",
    .options = {&option_endpoints, &option_cell, &option_tls_dir, &option_tls_server_name,
                &option_deadline, &option_output, &option_json, &option_help, &option_version}};

const struct option_row option_script = {.name = "file",
                                         .letter = 'f',
                                         .kind = OPTION_TEXT,
                                         .argument = "FILE",
                                         .help = "run the commands in FILE; - is standard input"};

const struct arguments_form arguments_shell = {.operands = "",
                                               .options = {&option_script, &option_ttl}};
