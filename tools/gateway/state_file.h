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

/* Creates the folder if it is missing, and waits briefly for a gateway that is ending. On a full
 * disk it succeeds, but the file is not kept. */
bool state_file_open(const char *folder, struct problem *why);
/* False without --state-dir, and after a write has failed. */
bool state_file_is_kept(void);
/* Call it once, before any write. `take` gets each claim with its slot, and must not write. */
void state_file_read(void (*take)(const struct saved_claim *saved, uint32_t slot));
/* Gives the claim a slot if `*slot` is 0. */
void state_file_write(uint32_t *slot, const struct saved_claim *saved);
/* Accepts 0. */
void state_file_erase(uint32_t slot);

#endif
