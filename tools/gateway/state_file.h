/* state_file.h - the file of --state-dir, from which the next gateway learns this one's claims.
 *
 * Invariant: claims are read only from the very file that their gateway wrote, after that gateway
 * has ended. The gateway locks the file for its life, and the header names the inode and the boot.
 *
 * To forget a claim is always safe: its session expires, and that is after all promises. So a
 * copied, damaged or unwritable file is dropped. Nothing is synced, as no record outlasts the boot.
 */
#ifndef GATEWAY_STATE_FILE_H
#define GATEWAY_STATE_FILE_H

#include "tools/gateway/gateway.h"

enum { SAVED_SEQUENCER_BYTES = 1184 }; /* has room for the longest path */

/* A change of this layout needs a new FORMAT in state_file.c. */
struct saved_claim {
    uint64_t session; /* 0: the slot is free */
    uint8_t secret[COORD_SECRET_BYTES];
    uint32_t ttl_ms, delay_ms;
    uint8_t is_promised; /* a client may believe in its lock */
    uint8_t is_lost, reason;
    char id[CLAIM_ID_DIGITS + 1];
    char sequencer[SAVED_SEQUENCER_BYTES];
};

/* Opens and locks the state file in `folder`, and creates both if they are missing. It waits up to
 * 3 s for a gateway that is ending. On a full disk it returns true, but saves no claims. */
bool state_file_open(const char *folder, struct problem *why);
/* Returns whether claims are being saved. That is false without --state-dir, and after a write has
 * failed. */
bool state_file_is_kept(void);
/* Calls `take` with each saved claim and its slot. Call it once, before any write; `take` must not
 * write. */
void state_file_read(void (*take)(const struct saved_claim *saved, uint32_t slot));
/* Writes the claim to its slot. If `*slot` is 0, it first stores a free slot there. */
void state_file_write(uint32_t *slot, const struct saved_claim *saved);
/* Clears the slot, and makes it free for another claim. Does nothing for slot 0. */
void state_file_erase(uint32_t slot);

#endif
