/* write.c - put, create, mkdir. */
#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "tools/common/disk.h"
#include "tools/common/memory.h"
#include "tools/common/text.h"
#include "tools/coordctl/cli/command.h"
#include "tools/coordctl/cli/input.h"
#include "tools/coordctl/cli/output.h"
#include "tools/coordctl/cli/signals.h"
#include "tools/coordctl/commands/node/ensure.h"
#include "tools/coordctl/commands/node/options.h"

static const struct option_row option_ephemeral = {.name = "ephemeral",
                                                   .letter = 'e',
                                                   .kind = OPTION_SWITCH,
                                                   .help =
                                                       "delete the node when this command exits"};
static const struct option_row option_sequential = {
    .name = "sequential",
    .letter = 's',
    .extends_path = true,
    .kind = OPTION_SWITCH,
    .help = "append an increasing 20-digit number to the name"};

/* More than any cell allows, so that a longer input is not read to its end. */
enum {
    CONTENT_BYTES_TAKEN = 256 * 1024, /* by a cell, as servers are built */
    CONTENT_BYTES_MAX = 1024 * 1024,  /* by any; what is longer is not even read */
    READ_BYTES = 64 * 1024,
};

/* All of standard input, to be freed; NULL and a message if it cannot be had. */
static char *read_input(size_t *ret_length)
{
    char *content = NULL;
    size_t length = 0;
    if (isatty(STDIN_FILENO))
        text_message("reading the value from the terminal; finish with Ctrl-D");
    bool is_too_large = disk_exceeds(STDIN_FILENO, CONTENT_BYTES_MAX);
    for (;;) {
        content = memory_resize(content, length + READ_BYTES, 1);
        size_t got = is_too_large ? 0 : fread(content + length, 1, READ_BYTES, stdin);
        length += got;
        if (is_too_large || length > CONTENT_BYTES_MAX) {
            text_message("standard input: more than %d bytes; the limit is %d", CONTENT_BYTES_MAX,
                         CONTENT_BYTES_TAKEN);
            break;
        }
        if (got > 0 && !feof(stdin) && !ferror(stdin)) /* a terminal can be read past its end */
            continue;
        if (ferror(stdin)) {
            text_message("standard input: %s",
                         errno == EINTR ? "interrupted" : "cannot be read; give a VALUE or < FILE");
            break;
        }
        if (input_is_cut(content, length))
            break;
        *ret_length = length;
        return content;
    }
    free(content);
    return NULL;
}

/* Standard input is empty under cron, so `put PATH $UNSET` would empty the node. Only a plain "-"
 * asks for that. */
static char *read_value(const struct arguments *a, size_t *ret_length)
{
    char *content = read_input(ret_length);
    if (content == NULL || *ret_length > 0 || (a->instead == NULL && a->operands_count > 1))
        return content;
    if (a->instead == NULL)
        text_message("%s: VALUE is missing and standard input is empty; write an empty value as "
                     "'', or give - to accept empty input",
                     a->operands[0]);
    else
        text_message("%s: standard input is empty, and '%s' was not taken as the value; pipe such "
                     "a value in%s, and write an empty value as ''",
                     a->operands[0], a->instead,
                     strcmp(a->instead, "-") == 0 ? "" : " or write it after --");
    free(content);
    return NULL;
}

/* The second operand, or standard input for "-"; without one, `otherwise` or,
 * where that is NULL, standard input. To be freed; NULL after a message. */
static char *content_of(const struct arguments *a, const char *otherwise, size_t *ret_length)
{
    const char *text = a->operands_count > 1 ? a->operands[1] : otherwise;
    if (text == NULL || strcmp(text, "-") == 0)
        return read_value(a, ret_length);
    *ret_length = strlen(text);
    return memory_join(text, "", "");
}

static int refused(const struct cell *cell, const struct arguments *a, const char *path,
                   size_t length, coord_error error)
{
    char detail[96];
    bool creates = option_number(a, &option_if_gen) == 0; /* then only a parent can be missing */
    if (error == COORD_ERR_NO_NODE && creates && !option_is_set(a, &option_parents))
        return cell_refused_with(cell, path, error, "no such parent; -p creates it");
    if (error != COORD_ERR_TOO_LARGE || length <= CONTENT_BYTES_TAKEN)
        return cell_refused_write(cell, path, path, error);
    snprintf(detail, sizeof(detail), "the content has %zu bytes; the limit is %d", length,
             CONTENT_BYTES_TAKEN);
    return cell_refused_with(cell, path, error, detail);
}

static void report(const struct arguments *a, const char *path, const coord_stat *stat)
{
    if (a->format == OUTPUT_JSON) {
        cJSON *object = cJSON_CreateObject();
        json_add_text(object, "path", path);
        json_add_stat(object, stat);
        json_finish(object, option_is_set(a, &option_ephemeral), stdout);
    } else if (a->format == OUTPUT_TABLE) {
        text_line("%s  generation %" PRIu64, path, stat->content_generation);
    } else if (option_is_set(a, &option_sequential)) {
        puts(path);
    } else { /* for --if-gen of the next write */
        printf("%" PRIu64 "\n", stat->content_generation);
    }
}

