/* script.h - scripted runs in the Byzantine simulator, whose checkers stay on.
 *
 * A liar runs the honest code unless it is absent; the test speaks for it besides. Member 1 leads
 * view 1, member 2 view 2. */
#ifndef TESTS_BFT_SCRIPT_H
#define TESTS_BFT_SCRIPT_H

#include "tests/sim/byzantine/world.h"
#include "tests/support/runner.h"

enum { M0 = 1, M1 = 2, M2 = 4, M3 = 8, M4 = 16 }; /* masks of members */

enum { /* masks of message kinds */
       PROPOSALS = 1 << BFT_MESSAGE_PROPOSE,
       VOTES = 1 << BFT_MESSAGE_STATEMENT,
       COMMITS = 1 << KIND_COMMIT,
       CHANGES = 1 << BFT_MESSAGE_CHANGE,
       NEW_VIEWS = 1 << BFT_MESSAGE_NEW_VIEW,
       RELAYS = 1 << BFT_MESSAGE_CERTIFICATE | 1 << BFT_MESSAGE_FETCHED,
       EVERYTHING = (2 << KIND_INPUTS) - 1,
};

struct world *script_begin(uint32_t liars, uint32_t absent);
/* The same, and runs until view 1 is open. */
struct world *script_open(uint32_t liars, uint32_t absent);
/* The same, with inputs that need receipts. */
struct world *script_open_witnessed(uint32_t liars);
/* Asserts that no checker has failed, and frees the world. */
void script_end(struct world *w);

struct bft_status status_of(const struct world *w, uint32_t member);
void submit(struct world *w, uint32_t members, uint64_t value);
uint32_t appliers(const struct world *w, uint64_t value); /* a mask of members */
void step_down(struct world *w, uint32_t members);
/* These members' wall clocks are a minute ahead from now on, and the others' are right. Runs until
 * all have heard of it. */
void set_clocks_ahead(struct world *w, uint32_t members);

/* These sign with any key. A block holds a reference; `view` may open a new one. */
struct bft_block block_behind(struct world *w, const struct bft_ref *parent, uint64_t view,
                              uint64_t value);
struct bft_statement statement_of(struct world *w, uint32_t member, enum bft_statement_kind kind,
                                  const struct bft_ref *ref);
struct bft_certificate certificate_by(struct world *w, uint32_t voters, const struct bft_ref *ref);

/* Delivers at once, past the network. */
void deliver_message(struct world *w, uint32_t from, uint32_t members, const struct bft_message *m);
void deliver_block(struct world *w, uint32_t members, const struct bft_block *block);
void deliver_statement(struct world *w, uint32_t members, struct bft_statement statement);

#endif
