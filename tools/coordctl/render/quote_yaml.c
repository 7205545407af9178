/* quote_yaml.c - writes values into YAML, and lets libyaml judge the result.
 *
 * The *model* is the text with a plain word, a marker, in place of each value. The result is right
 * if it parses as the model does, with each marker replaced by its value. */
#define _GNU_SOURCE

#include <dlfcn.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <yaml.h>

#include "libcoord/base/check.h"
#include "libcoord/src/io/symbols.h"
#include "tools/common/memory.h"
#include "tools/coordctl/render/quote_inner.h"

#define MARKER "Coord0hole"
#define FUNCTIONS(X)                \
    X(yaml_parser_initialize)       \
    X(yaml_parser_set_input_string) \
    X(yaml_parser_parse)            \
    X(yaml_parser_delete)           \
    X(yaml_event_delete)

static struct {
    FUNCTIONS(SYMBOL_POINTER)
} libyaml;

enum place { PLACE_OTHER, PLACE_ALONE, PLACE_IN_QUOTES };

struct yaml {
    struct writer *w;
    enum place *places; /* owned; one for each hole */
    struct buffer model;
};

/* Writes the text with the first `count` values, and with markers for the others. */
static void compose(const struct yaml *y, size_t count, struct buffer *out)
{
    const struct outline *o = y->w->outline;
    size_t at = 0;
    buffer_clear(out);
    for (size_t i = 0; i < o->count; at = o->holes[i++].at + 1) {
        char marker[sizeof(MARKER) + 24];
        size_t marks = y->places[i] == PLACE_ALONE;
        buffer_put(out, o->text.data + at, o->holes[i].at - at);
        if (i >= count) {
            buffer_put(out, marker, (size_t)snprintf(marker, sizeof(marker), MARKER "%zu_", i));
        } else if (!y->w->quotes || y->places[i] == PLACE_OTHER) {
            buffer_put(out, o->holes[i].value.data, o->holes[i].value.length);
        } else {
            buffer_put(out, "\"", marks);
            quote_escape(out, o->holes[i].value);
            buffer_put(out, "\"", marks);
        }
    }
    buffer_put(out, o->text.data + at, o->text.length - at);
    out->length--;
}

static void open_parser(yaml_parser_t *parser, const struct buffer *text)
{
    CHECK(libyaml.yaml_parser_initialize(parser));
    libyaml.yaml_parser_set_input_string(parser, text->data, text->length);
}

/* Returns the next marker of one of the first `count` holes, or NULL. Moves *at behind it. */
static const char *next_marker(const char **at, size_t count, size_t *ret_index)
{
    for (const char *found; (found = strstr(*at, MARKER)) != NULL;) {
        char *end;
        *ret_index = strtoul(found + strlen(MARKER), &end, 10);
        *at = end + (*end == '_');
        if (*end == '_' && *ret_index < count)
            return found;
    }
    return NULL;
}

static void note_places(struct yaml *y, const yaml_event_t *scalar)
{
    const char *text = (const char *)scalar->data.scalar.value, *at = text, *marker;
    for (size_t i; (marker = next_marker(&at, y->w->outline->count, &i)) != NULL;) {
        if (scalar->data.scalar.style == YAML_DOUBLE_QUOTED_SCALAR_STYLE)
            y->places[i] = PLACE_IN_QUOTES;
        else if (scalar->data.scalar.style == YAML_PLAIN_SCALAR_STYLE && marker == text && !*at)
            y->places[i] = PLACE_ALONE;
    }
}

static bool read_model(struct yaml *y)
{
    yaml_parser_t parser;
    yaml_event_t event;
    bool ok = true;
    open_parser(&parser, &y->model);
    for (bool ends = false; !ends && (ok = libyaml.yaml_parser_parse(&parser, &event));) {
        ends = event.type == YAML_STREAM_END_EVENT;
        if (event.type == YAML_SCALAR_EVENT)
            note_places(y, &event);
        libyaml.yaml_event_delete(&event);
    }
    if (!ok)
        problem_set(y->w->why,
                    "the result is not YAML in its line %zu: %s; correct the template, or give "
                    "--quote none if that is intended",
                    parser.problem_mark.line + 1, parser.problem);
    libyaml.yaml_parser_delete(&parser);
    return ok;
}

