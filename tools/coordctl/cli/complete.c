/* complete.c - see complete.h. */
#define _GNU_SOURCE
#include "tools/coordctl/cli/complete.h"

#include <stdlib.h>
#include <string.h>

#include "tools/common/memory.h"
#include "tools/common/paths.h"
#include "tools/common/text.h"
#include "tools/coordctl/cli/command.h"
#include "tools/coordctl/cli/local_cell.h"
#include "tools/coordctl/cli/signals.h"

/* The meaning of the words before the cursor. */
struct line {
    const struct complete_scope *scope; /* or NULL */
    const struct topic *builtins;       /* or NULL */
    const struct command *command;
    const char *group; /* the first word of an incomplete command name */
    size_t operands_count;
    bool after_dashes;
    const char *awaited; /* the placeholder of an option's value, or NULL */
    const char *endpoints;
    coord_client_options client;
    int64_t deadline_ms;
    const char *typed; /* the last word */
    struct completion *result;
};

static bool starts_with(const char *text, const char *prefix)
{
    return strncmp(text, prefix, strlen(prefix)) == 0;
}

void completion_offer(struct completion *c, const char *typed, const char *head, const char *tail)
{
    char *word = memory_join(head, tail, "");
    char *shown = text_escape(word, strlen(word));
    if (starts_with(word, typed) && strcmp(word, shown) == 0 &&
        (c->count == 0 || strcmp(c->words[c->count - 1], word) != 0)) {
        c->words = memory_resize(c->words, c->count + 1, sizeof(*c->words));
        c->words[c->count++] = word;
    } else {
        free(word);
    }
    free(shown);
}

static void offer(const struct line *l, const char *head, const char *tail, size_t tail_length)
{
    char *end = memory_copy(tail, tail_length);
    completion_offer(l->result, l->typed, head, end);
    free(end);
}

static const struct option_row *option_at(const struct line *l, size_t index)
{
    return arguments_option(l->command != NULL ? &l->command->form
                            : l->scope == NULL ? &arguments_shell
                                               : NULL,
                            index);
}

static const struct option_row *find_valued_option(const struct line *l, const char *word)
{
    const struct option_row *o;
    for (size_t i = 0; (o = option_at(l, i)) != NULL; i++) {
        bool matches = word[1] == '-' ? strcspn(word + 2, "=") == strlen(o->name) &&
                                            starts_with(word + 2, o->name)
                                      : o->letter != 0 && word[1] == o->letter && word[2] == '\0';
        if (matches)
            return o->argument != NULL ? o : NULL;
    }
    return NULL;
}

/* Returns the number of words taken. */
static int read_option(struct line *l, int argc, char **argv)
{
    const struct option_row *o = find_valued_option(l, argv[0]);
    l->after_dashes = strcmp(argv[0], "--") == 0;
    if (o == NULL)
        return 1;
    l->operands_count += o->replaces_path;
    const char *equals = strchr(argv[0], '='), *value = equals != NULL ? equals + 1 : argv[1];
    if (equals == NULL && argc == 1)
        l->awaited = o->argument;
    else if (strcmp(o->name, "endpoints") == 0)
        l->endpoints = value;
    else if (strcmp(o->name, "cell") == 0)
        l->client.cell = value;
    else if (strcmp(o->name, "tls-dir") == 0)
        l->client.tls_dir = value;
    else if (strcmp(o->name, "tls-server-name") == 0)
        l->client.server_name = value;
    else if (strcmp(o->name, "deadline") == 0)
        (void)units_parse_duration_ms(value, &l->deadline_ms);
    return equals != NULL ? 1 : 2;
}

static void read_words(struct line *l, int argc, char **argv)
{
    for (int i = 0, taken; i < argc; i += taken) {
        taken = 1;
        l->group = NULL;
        if (!l->after_dashes && argv[i][0] == '-' && argv[i][1] != '\0') {
            taken = read_option(l, argc - i, argv + i);
        } else if (l->command != NULL) {
            l->operands_count++;
        } else if (strcmp(argv[i], "help") != 0) {
            l->command = command_find(argc - i, argv + i, &taken);
            if (l->command == NULL)
                l->command = command_find_with(l->builtins, argc - i, argv + i, &taken);
            l->group = taken == 1 ? argv[i] : NULL;
        }
    }
}

static int by_text(const void *a, const void *b)
{
    return strcmp(*(char *const *)a, *(char *const *)b);
}

static void offer_commands(const struct line *l)
{
    char *group = memory_join(l->group != NULL ? l->group : "", l->group != NULL ? " " : "", "");
    for (const struct command *c = command_next(NULL); c != NULL; c = command_next(c))
        if (starts_with(c->name, group))
            offer(l, "", c->name + strlen(group), strcspn(c->name + strlen(group), " "));
    for (size_t i = 0; l->group == NULL && l->builtins != NULL && i < l->builtins->count; i++) {
        char *name = memory_join(l->builtins->rows[i].name, "", "");
        if (command_find(1, &name, &(int){0}) == NULL)
            offer(l, name, "", 0);
        free(name);
    }
    if (l->group == NULL)
        offer(l, "help", "", 0);
    if (l->group == NULL && l->result->count > 0)
        qsort(l->result->words, l->result->count, sizeof(char *), by_text);
    free(group);
}

/* Returns whether later pages can have matches. */
static bool offer_page(const struct line *l, const char *folder, const coord_listing *page)
{
    const char *start = l->typed + strlen(folder);
    for (size_t i = 0; i < page->count; i++) {
        const coord_entry *e = &page->entries[i];
        if (strncmp(e->name, start, strlen(start)) > 0)
            return false;
        char *path = memory_join(folder, e->name, "");
        if (l->scope == NULL || e->stat.children_count == 0)
            offer(l, path, "", 0);
        if (e->stat.children_count > 0)
            offer(l, path, "/", 1);
        free(path);
    }
    return page->more && page->count > 0;
}

