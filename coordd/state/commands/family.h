/* family.h - what a file of this folder needs to define its commands.
 *
 * Each file holds one family of commands, and ends with one COMMAND for each. */
#ifndef COORD_STATE_COMMANDS_FAMILY_H
#define COORD_STATE_COMMANDS_FAMILY_H

#include "coordd/state/command.h"

/* Defines the command that Command.`field`, a message `Type`, chooses.
 *
 *   check       validates the arguments; it sees the command alone
 *   authorize   demands the rights that it needs, and looks up no node
 *   write_set   names the nodes that it may change, for client caches
 *   weight      estimates how many records it changes besides its own
 *   apply       the handler: it answers by its return value, or sets step->answered
 *
 * The remaining arguments are the fields of struct command_traits, in order. */
#define COMMAND(field, Type, check, authorize, write_set, weight, apply, level, session, killed, \
                full, queue, ends, rate, audit, stamped_from)                                    \
    static enum err erased_check_##field(const void *c, const struct checking *k)                \
    {                                                                                            \
        return check((const Coord__V1__##Type *)c, k);                                           \
    }                                                                                            \
    static enum err erased_authorize_##field(struct step *step, const void *c)                   \
    {                                                                                            \
        return authorize(step, (const Coord__V1__##Type *)c);                                    \
    }                                                                                            \
    static void erased_write_set_##field(struct touching *t, const void *c)                      \
    {                                                                                            \
        write_set(t, (const Coord__V1__##Type *)c);                                              \
    }                                                                                            \
    static uint64_t erased_weight_##field(const struct weighing *w, const void *c)               \
    {                                                                                            \
        return weight(w, (const Coord__V1__##Type *)c);                                          \
    }                                                                                            \
    static enum err erased_apply_##field(struct step *step, const void *c)                       \
    {                                                                                            \
        return apply(step, (const Coord__V1__##Type *)c);                                        \
    }                                                                                            \
    const struct command_kind command_kind_##field = {                                           \
        erased_check_##field,                                                                    \
        erased_authorize_##field,                                                                \
        erased_write_set_##field,                                                                \
        erased_weight_##field,                                                                   \
        erased_apply_##field,                                                                    \
        {level, session, killed, full, queue, ends, rate, audit, stamped_from}};                 \
    _Static_assert(_Generic(((Coord__V1__Command *)0)->field, Coord__V1__##Type * : 1),          \
                   "the type of " #field)

/* ---- checks: command_check.c ---- */

struct checking {
    const Coord__V1__Command *command;
    const struct limits *limits;
    struct refusal *refusal;
};

static inline enum err no(const struct checking *k, enum err e, const char *why)
{
    k->refusal->why = why;
    return e;
}

/* True if the message has a field that this version does not know. Checks use this to refuse a
 * request that would otherwise be silently ignored. */
static inline bool has_unknown(const ProtobufCMessage *m)
{
    return m->n_unknown_fields > 0;
}

enum err check_path(const char *path, const struct checking *k);
enum err check_content(ProtobufCBinaryData content, const struct checking *k);
enum err check_sequencer(const char *text, const struct checking *k);
enum err check_session_id(uint64_t session, const struct checking *k);

static inline enum err check_nothing(const void *c, const struct checking *k)
{
    (void)c;
    (void)k;
    return ERR_OK;
}

/* ---- rights: command_authorize.c ---- */

enum err need_at(struct step *step, struct slice path, enum acl_right needed);
enum err need(struct step *step, const char *path, enum acl_right needed);

static inline enum err may_always(struct step *step, const void *c)
{
    (void)step;
    (void)c;
    return ERR_OK;
}

/* ---- write sets: write_set.c ---- */

struct touching {
    const struct state *state;
    state_touch *touch;
    void *context;
    uint64_t session;  /* Command.session */
    bool complete;     /* the result of state_write_set */
    bool creates_node; /* Command.creates_node */
};

static inline void touch(const struct touching *t, struct slice path, bool now)
{
    t->touch(t->context, path, now);
}

/* Adds a node that may be created, and the ancestors that this changes, to the write set
 * (commands/node.c). */
void touch_made(const struct touching *t, struct slice path, bool parents, bool now);
void touch_removed(const struct touching *t, struct slice path);
void touch_lock(const struct touching *t, struct slice path, bool clears);
void touch_claim(const struct touching *t, const struct claim *claim); /* that leaves */
void touch_session(struct touching *t, uint64_t id, bool ends);

static inline void touch_nothing(const struct touching *t, const void *c)
{
    (void)t;
    (void)c;
}

/* ---- weights: weight.c ---- */

struct weighing {
    const struct state *state;
    uint64_t session;  /* Command.session */
    bool creates_node; /* Command.creates_node */
};

/* Estimates how many more records change when one holder leaves the lock of `path`. */
uint64_t weight_of_leaving(const struct state *s, const char *path);
/* Returns the extra weight of the ancestors of `path` that may have to be created
 * (commands/node.c). */
uint64_t weight_of_parents(const char *path);
/* Estimates how many records change when the session ends. */
uint64_t weight_of_session(const struct state *s, uint64_t id);

static inline uint64_t weigh_nothing(const struct weighing *w, const void *c)
{
    (void)w;
    (void)c;
    return 0;
}

#endif
