/* quote_inner.h - what quote.c shares with the writers of the single syntaxes. */
#ifndef COORDCTL_RENDER_QUOTE_INNER_H
#define COORDCTL_RENDER_QUOTE_INNER_H

#include "tools/coordctl/render/quote.h"

#define QUOTE_DIGITS  "0123456789"
#define QUOTE_LETTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ"
#define QUOTE_WORD    QUOTE_LETTERS QUOTE_DIGITS "_"
/* The ends of refusals. */
#define QUOTE_USE_RAW "use a raw tag {{&...}} if that is intended"
#define QUOTE_USE_JSON \
    "; put the tag alone or in double quotes and give --quote json, or " QUOTE_USE_RAW
struct writer {
    const struct outline *outline;
    bool quotes; /* a value may be escaped */
    struct buffer *out;
    struct problem *why;
    size_t hole;    /* the index of the next value */
    size_t dropped; /* `put` may set it: so many bytes behind the value are read, but not written */
};

/* A scanner reads the template's own text, and knows from it where a value stands. */
struct scanner {
    /* Reads at least one byte, but not beyond a NUL. Returns their number. */
    size_t (*read)(void *state, const char *at);
    /* Writes the value and returns NULL, or returns a phrase that says why it cannot. */
    const char *(*put)(void *state, struct writer *w, struct slice value);
};

bool writer_run(struct writer *w, struct scanner scanner, void *state);
void writer_put(struct writer *w, struct slice text);
/* For `put`: returns the template's text behind the value. */
const char *writer_ahead(const struct writer *w);
/* For `put`: returns the value with what adjoins it, up to one of `stops` on each side; to be
 * freed. Returns NULL if a later value adjoins it, which then gets the whole. */
char *writer_around(const struct writer *w, struct slice value, const char *stops);
bool quote_has_any(struct slice value, const char *characters);
bool quote_has_only(struct slice value, const char *characters);
/* The one list of what is allowed where no quotation marks are known to protect a value: the
 * characters of words, numbers, host names, paths and URLs, and those of `more`. */
bool quote_is_plain(struct slice value, const char *more);
/* Writes the inside of a string in double quotes, as JSON, YAML and TOML read it. */
void quote_escape(struct buffer *out, struct slice value);
bool quote_write_html(struct writer *w);
/* `is_whole`: the file is JSON, and not only its strings. */
bool quote_write_json(struct writer *w, bool is_whole);
bool quote_write_shell(struct writer *w);
bool quote_write_toml(struct writer *w);
bool quote_write_yaml(struct writer *w);

#endif
