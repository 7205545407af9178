/* model_access.h - the access lists at every revision, and what they allow. It follows
 * docs/operate/security.md and shares no code with coordd/state. */
#ifndef TESTS_SIM_MODEL_ACCESS_H
#define TESTS_SIM_MODEL_ACCESS_H

#include "coord/v1/command.pb-c.h"
#include "tests/sim/model.h"

enum { RIGHT_NONE, RIGHT_READ, RIGHT_LOCK, RIGHT_WRITE, RIGHT_ADMIN };
enum { MODEL_USERS = 4, MODEL_PATTERNS = 7 };

/* The only principals and patterns of a run, besides the operator. */
extern const char *const model_users[MODEL_USERS];
extern const char *const model_patterns[MODEL_PATTERNS];
#define MODEL_OPERATOR "member:1"

bool model_within(const char *path, const char *top);
bool model_has_list(const struct model *m, const char *path);
int model_right(const struct model *m, const char *who, const char *path, uint64_t revision);
/* Whether `who` could (or, with `reads` false, could not) read at any revision from `since` on. */
bool model_ever_reads(const struct model *m, const char *who, const char *path, uint64_t since,
                      bool reads);

/* Sets m->failed for a transaction that is denied. */
bool model_permits(struct model *m, const Coord__V1__Command *c);
enum err model_set_list(struct model *m, const Coord__V1__Acl *c);
enum err model_release_as(struct model *m, const Coord__V1__Command *c);

#endif
