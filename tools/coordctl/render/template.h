/* template.h - Mustache templates whose names are paths. Pure.
 * docs/use/render.md has the syntax. */
#ifndef COORDCTL_RENDER_TEMPLATE_H
#define COORDCTL_RENDER_TEMPLATE_H

#include "tools/common/problem.h"
#include "tools/common/tree.h"
#include "tools/coordctl/render/quote.h"

/* Beyond a bound, the template or the version is refused. */
enum {
    TEMPLATE_BYTES_MAX = 1 << 20,
    TEMPLATE_DEPTH_MAX = 16,
    TEMPLATE_SOURCES_MAX = 1000,
    TEMPLATE_STEPS_MAX = 10000000,
};

enum tag_kind { TAG_TEXT, TAG_VALUE, TAG_RAW, TAG_SECTION, TAG_INVERTED };

struct tag {
    enum tag_kind kind;
    char *text; /* owned: the literal text, or the name */
    size_t line;
    size_t end;          /* the index of the next tag after this one and its body */
    bool is_list;        /* of a section: the node's own content does not count */
    bool had_children;   /* of a section with a path: its node had some in a version */
    bool was_transient;  /* of such a section: its node last existed only for locks below it */
    bool false_is_value; /* of a section that prints its node, and of its inverted counterpart */
    size_t parent;       /* of a section: the index of the enclosing one, or 0 */
    size_t from, to;     /* of a section: its offsets in the template's text */
};

struct mustache {
    struct tag *tags; /* owned */
    size_t count;
    struct source *sources; /* owned, the paths by the tags; no source covers another */
    size_t sources_count;
    bool has_inverted;
    const char *space; /* static: names the first special space within a name, or is NULL */
    size_t space_line;
};

/* `text` has a NUL after `length` bytes. template_release follows in any case. */
bool template_parse(struct mustache *t, const char *text, size_t length, struct problem *why);
void template_release(struct mustache *t);
/* Remembers which sections have listed children, so that they never pass for false conditions. */
void template_note_lists(struct mustache *t, const struct tree *nodes);
/* Decides whether a node that the tree lacks may exist as a hidden child. */
struct template_access {
    bool (*is_denied)(void *context, const char *path);
    void *context;
};

/* Fills the empty `out`, which the caller releases in any case. Fails if the result could depend on
 * an unreadable node, or if a section that prints a value lacks its node and no inverted section
 * handles that. */
bool template_expand(const struct mustache *t, const struct tree *nodes,
                     struct template_access access, struct outline *out, struct problem *why);
/* Such a name is that of a condition on the position in a list. */
bool template_is_position(const char *name);
/* Moves *name past each leading "../", and returns their number. */
size_t template_skip_ups(const char **name);

#endif