static int node_put(struct cell *cell, const struct arguments *a)
{
    const char *path = a->operands[0];
    size_t length;
    char *content = content_of(a, NULL, &length);
    if (content == NULL)
        return EXIT_REFUSED;
    int code = cell_need_session(cell);
    if (code == EXIT_DONE) {
        coord_write_options options = COORD_WRITE_OPTIONS_INIT;
        options.if_content_generation = option_number(a, &option_if_gen);
        options.if_sequencer = option_text(a, &option_if_seq);
        /* A node that is not there has no generation that could be met. */
        options.flags = option_number(a, &option_if_gen) == 0 ? COORD_CREATE : 0;
        options.flags |= option_is_set(a, &option_parents) ? COORD_PARENTS : 0;
        coord_stat stat;
        coord_error error =
            coord_set(cell->session, path, content, length, &options, a->deadline_ms, &stat);
        if (error != COORD_OK)
            code = refused(cell, a, path, length, error);
        else if (stat.transient && length == 0 && stat.lock_holders_count == 0 &&
                 !stat.lock_delayed)
            code = ensure_refuse_transient(path);
        else
            report(a, path, &stat);
    }
    free(content);
    return code;
}

/* *ret_path is the whole name of what was made, to be freed with coord_free; NULL: as
 * it was given. */
static coord_error create(struct cell *cell, const struct arguments *a, const char *content,
                          size_t length, coord_stat *ret_stat, char **ret_path)
{
    coord_write_options options = COORD_WRITE_OPTIONS_INIT;
    options.if_sequencer = option_text(a, &option_if_seq);
    options.flags = (option_is_set(a, &option_ephemeral) ? COORD_EPHEMERAL : 0) |
                    (option_is_set(a, &option_parents) ? COORD_PARENTS : 0);
    *ret_path = NULL;
    if (option_is_set(a, &option_sequential))
        return coord_create_sequential(cell->session, a->operands[0], content, length, &options,
                                       a->deadline_ms, ret_stat, ret_path);
    return coord_create(cell->session, a->operands[0], content, length, &options, a->deadline_ms,
                        ret_stat);
}

/* An ephemeral node lives as long as its session, so we stay; unless nobody can be told of
 * it, which main says. */
static int stay(const struct cell *cell, const char *path)
{
    signal(SIGPIPE, SIG_IGN); /* it would end us, and leave the node for a lease */
    if (!output_flush())
        return EXIT_DONE;
    for (;;) {
        if (signals_is_end(signals_wait(-1)))
            return EXIT_DONE;
        if (atomic_load(&cell->session_lost))
            return text_fail(EXIT_LOST, "%s: lost: the session expired", path);
    }
}

static int node_create(struct cell *cell, const struct arguments *a)
{
    if (a->instead != NULL && strcmp(a->instead, "--") == 0)
        return text_fail(EXIT_USAGE, "create: VALUE is missing after --");
    size_t length;
    char *content = content_of(a, "", &length);
    if (content == NULL)
        return EXIT_REFUSED;
    bool stays = option_is_set(a, &option_ephemeral) && !cell->in_shell;
    if (stays)
        signals_hold();
    int code = cell_need_session(cell);
    if (code == EXIT_DONE) {
        coord_stat stat;
        char *made;
        coord_error error = create(cell, a, content, length, &stat, &made);
        const char *path = made != NULL ? cell_spell(cell, made) : a->operands[0];
        if (error == COORD_OK)
            report(a, path, &stat);
        code = error == COORD_OK ? EXIT_DONE : refused(cell, a, path, length, error);
        if (error == COORD_OK && stays)
            code = stay(cell, path);
        coord_free(made);
    }
    free(content);
    return code;
}

static int node_make_directory(struct cell *cell, const struct arguments *a)
{
    const char *path = a->operands[0];
    int code = cell_need_session(cell);
    if (code != EXIT_DONE)
        return code;
    coord_stat stat;
    char *none;
    coord_error error;
    if (option_is_set(a, &option_parents))
        code = ensure_node(cell, path, option_text(a, &option_if_seq), &stat);
    else if ((error = create(cell, a, "", 0, &stat, &none)) != COORD_OK)
        code = refused(cell, a, path, 0, error);
    if (code == EXIT_DONE && a->format == OUTPUT_JSON)
        report(a, path, &stat);
    return code;
}

static const struct command rows[] = {
    {.name = "put",
     .summary = "replace the content of a node",
     .details = "Creates a missing node, except with --if-gen. Without VALUE, or with -, reads\n"
                "the content from standard input, which may be empty only with -. Write a VALUE\n"
                "that starts with - after --. With -o raw, prints the new generation.\n"
                "The shell removes quotes as sh does, so put JSON between single quotes.\n",
     .example = "put --parents /app/config '{\"colour\":\"blue\"}'",
     .form = {.operands = "PATH [VALUE|-]",
              .operands_min = 1,
              .operands_max = 2,
              .options = {&option_parents, &option_if_gen, &option_if_seq}},
     .shell = SHELL_SESSION,
     .run = node_put},
    {.name = "create",
     .summary = "create a node",
     .details = "Fails if the node exists. Without VALUE, the node is empty. Write a VALUE that\n"
                "starts with - after --. With --ephemeral, runs until INT or TERM and then\n"
                "deletes the node; exits with 76 if the session expires. With --sequential and\n"
                "-o raw, prints the new path.\n",
     .example = "create --sequential --parents /queue/job- 'first job'",
     .form = {.operands = "PATH [VALUE|-]",
              .operands_min = 1,
              .operands_max = 2,
              .options = {&option_parents, &option_ephemeral, &option_sequential, &option_if_seq,
                          &option_ttl}},
     .shell = SHELL_SESSION,
     .run = node_create},
    {.name = "mkdir",
     .summary = "create an empty permanent node",
     .details = "With -p, an existing node is not an error.\n",
     .example = "mkdir -p /app/workers",
     .form =
         {.operands = "PATH", .operands_min = 1, .operands_max = 1, .options = {&option_parents}},
     .shell = SHELL_SESSION,
     .run = node_make_directory},
};

const struct topic topic_write = TOPIC("Node", rows);
