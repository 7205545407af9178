/* edit.c - edits a node and writes it back with compare-and-swap.
 *
 * The draft is deleted only if it has no change or the cell has confirmed the write. */
#define _GNU_SOURCE
#include <fcntl.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "libcoord/base/utf8.h"
#include "tools/common/disk.h"
#include "tools/common/memory.h"
#include "tools/common/text.h"
#include "tools/coordctl/cli/command.h"
#include "tools/coordctl/cli/decode.h"
#include "tools/coordctl/cli/input.h"
#include "tools/coordctl/cli/output.h"
#include "tools/coordctl/commands/data/draft.h"
#include "tools/coordctl/commands/data/nodes.h"
#include "tools/coordctl/commands/data/options.h"

/* A draft with CRLF and a byte order mark takes up to twice the room. A larger draft is refused. */
enum { DRAFT_BYTES_MAX = 2 * NODES_CONTENT_BYTES_MAX + 8 };

/* A missing node is empty, with generation 0. */
static int read_node(struct cell *cell, const char *path, struct item *node)
{
    void *value = NULL;
    coord_stat stat = {0};
    int code = cell_need_session(cell);
    if (code != EXIT_DONE)
        return code;
    coord_error error =
        coord_get(cell->session, path, cell->deadline_ms, &value, &node->length, &stat);
    if (error != COORD_OK && error != COORD_ERR_NO_NODE)
        return cell_refused(cell, path, error);
    node->value = memory_copy(value, node->length);
    node->generation = stat.content_generation;
    coord_free(value);
    cell_end_session(cell); /* it would expire while the editor is suspended */
    return EXIT_DONE;
}

/* Undoes what editors add: a byte order mark, CRLF, and a line feed after a one-line value. */
static bool restore_style(const struct item *old, struct item *saved, const char *file)
{
    struct problem why;
    size_t length = 0;
    char *text = decode_lines(old->value, old->length, &length, &why);
    bool was_plain = text != NULL && item_has_value(old, text, length);
    free(text);
    if (!was_plain && utf8_is_text(saved->value, saved->length))
        return true;
    text = decode_lines(saved->value, saved->length, &length, &why);
    if (text == NULL) {
        text_message("%s: %s", file, why.text);
        return false;
    }
    if (old->length > 0 && strchr(old->value, '\n') == NULL && strcspn(text, "\n") + 1 == length)
        length--;
    free(saved->value);
    saved->value = text;
    saved->length = length;
    return true;
}

static int report(const struct arguments *a, bool changed, uint64_t generation)
{
    if (a->format == OUTPUT_JSON) {
        cJSON *object = cJSON_CreateObject();
        json_add_text(object, "path", a->operands[0]);
        json_add_bool(object, "changed", changed);
        json_add_u64(object, "content_generation", generation);
        json_finish(object, false, stdout);
    } else if (changed) {
        text_line("%s  generation %" PRIu64, a->operands[0], generation);
    } else {
        text_line("%s  unchanged", a->operands[0]);
    }
    return EXIT_DONE;
}

static int write_back(struct cell *cell, const struct arguments *a, const struct item *old,
                      const struct item *saved)
{
    const char *path = a->operands[0];
    if (item_has_value(old, saved->value, saved->length))
        return report(a, false, old->generation);
    int code = cell_need_session(cell);
    if (code != EXIT_DONE)
        return code;
    coord_stat stat;
    coord_write_options options = COORD_WRITE_OPTIONS_INIT;
    options.if_content_generation = old->generation;
    options.flags = old->generation == 0 ? COORD_PARENTS : 0;
    coord_error error = (old->generation == 0 ? coord_create : coord_set)(
        cell->session, path, saved->value, saved->length, &options, a->deadline_ms, &stat);
    if (error == COORD_OK)
        return report(a, true, stat.content_generation);
    code = cell_refused_write(cell, path, path, error);
    if (error == COORD_ERR_BAD_GENERATION || error == COORD_ERR_NODE_EXISTS)
        text_message("the node changed while you edited it; compare with 'diff PATH FILE', then "
                     "write with 'put PATH < FILE'");
    return code;
}

static int edit(struct cell *cell, const struct arguments *a, const struct item *old)
{
    struct draft draft;
    struct item saved = {0};
    int code = EXIT_REFUSED;
    if (!option_is_set(a, &option_bytes) && !utf8_is_text(old->value, old->length)) {
        text_message("%s: the content is not UTF-8 text; --bytes edits it as it is",
                     a->operands[0]);
        return code;
    }
    if (!draft_begin(&draft, a->operands[0], old->value, old->length))
        return code;
    if (draft_edit(&draft))
        saved.value = input_read(draft.file, DRAFT_BYTES_MAX, &saved.length);
    if (saved.value != NULL &&
        (option_is_set(a, &option_bytes) || restore_style(old, &saved, draft.file)))
        code = write_back(cell, a, old, &saved);
    const struct place file = {AT_FDCWD, draft.file};
    draft_end(&draft, code != EXIT_DONE && disk_type(file) != 0 &&
                          !disk_equals(file, old->value, old->length));
    free(saved.value);
    return code;
}

static int data_edit(struct cell *cell, const struct arguments *a)
{
    struct item old = {0};
    int code = read_node(cell, a->operands[0], &old);
    if (old.value != NULL)
        code = edit(cell, a, &old);
    free(old.value);
    return code;
}

static const struct command rows[] = {
    {.name = "edit",
     .summary = "change a node in your editor",
     .details = "Runs $EDITOR, $VISUAL or vi, and writes the result unless the node has changed\n"
                "meanwhile. After a failure, your text stays in a file whose name is printed.\n"
                "Creates a missing node. Without --bytes, removes what the editor added: a byte\n"
                "order mark, CRLF, or a newline after a one-line value.\n",
     .example = "edit /app/config",
     .form = {.operands = "PATH", .operands_min = 1, .operands_max = 1, .options = {&option_bytes}},
     .run = data_edit},
};

const struct topic topic_edit = TOPIC("Data", rows);
