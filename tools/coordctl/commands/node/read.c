/* read.c - get and stat. */
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "tools/common/memory.h"
#include "tools/common/text.h"
#include "tools/common/units.h"
#include "tools/common/unreadable.h"
#include "tools/coordctl/cli/command.h"
#include "tools/coordctl/cli/output.h"
#include "tools/coordctl/commands/node/options.h"
#include "tools/coordctl/commands/node/znode.h"
#include "tools/coordctl/commands/past/earlier.h"

/* What --stale and --quorum are about. */
struct reading {
    void *content; /* to be freed with coord_free */
    size_t length;
    coord_stat stat;
    uint64_t revision;
};

/* EXIT_DONE, or it was said why not. */
static int read_node(struct cell *cell, const struct arguments *a, struct reading *ret)
{
    const char *path = a->operands[0];
    coord_read_options options = COORD_READ_OPTIONS_INIT;
    options.freshness = option_is_set(a, &option_quorum) ? COORD_QUORUM : COORD_LEASE;
    int code = option_is_set(a, &option_stale)
                   ? cell_need_client(cell)
                   : cell_need_reader_to_get(cell, path, options.freshness);
    if (code != EXIT_DONE)
        return code;
    coord_error error =
        option_is_set(a, &option_stale)
            ? coord_get_stale(cell->client, path, a->deadline_ms, &ret->content, &ret->length,
                              &ret->stat, &ret->revision)
            : coord_get_with(cell->session, path, &options, a->deadline_ms, &ret->content,
                             &ret->length, &ret->stat, &ret->revision);
    return error == COORD_OK ? EXIT_DONE : cell_refused(cell, path, error);
}

static cJSON *reading_json(const struct arguments *a, const struct reading *r, bool with_content)
{
    cJSON *object = cJSON_CreateObject();
    json_add_text(object, "path", a->operands[0]);
    json_add_u64(object, "revision", r->revision);
    json_add_bool(object, "stale", option_is_set(a, &option_stale));
    if (with_content)
        json_add_content(object, "content", r->content, r->length);
    json_add_stat(object, &r->stat);
    return object;
}

static void print_content(const struct arguments *a, const char *content, size_t length)
{
    if (a->format == OUTPUT_TABLE && isatty(STDOUT_FILENO))
        text_write_lines(stdout, content, length);
    else
        fwrite(content, 1, length, stdout);
    if (a->format == OUTPUT_TABLE && length > 0 && content[length - 1] != '\n')
        putchar('\n');
}

static int get_earlier(struct cell *cell, const struct arguments *a)
{
    struct nodes n = {0};
    uint64_t revision;
    int code = earlier_fetch(cell, a, 0, false, &n, &revision);
    if (code == EXIT_DONE && a->format == OUTPUT_JSON) {
        cJSON *object = cJSON_CreateObject();
        json_add_text(object, "path", a->operands[0]);
        json_add_u64(object, "revision", revision);
        json_add_content(object, "content", n.items->value, n.items->length);
        json_finish(object, false, stdout);
    } else if (code == EXIT_DONE) {
        print_content(a, n.items->value, n.items->length);
    }
    nodes_release(&n);
    return code;
}

static int node_get(struct cell *cell, const struct arguments *a)
{
    if (moment_is_given(a))
        return get_earlier(cell, a);
    struct reading r;
    int code = read_node(cell, a, &r);
    if (code != EXIT_DONE)
        return code;
    if (a->format == OUTPUT_JSON) {
        json_finish(reading_json(a, &r, true), false, stdout);
    } else {
        print_content(a, r.content, r.length);
        say_revision(a, r.revision);
    }
    coord_free(r.content);
    return EXIT_DONE;
}

static const char *check_get(const struct arguments *a)
{
    return moment_is_given(a) && option_is_set(a, &option_stale) ? "--stale cannot read the past"
                                                                 : NULL;
}

