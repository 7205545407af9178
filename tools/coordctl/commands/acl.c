/* acl.c - acl grant, set, get, ls and rm. */
#include <stdlib.h>
#include <string.h>

#include "tools/common/memory.h"
#include "tools/common/text.h"
#include "tools/coordctl/cli/command.h"
#include "tools/coordctl/cli/output.h"
#include "tools/coordctl/cli/typed.h"
#include "tools/coordctl/commands/acl_losses.h"

static const struct option_row option_if_rev = {
    .name = "if-rev",
    .kind = OPTION_NUMBER,
    .argument = "N",
    .help = "only if the list's revision is N (see acl get --json)"};

_Static_assert(ARGUMENTS_OPERANDS_MAX > COORD_ACL_ENTRIES_MAX, "a path and a whole list fit");

/* ---- output ---- */

static cJSON *json_of_list(const char *path, const coord_acl_entry *entries, size_t count)
{
    cJSON *object = cJSON_CreateObject();
    json_add_text(object, "path", path);
    cJSON *array = cJSON_AddArrayToObject(object, "entries");
    for (size_t i = 0; i < count; i++) {
        cJSON *item = cJSON_CreateObject();
        json_add_text(item, "who", entries[i].who);
        json_add_text(item, "right", acl_right_name(entries[i].right));
        cJSON_AddItemToArray(array, item);
    }
    return object;
}

static void print_json(struct cell *cell, const char *path, const coord_acl_listing *l)
{
    cJSON *object = cJSON_CreateObject();
    json_add_text(object, "path", path);
    json_add_text(object, "who", l->who);
    json_add_text(object, "right", acl_right_name(l->right));
    json_add_bool(object, "operator", l->is_operator);
    if (l->by_list != NULL)
        json_add_text(object, "by_list", l->by_list);
    if (l->by_entry != NULL)
        json_add_text(object, "by_entry", l->by_entry);
    cJSON *array = cJSON_AddArrayToObject(object, "lists");
    for (const coord_acl *list = l->lists; list < l->lists + l->count; list++) {
        cJSON *item =
            json_of_list(cell_spell(cell, list->path), list->entries, list->entries_count);
        json_add_u64(item, "revision", list->revision);
        cJSON_AddItemToArray(array, item);
    }
    json_add_u64(object, "revision", l->revision);
    json_finish(object, false, stdout);
}

static void print_lists(struct cell *cell, const coord_acl_listing *l, bool with_titles)
{
    static const char *const titles[] = {"LIST", "ENTRY"};
    struct table t;
    if (with_titles && l->count > 0)
        table_begin(&t, titles, 2);
    else
        table_init(&t, 2);
    for (const coord_acl *list = l->lists; list < l->lists + l->count; list++) {
        for (size_t i = 0; i < list->entries_count; i++) {
            table_add(&t, "%s", cell_spell(cell, list->path));
            table_add(&t, "%s=%s", list->entries[i].who, acl_right_name(list->entries[i].right));
        }
    }
    table_print(&t, stdout);
    table_release(&t);
}

static void print_right(const coord_acl_listing *l)
{
    const char *right = acl_right_name(l->right);
    if (l->is_operator)
        text_line("%s: %s, as an operator", l->who, right);
    else if (l->by_list == NULL)
        text_line("%s: %s, because no list covers this path", l->who, right);
    else if (l->by_entry == NULL)
        text_line("%s: %s, not in the list of %s", l->who, right, l->by_list);
    else
        text_line("%s: %s, by %s=%s in the list of %s", l->who, right, l->by_entry, right,
                  l->by_list);
}

static void print_text(struct cell *cell, const struct arguments *a, const coord_acl_listing *l,
                       bool subtree)
{
    bool for_person = a->format != OUTPUT_RAW;
    if (a->operands_count < 2)
        print_lists(cell, l, for_person);
    else if (!for_person)
        text_line("%s", acl_right_name(l->right));
    if (for_person && !subtree)
        print_right(l);
    else if (for_person && l->count == 0)
        text_line("no access list");
}

static int show(struct cell *cell, const struct arguments *a, bool subtree)
{
    const char *path = a->operands_count > 0 ? a->operands[0] : "/";
    const char *who = a->operands_count > 1 ? a->operands[1] : NULL;
    coord_acl_listing *l;
    int code = cell_need_reader(cell);
    if (code != EXIT_DONE)
        return code;
    coord_error error = subtree ? coord_acls(cell->session, path, a->deadline_ms, &l)
                                : coord_acl_get(cell->session, path, who, a->deadline_ms, &l);
    if (error != COORD_OK)
        return cell_refused(cell, path, error);
    if (a->format == OUTPUT_JSON)
        print_json(cell, path, l);
    else
        print_text(cell, a, l, subtree);
    coord_acl_listing_free(l);
    return EXIT_DONE;
}