/* Returns a name that sorts just before those that begin with `start`, or NULL. It is `start`
 * without its last character. The caller frees it. */
static char *name_before(const char *start)
{
    size_t length = strlen(start);
    while (length > 0 && ((uint8_t)start[--length] & 0xc0) == 0x80) /* within a character */
        continue;
    return length > strspn(start, ".") ? memory_copy(start, length) : NULL;
}

/* Stale reads need no session, so a key press writes nothing to the cell. */
static void offer_children(const struct line *l, coord_client *client, int64_t end_ms)
{
    const char *slash = strrchr(l->typed, '/');
    char *folder = memory_copy(l->typed, slash != NULL ? (size_t)(slash + 1 - l->typed) : 0);
    char *parent = paths_resolve(l->scope != NULL ? l->scope->directory : "/", folder);
    char *after = name_before(l->typed + strlen(folder));
    bool more = true;
    coord_listing *page;
    for (int64_t left_ms; more && l->result->count <= COMPLETE_COUNT_MAX &&
                          (left_ms = end_ms - signals_now_ms()) > 0;) {
        if (coord_list_stale(client, parent, after, 0, left_ms, &page) != COORD_OK)
            break;
        more = offer_page(l, folder, page);
        free(after);
        after = more ? memory_join(page->entries[page->count - 1].name, "", "") : NULL;
        coord_listing_free(page);
    }
    if (more) /* the common prefix of a part would be too long */
        completion_release(l->result);
    free(after);
    free(parent);
    free(folder);
}

static void offer_paths(struct line *l)
{
    coord_client_options options = l->client;
    coord_client *own = NULL;
    int64_t end_ms = signals_now_ms() + l->deadline_ms;
    char name[PATHS_CELL_NAME_BYTES];
    const char *from = l->scope != NULL && l->typed[0] != '/' ? l->scope->directory : l->typed;
    /* A name that is still being typed is no cell yet. */
    bool is_whole =
        from != l->typed || (strncmp(from, "/ls/", 4) == 0 && strchr(from + 4, '/') != NULL);
    if (is_whole && paths_cell(from, name) != NULL)
        options.cell = name;
    if (l->scope != NULL && l->endpoints == NULL && options.cell != NULL)
        l->endpoints = l->scope->endpoints;
    if (l->scope != NULL && l->endpoints == NULL) {
        offer_children(l, l->scope->client, end_ms);
        return;
    }
    options.connect_timeout_ms = l->deadline_ms;
    if (l->scope == NULL && l->typed[0] == '\0')
        l->typed = "/";
    if (l->scope == NULL && l->typed[0] != '/')
        return;
    if (l->endpoints == NULL && getenv("COORD_ENDPOINTS") == NULL)
        l->endpoints = local_cell_find();
    if (coord_client_open(l->endpoints, &options, &own) == COORD_OK)
        offer_children(l, own, end_ms);
    coord_client_close(own);
}

/* The placeholder ends at a blank. `head` is "--option=" or "". */
static void offer_value(struct line *l, const char *head, const char *placeholder)
{
    char *word = memory_copy(placeholder, strcspn(placeholder, " "));
    enum word_kind kind = arguments_kind(word);
    if (kind == WORD_PATH)
        offer_paths(l);
    else if (kind == WORD_FILE)
        l->result->wants_files = true;
    else if (kind == WORD_CHOICE)
        for (char *rest = word, *choice; (choice = strsep(&rest, "|")) != NULL;)
            offer(l, head, choice, strlen(choice));
    free(word);
}

static void offer_dashed(struct line *l)
{
    const struct option_row *o = find_valued_option(l, l->typed);
    const char *equals = strchr(l->typed, '=');
    if (equals != NULL && o != NULL) {
        char *head = memory_copy(l->typed, (size_t)(equals + 1 - l->typed));
        offer_value(l, head, o->argument);
        free(head);
        return;
    }
    for (size_t i = 0; (o = option_at(l, i)) != NULL; i++)
        offer(l, "--", o->name, strlen(o->name));
}

static void offer_operand(struct line *l)
{
    const struct arguments_form *form = &l->command->form;
    if (l->after_dashes && form->takes_child)
        l->result->wants_files = true;
    else if (l->operands_count < form->operands_max)
        offer_value(l, "", arguments_placeholder(form, l->operands_count));
}

void complete_words(const struct complete_scope *scope, int argc, char **argv,
                    struct completion *ret)
{
    struct line l = {.scope = scope,
                     .builtins = scope != NULL ? scope->builtins : NULL,
                     .client = COORD_CLIENT_OPTIONS_INIT,
                     .deadline_ms = COMPLETE_DEADLINE_MS,
                     .typed = argv[argc - 1],
                     .result = ret};
    *ret = (struct completion){0};
    read_words(&l, argc - 1, argv);
    if (l.awaited != NULL) {
        offer_value(&l, "", l.awaited);
    } else if (!l.after_dashes && l.typed[0] == '-') {
        offer_dashed(&l);
    } else {
        if (l.command == NULL || l.group != NULL)
            offer_commands(&l);
        if (l.command != NULL)
            offer_operand(&l);
    }
}

void completion_release(struct completion *c)
{
    for (size_t i = 0; i < c->count; i++)
        free(c->words[i]);
    free(c->words);
    *c = (struct completion){0};
}

int complete_main(int argc, char **argv)
{
    struct completion c;
    complete_words(NULL, argc, argv, &c);
    puts(c.wants_files ? "files" : "words");
    for (size_t i = 0; i < c.count; i++)
        puts(c.words[i]);
    completion_release(&c);
    return EXIT_DONE;
}
