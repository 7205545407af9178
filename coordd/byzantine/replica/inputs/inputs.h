/* inputs.h - collects receipts for the inputs that wait at one member, and builds blocks of them.
 *
 * A member tells the leader which inputs it has received. If one is not applied after 50 ms, or
 * later under load, it sends a new receipt to all, with the input if that is short. When an input
 * has enough receipts and is the next one of its stream, bft_await starts a timer for the leader.
 *
 * This member holds the inputs that it has taken from clients or as offers. A peer holds those that
 * are named in the receipts that it has sent. An input that nobody holds is dropped. Each member
 * may hold a limited number, so a liar displaces only its own inputs.
 *
 * Pure. One struct serves one key set. */
#ifndef COORD_BFT_REPLICA_INPUTS_H
#define COORD_BFT_REPLICA_INPUTS_H

#include "coordd/byzantine/agreement/bft.h"
#include "coordd/byzantine/replica/inputs/body.h"

enum {
    /* The limits on the inputs that each member holds. A peer that exceeds one loses its oldest
     * hold. When this member reaches one, inputs_receive refuses new inputs. Its offers do not
     * count towards INPUTS_HELD_MAX. */
    INPUTS_HELD_MAX = 4096,
    INPUTS_HELD_BYTES_MAX = 64 * 1024 * 1024,
    /* This member's hold on an input expires this long after it last received or offered it. */
    INPUTS_OWN_MS = 10000,
    INPUTS_PEER_MS = 3000,    /* a peer's hold expires after this long, unless it is renewed */
    INPUTS_OFFERED_MAX = 512, /* see inputs_offer */
    /* Once the offers outnumber their places, their turn lasts this long plus two round trips. */
    INPUTS_TURN_MS = 750,
    /* The search of the ready inputs, oldest first, stops once it has found or started this many
     * timers for the leader. */
    INPUTS_TIMED_MAX = 256,
    /* A member does not relay a longer input with its receipt. It forwards such an input to the
     * leader only through bft_await. */
    INPUT_RELAYED_BYTES_MAX = 1024,
    RECEIPT_AHEAD_MS = 5000, /* a receipt further ahead of wall time is ignored */
};

/* The applied state's conditions on an input. */
struct input_turn {
    uint64_t next;        /* the number of its stream's next input; lower ones are spent */
    uint64_t applied_min; /* only receipts of members that had applied this slot count */
};

struct inputs_host {
    void *context; /* borrowed */
    input_classify *classify;
    struct input_turn (*turn)(void *context, struct slice input, const struct input_class *class);
    /* Sends `bytes`, which are borrowed, to these members, who pass them to inputs_take. */
    void (*send)(void *context, uint32_t members, struct blob *bytes);
};

struct inputs;

/* `key_set` and `bft` are borrowed until inputs_free. Call all functions between bft's steps. */
struct inputs *inputs_new(const struct bft_key_set *key_set, uint32_t self, struct bft *bft,
                          const struct inputs_host *host);
void inputs_free(struct inputs *p);

enum inputs_answer { INPUTS_TAKEN, INPUTS_MALFORMED, INPUTS_FULL };

/* Takes an input from a client. After INPUTS_TAKEN, the member attests to it unless it is spent. */
enum inputs_answer inputs_receive(struct inputs *p, struct slice input, int64_t now_ns);
/* Like inputs_receive, for an input that the member makes itself and repeats while it is due.
 * Offers have INPUTS_OFFERED_MAX places of their own. While more are due, they take turns in the
 * order of their hashes. An offer without a place still gets a receipt if a peer has sent it. So an
 * offer of at most INPUT_RELAYED_BYTES_MAX needs a place at only one honest member, and offers that
 * never get their receipts cannot block it for good. */
enum inputs_answer inputs_offer(struct inputs *p, struct slice input, int64_t now_ns);
/* Replaces INPUTS_OFFERED_MAX, so that a simulation reaches the bound. `most` is at least 1. */
void inputs_limit_offers(struct inputs *p, size_t most);
/* Takes over the inputs that the member holds in `old`, which belongs to the previous key set. */
void inputs_take_over(struct inputs *p, const struct inputs *old, int64_t now_ns);
/* The member's next receipts carry this value. */
void inputs_set_shortage(struct inputs *p, enum shortage shortage);
/* The member stops holding this stream's inputs, so it does not repeat its receipts for them. */
void inputs_withdraw(struct inputs *p, uint64_t stream);
/* Reports that the input is in a decided block. If it is held here, it causes no suspicion of the
 * leader until inputs_applied. */
void inputs_decided(struct inputs *p, const struct bft_hash *input);
/* Reports that the input was in an applied block. If the block skipped it, it may be proposed
 * again. */
void inputs_applied(struct inputs *p, const struct bft_hash *input, bool skipped);
/* Takes the bytes that a peer's inputs_host.send has sent, or those of a BFT_EFFECT_FORWARDED. */
void inputs_take(struct inputs *p, uint32_t from, struct slice bytes, int64_t now_ns);
/* Sends the receipts that are due, and returns when to call it again. Also call it after the
 * functions above, and after applying a block. It may call bft_await, so step bft within
 * BFT_FORWARD_MS afterwards. */
int64_t inputs_step(struct inputs *p, uint64_t applied, int64_t now_ns);

/* Returns the next body to propose, or NULL. Call it while bft may propose, and pass *ret_time_ms
 * in BFT_EVENT_PROPOSE. */
struct blob *inputs_compose(struct inputs *p, uint64_t *ret_time_ms);

/* True if inputs_step has a receipt to send, or must search the ready inputs again. */
bool inputs_have_news(const struct inputs *p);
/* Returns the mask of the members in the input's class.among whose receipt is not stored here.
 * Returns 0 if the input's bytes are unknown. */
uint32_t inputs_lacking(const struct inputs *p, const struct bft_hash *input);
size_t inputs_count(const struct inputs *p);

#endif