static int acl_get(struct cell *cell, const struct arguments *a)
{
    return show(cell, a, false);
}

static int acl_list(struct cell *cell, const struct arguments *a)
{
    return show(cell, a, true);
}

/* ---- changes ---- */

/* "a=read,b=write" would otherwise replace the list by one entry for the name "a=read,b". */
static bool has_several_entries(const char *text)
{
    for (const char *sign = strchr(text, '='); sign != NULL; sign = strchr(sign + 1, '=')) {
        size_t length = strcspn(sign + 1, ",; \t\n");
        for (uint32_t right = 0; sign[1 + length] != '\0' && right <= COORD_RIGHT_ADMIN; right++)
            if (length == strlen(acl_right_name(right)) &&
                memcmp(sign + 1, acl_right_name(right), length) == 0)
                return true;
    }
    return false;
}

/* A name may contain '='. The caller frees ret->who. */
static bool parse_entry(const char *command, const char *text, coord_acl_entry *ret)
{
    if (has_several_entries(text)) {
        text_message("%s: '%.300s': give each WHO=RIGHT as a separate argument", command, text);
        return false;
    }
    const char *sign = strrchr(text, '=');
    for (uint32_t right = 0; sign != NULL && sign != text && right <= COORD_RIGHT_ADMIN; right++) {
        if (strcmp(sign + 1, acl_right_name(right)) == 0) {
            *ret = (coord_acl_entry){memory_copy(text, (size_t)(sign - text)), right};
            return true;
        }
    }
    text_message(
        "%s: '%.300s': expected WHO=RIGHT, where RIGHT is none, read, lock, write or admin",
        command, text);
    return false;
}

/* Sets the list, and says what that has taken away. `before` is the listing of the path, or NULL if
 * that could not be read. */
static coord_error store(struct cell *cell, const struct arguments *a,
                         const coord_acl_listing *before, const coord_acl *list)
{
    const char *path = a->operands[0];
    struct acl_stakes stakes = {.count = 0};
    if (before != NULL && list->entries_count > 0)
        acl_gather_stakes(&stakes, cell, a, before, list);
    coord_error error = coord_acl_set(cell->session, path, list->entries, list->entries_count,
                                      list->revision, a->deadline_ms);
    if (error != COORD_OK)
        return error;
    if (before != NULL)
        acl_note_losses(&stakes, cell, a, before, list);
    if (a->format == OUTPUT_JSON)
        json_finish(json_of_list(path, list->entries, list->entries_count), false, stdout);
    return COORD_OK;
}

static int replace(struct cell *cell, const struct arguments *a, const coord_acl *given)
{
    coord_acl_listing *before = acl_look(cell, a, NULL);
    coord_error error = store(cell, a, before, given);
    coord_acl_listing_free(before);
    if (error == COORD_ERR_NO_NODE)
        return text_fail(EXIT_REFUSED, "%s: has no access list of its own", a->operands[0]);
    return error == COORD_OK ? EXIT_DONE : cell_refused(cell, a->operands[0], error);
}

/* Stores the covering list with the given entries in it. A name that is given twice stays twice, so
 * that the cell refuses it. */
static coord_error store_merged(struct cell *cell, const struct arguments *a,
                                const coord_acl_listing *before, const coord_acl *given)
{
    coord_acl_entry entries[2 * COORD_ACL_ENTRIES_MAX];
    coord_acl list = {.entries = entries, .revision = given->revision};
    const coord_acl *old = before->count > 0 ? before->lists : &(coord_acl){.entries_count = 0};
    for (size_t i = 0; i < old->entries_count; i++) {
        const coord_acl_entry *changed = acl_find_entry(given, old->entries[i].who);
        entries[list.entries_count++] = changed != NULL ? *changed : old->entries[i];
    }
    for (const coord_acl_entry *e = given->entries; e < given->entries + given->entries_count; e++)
        if (acl_find_entry(old, e->who) == NULL || acl_find_entry(given, e->who) != e)
            entries[list.entries_count++] = *e;
    if (list.revision == 0)
        list.revision =
            acl_has_own_list(a->operands[0], before) ? old->revision : COORD_ACL_NO_LIST;
    coord_error error = store(cell, a, before, &list);
    if (error != COORD_ERR_UNSUPPORTED || list.revision != COORD_ACL_NO_LIST)
        return error;
    list.revision = 0; /* a cell below feature level 8 lacks that condition */
    return store(cell, a, before, &list);
}

