/* command_table.h - the list of commands, and what each is and may do.
 *
 * A command has one line in COMMAND_TABLE, and is defined by COMMAND in a file under commands/ or
 * zookeeper/. A command of command.proto without a line is refused by command_check, and fails
 * tests/unit/state/test_state_table.c. */
#ifndef COORD_STATE_COMMAND_TABLE_H
#define COORD_STATE_COMMAND_TABLE_H

#include <stdbool.h>

#include "coord/v1/coord.pb-c.h"
#include "libcoord/base/err.h"

/* Each row has a choice of Command.op, its member of the union, and its sender. CLIENT: it is also
 * a choice of Write.op. LEADER: it is not, and only a server builds it. */
#define COMMAND_TABLE(ROW)                                \
    ROW(CREATE, create, CLIENT)                           \
    ROW(PUT, put, CLIENT)                                 \
    ROW(DELETE, delete_, CLIENT)                          \
    ROW(TRANSACTION, transaction, CLIENT)                 \
    ROW(ACQUIRE, acquire, CLIENT)                         \
    ROW(RELEASE, release, CLIENT)                         \
    ROW(CANCEL, cancel, CLIENT)                           \
    ROW(END_SESSION, end_session, CLIENT)                 \
    ROW(FORCE_UNLOCK, force_unlock, CLIENT)               \
    ROW(KILL_SESSION, kill_session, CLIENT)               \
    ROW(ACKNOWLEDGE_REVOKED, acknowledge_revoked, CLIENT) \
    ROW(SET_ACL, set_acl, CLIENT)                         \
    ROW(SET_QUOTA, set_quota, CLIENT)                     \
    ROW(SET_HISTORY, set_history, CLIENT)                 \
    ROW(FORGET, forget, CLIENT)                           \
    ROW(KEEP, keep, CLIENT)                               \
    ROW(RELEASE_KEPT, release_kept, CLIENT)               \
    ROW(ZOOKEEPER_INIT, zookeeper_init, CLIENT)           \
    ROW(ZOOKEEPER_IMPORT, zookeeper_import, CLIENT)       \
    ROW(ZOOKEEPER_WRITE, zookeeper_write, LEADER)         \
    ROW(ZOOKEEPER_REAP, zookeeper_reap, LEADER)           \
    ROW(KEEP_CLOCK, keep_clock, LEADER)                   \
    ROW(EXPIRE_KEPT, expire_kept, LEADER)                 \
    ROW(ADD_REVOCATIONS, add_revocations, LEADER)         \
    ROW(OPEN_SESSION, open_session, LEADER)               \
    ROW(EXPIRE_SESSION, expire_session, LEADER)           \
    ROW(EXPIRE_REVOKED, expire_revoked, LEADER)           \
    ROW(END_LOCK_DELAY, end_lock_delay, LEADER)           \
    ROW(HAND_OVER, hand_over, LEADER)                     \
    ROW(COMPARE_STATES, compare_states, LEADER)           \
    ROW(BEGIN_CACHING, begin_caching, LEADER)             \
    ROW(BEGIN_CELL, begin_cell, LEADER)                   \
    ROW(DROP_WITNESS, drop_witness, LEADER)

enum { NOT_STAMPED = 0 };

struct command_traits {
    /* The feature level that adds the command. Below it, a client's Write of it is refused. */
    uint32_t level;
    /* Whether Command.session may or must be set. */
    enum { SESSION_OPTIONAL, SESSION_REQUIRED, SESSION_FORBIDDEN } session;
    /* Whether a session that is being killed may send the command. */
    enum { KILLED_REFUSED, KILLED_ALLOWED } when_killed;
    /* Whether a client's Write is allowed while the disks are full or the state is at its size
     * limit. */
    enum { FULL_REFUSED, FULL_ALLOWED, FULL_ONLY_DELETES } when_full;
    /* Whether the command may use the reserve of the leader's queues. The reserve is mainly for
     * commands that free what other clients wait for. */
    enum { QUEUE_NORMAL, QUEUE_RESERVE } queue;
    /* What the command can end, at most, of the session that command_subject returns. */
    enum { ENDS_NOTHING, ENDS_GRANTS, ENDS_SESSION, ENDS_EXPIRED_SESSION } ends;
    /* With RATE_EXEMPT, the quotas on the rate and on memory never hold the command back. */
    enum { RATE_COUNTED, RATE_EXEMPT } rate;
    /* The usual class of its entries in the audit log. A command that any client can repeat at will
     * must not displace an administrator's entries. */
    enum { AUDITED_AS_WRITE, AUDITED_AS_ADMIN } audit;
    /* The first feature level that changes the command's rules, or NOT_STAMPED. From that level on,
     * the leader writes the cell's level into Command.level. */
    uint32_t stamped_from;
};

struct checking;
struct step;
struct touching;
struct weighing;

/* commands/family.h describes the functions. Every choice of Command.op is a message, so
 * `Command.create` points to the `arguments` of each. */
struct command_kind {
    enum err (*check)(const void *arguments, const struct checking *k);
    enum err (*authorize)(struct step *step, const void *arguments);
    void (*write_set)(struct touching *t, const void *arguments);
    uint64_t (*weight)(const struct weighing *w, const void *arguments);
    enum err (*apply)(struct step *step, const void *arguments);
    struct command_traits traits;
};

#define ROW(op, field, sender) extern const struct command_kind command_kind_##field;
COMMAND_TABLE(ROW)
#undef ROW

extern const struct command_kind *const command_kinds[];

bool command_is_known(const Coord__V1__Command *c);

/* Returns the command's functions and traits. Its op must have a line in COMMAND_TABLE. */
static inline const struct command_kind *command_kind(const Coord__V1__Command *c)
{
    return command_kinds[c->op_case];
}

static inline const struct command_traits *command_traits(const Coord__V1__Command *c)
{
    return &command_kind(c)->traits;
}

/* Returns the id of the session that command_traits.ends applies to, or 0 if there is none. */
static inline uint64_t command_subject(const Coord__V1__Command *c)
{
    return command_traits(c)->ends == ENDS_EXPIRED_SESSION ? c->expire_session->session
                                                           : c->session;
}

bool command_allowed_when_full(const Coord__V1__Command *c);
/* Sets the command's op to that of the write, which it borrows. Returns false if the op is
 * unknown. */
bool command_of_write(Coord__V1__Command *c, const Coord__V1__Write *w);

#endif