/* Whether `found` is `model` with the first `count` values. Either may be NULL. */
static bool has_values(const struct yaml *y, size_t count, const yaml_char_t *model,
                       const yaml_char_t *found)
{
    if (model == NULL || found == NULL)
        return model == found;
    const char *from = (const char *)model, *at = from, *rest = (const char *)found, *marker;
    for (size_t i; (marker = next_marker(&at, count, &i)) != NULL; from = at) {
        struct slice value = y->w->outline->holes[i].value;
        size_t before = (size_t)(marker - from);
        if (strncmp(rest, from, before) != 0 ||
            strncmp(rest + before, (const char *)value.data, value.length) != 0)
            return false;
        rest += before + value.length;
    }
    return strcmp(rest, from) == 0;
}

/* Without quotes, these scalars are no text, or other parsers than libyaml refuse them. */
static bool needs_quotes(const char *text, bool in_flow)
{
    return strcmp(text, "") == 0 || strcmp(text, "~") == 0 || strcmp(text, "=") == 0 ||
           strcmp(text, "<<") == 0 || strpbrk(text, in_flow ? "\t?" : "\t") != NULL;
}

static bool is_same_event(const struct yaml *y, size_t count, const yaml_event_t *model,
                          const yaml_event_t *found, bool in_flow)
{
    if (model->type != found->type)
        return false;
    if (model->type != YAML_SCALAR_EVENT)
        return true;
    const char *text = (const char *)found->data.scalar.value;
    bool is_changed = strcmp(text, (const char *)model->data.scalar.value) != 0;
    return has_values(y, count, model->data.scalar.value, found->data.scalar.value) &&
           has_values(y, count, model->data.scalar.tag, found->data.scalar.tag) &&
           !(is_changed && found->data.scalar.style == YAML_PLAIN_SCALAR_STYLE &&
             needs_quotes(text, in_flow));
}

/* Returns the number of open collections in brackets, after the event. */
static size_t flow_depth(size_t depth, const yaml_event_t *event)
{
    switch (event->type) {
    case YAML_SEQUENCE_START_EVENT:
        return depth + (event->data.sequence_start.style == YAML_FLOW_SEQUENCE_STYLE);
    case YAML_MAPPING_START_EVENT:
        return depth + (event->data.mapping_start.style == YAML_FLOW_MAPPING_STYLE);
    case YAML_SEQUENCE_END_EVENT:
    case YAML_MAPPING_END_EVENT:
        return depth - (depth > 0);
    default:
        return depth;
    }
}

/* Writes the text with the first `count` values, and compares it with the model. */
static bool write_and_compare(const struct yaml *y, size_t count)
{
    yaml_parser_t of_model, of_result;
    bool same = true;
    compose(y, count, y->w->out);
    open_parser(&of_model, &y->model);
    open_parser(&of_result, y->w->out);
    for (size_t depth = 0, ends = false; same && !ends;) {
        yaml_event_t model = {0}, found = {0};
        same = libyaml.yaml_parser_parse(&of_model, &model) &&
               libyaml.yaml_parser_parse(&of_result, &found) &&
               is_same_event(y, count, &model, &found, depth > 0);
        depth = flow_depth(depth, &model);
        ends = model.type == YAML_STREAM_END_EVENT;
        libyaml.yaml_event_delete(&model);
        libyaml.yaml_event_delete(&found);
    }
    libyaml.yaml_parser_delete(&of_model);
    libyaml.yaml_parser_delete(&of_result);
    return same;
}

/* Finds by bisection a value with which the result goes wrong. */
static bool refuse_one(const struct yaml *y)
{
    size_t good = 0, bad = y->w->outline->count;
    while (good + 1 < bad) {
        size_t middle = good + (bad - good) / 2;
        *(write_and_compare(y, middle) ? &good : &bad) = middle;
    }
    return quote_refuse(&y->w->outline->holes[good],
                        "would be another value or an error in YAML" QUOTE_USE_JSON, y->w->why);
}

bool quote_write_yaml(struct writer *w)
{
    if (!symbols_load("libyaml-0.so.2", FUNCTIONS(SYMBOL_NAME), &libyaml))
        return problem_set(w->why, "a template for YAML needs libyaml (Debian: libyaml-0-2): %s",
                           dlerror());
    size_t count = w->outline->count;
    struct yaml y = {.w = w, .places = memory_resize(NULL, count + 1, sizeof(*y.places))};
    memset(y.places, 0, count * sizeof(*y.places));
    compose(&y, 0, &y.model);
    bool ok = read_model(&y) && (write_and_compare(&y, count) || refuse_one(&y));
    buffer_release(&y.model);
    free(y.places);
    return ok;
}