static int merge(struct cell *cell, const struct arguments *a, const coord_acl *given)
{
    enum { TRIES_MAX = 64 }; /* while others change the list; then "the access list has changed" */
    coord_error error = COORD_ERR_BAD_GENERATION;
    int tries_max = given->revision != 0 ? 1 : TRIES_MAX;
    for (int i = 0; i < tries_max && error == COORD_ERR_BAD_GENERATION; i++) {
        coord_acl_listing *before = NULL;
        error = coord_acl_get(cell->session, a->operands[0], NULL, a->deadline_ms, &before);
        if (error == COORD_OK)
            error = store_merged(cell, a, before, given);
        coord_acl_listing_free(before);
    }
    return error == COORD_OK ? EXIT_DONE : cell_refused(cell, a->operands[0], error);
}

/* A name that was copied with an invisible character would match nobody. */
static bool has_clear_names(const char *command, const coord_acl_entry *entries, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        const char *space, *stray = typed_stray_blank(entries[i].who, &space);
        if (stray != NULL) {
            text_message("%s: the name in entry %zu contains %s; retype it", command, i + 1, stray);
            return false;
        }
    }
    return true;
}

static int change(struct cell *cell, const struct arguments *a, const char *command,
                  int (*write)(struct cell *, const struct arguments *, const coord_acl *))
{
    coord_acl_entry entries[COORD_ACL_ENTRIES_MAX] = {0};
    size_t count = 0;
    while (count + 1 < a->operands_count &&
           parse_entry(command, a->operands[count + 1], &entries[count]))
        count++;
    bool is_valid = count + 1 == a->operands_count && has_clear_names(command, entries, count);
    int code = is_valid ? cell_need_session(cell) : EXIT_USAGE;
    const coord_acl given = {
        .entries = entries, .entries_count = count, .revision = option_number(a, &option_if_rev)};
    if (code == EXIT_DONE)
        code = write(cell, a, &given);
    while (count > 0)
        free((void *)(uintptr_t)entries[--count].who);
    return code;
}

static int acl_grant(struct cell *cell, const struct arguments *a)
{
    return change(cell, a, "acl grant", merge);
}

/* Without entries this is acl rm. */
static int acl_set(struct cell *cell, const struct arguments *a)
{
    return change(cell, a, "acl set", replace);
}

#define ENTRY_HELP                                                                   \
    "WHO is a name, prefix*, known or anyone. RIGHT is none, read, lock, write or\n" \
    "admin; each includes those before it. The nearest list at or above a node\n"    \
    "decides, and admins of a list above stay admins. Only operators set a list\n"   \
    "where none applies yet. Whoever loses a right is named on standard error.\n"

static const struct command rows[] = {
    {.name = "acl grant",
     .summary = "change some entries of the access list of a path",
     .details = ENTRY_HELP
     "The other entries stay. A path without a list of its own starts with a copy of\n"
     "the list that covers it. WHO=none takes all rights away.\n",
     .example = "acl grant /shop alice=write",
     .form = {.operands = "PATH WHO=RIGHT...",
              .operands_min = 2,
              .operands_max = 1 + COORD_ACL_ENTRIES_MAX,
              .options = {&option_if_rev}},
     .shell = SHELL_SESSION,
     .run = acl_grant},
    {.name = "acl set",
     .summary = "replace the access list of a path",
     .details = ENTRY_HELP "To keep the other entries, use 'acl grant'.\n",
     .example = "acl set /shop 'shop/*=write' known=read",
     .form = {.operands = "PATH WHO=RIGHT...",
              .operands_min = 2,
              .operands_max = 1 + COORD_ACL_ENTRIES_MAX,
              .options = {&option_if_rev}},
     .shell = SHELL_SESSION,
     .run = acl_set},
    {.name = "acl get",
     .summary = "show the list that covers a path, or the right of WHO",
     .details = "Without WHO, also shows your own name and right. With WHO and -o raw, prints\n"
                "only the right.\n",
     .example = "acl get /shop/stock alice",
     .form = {.operands = "PATH [WHO]", .operands_min = 1, .operands_max = 2},
     .shell = SHELL_SESSION | SHELL_PAGED,
     .run = acl_get},
    {.name = "acl ls",
     .summary = "show all access lists at and below a path",
     .details = "Leaves out the lists of paths that you may not read.\n",
     .example = "acl ls /shop",
     .form = {.operands = "[PATH]", .operands_max = 1},
     .shell = SHELL_SESSION | SHELL_PAGED | SHELL_HERE,
     .run = acl_list},
    {.name = "acl rm",
     .summary = "remove the access list of a path",
     .details = "The list above then decides; without one, the path is open to everybody.\n"
                "Exits with 1 if the path has no list of its own.\n",
     .example = "acl rm /shop",
     .form =
         {.operands = "PATH", .operands_min = 1, .operands_max = 1, .options = {&option_if_rev}},
     .shell = SHELL_SESSION,
     .run = acl_set},
};

const struct topic topic_acl = TOPIC("Access", rows);