static void print_stat(const char *path, const coord_stat *stat)
{
    char created[UNITS_TIME_BYTES], modified[UNITS_TIME_BYTES];
    units_format_time(stat->created_ms, created);
    units_format_time(stat->modified_ms, modified);
    text_line("path                 %s", path);
    if (stat->owner_session != 0)
        printf("kind                 ephemeral, of session %" PRIu64 "\n", stat->owner_session);
    else
        printf("kind                 %s\n", stat->transient ? "transient" : "permanent");
    printf("content              %" PRIu32 " bytes, checksum %016" PRIx64 "\n", stat->content_bytes,
           stat->content_checksum);
    printf("children             %" PRIu32 "\n", stat->children_count);
    printf("lock                 %s, %" PRIu32 " holding, %" PRIu32 " waiting%s\n", lock_word(stat),
           stat->lock_holders_count, stat->lock_waiters_count,
           stat->lock_delayed ? ", delayed" : "");
    printf("instance             %" PRIu64 "\n", stat->instance);
    printf("content generation   %" PRIu64 "\n", stat->content_generation);
    printf("lock generation      %" PRIu64 "\n", stat->lock_generation);
    printf("children generation  %" PRIu64 "\n", stat->children_generation);
    printf("modified revision    %" PRIu64 "\n", stat->modified_revision);
    printf("created              %s\n", created);
    printf("modified             %s\n", modified);
}

/* Replaces the stat, so that all is of one revision. */
static int read_znode(struct cell *cell, const struct arguments *a, struct reading *r,
                      coord_znode **ret)
{
    coord_read_options options = COORD_READ_OPTIONS_INIT;
    options.freshness = option_is_set(a, &option_quorum) ? COORD_QUORUM : COORD_LEASE;
    coord_error error =
        coord_znode_get(cell->session, a->operands[0], &options, a->deadline_ms, ret);
    if (error != COORD_OK)
        return cell_refused(cell, a->operands[0], error);
    r->stat = (*ret)->stat;
    r->revision = (*ret)->revision;
    return EXIT_DONE;
}

static int node_stat(struct cell *cell, const struct arguments *a)
{
    struct reading r;
    int code = read_node(cell, a, &r);
    if (code != EXIT_DONE)
        return code;
    coord_free(r.content);
    coord_znode *znode = NULL;
    if (r.stat.zookeeper && !option_is_set(a, &option_stale) &&
        (code = read_znode(cell, a, &r, &znode)) != EXIT_DONE)
        return code;
    if (a->format == OUTPUT_JSON) {
        cJSON *object = reading_json(a, &r, false);
        if (znode != NULL)
            znode_add_json(object, znode);
        json_finish(object, false, stdout);
    } else {
        print_stat(a->operands[0], &r.stat);
        if (znode != NULL)
            znode_print(znode);
        say_revision(a, r.revision);
    }
    coord_znode_free(znode);
    return EXIT_DONE;
}

static const struct command rows[] = {
    {.name = "get",
     .summary = "print the content of a node",
     .details = "With -o raw, prints the exact bytes. Otherwise adds a final newline if it is\n"
                "missing, and escapes control characters on a terminal.\n" STALE_HELP MOMENT_HELP,
     .example = "get /app/config",
     .form = {.operands = "PATH",
              .operands_min = 1,
              .operands_max = 1,
              .options = {&option_stale, &option_quorum, &option_at, &option_before},
              .check = check_get},
     .shell = SHELL_SESSION | SHELL_PAGED,
     .run = node_get},
    {.name = "stat",
     .summary = "show the metadata of a node",
     .details = STALE_HELP,
     .example = "stat /app/config",
     .form = {.operands = "PATH",
              .operands_min = 1,
              .operands_max = 1,
              .options = {&option_stale, &option_quorum}},
     .shell = SHELL_SESSION | SHELL_HERE,
     .run = node_stat},
};

const struct topic topic_read = TOPIC("Node", rows);
