/* start.h - the settings and files that a member of a Byzantine cell starts with. Both functions
 * return an exit status, and have logged a failure. */
#ifndef COORD_BYZANTINE_START_H
#define COORD_BYZANTINE_START_H

#include "coordd/byzantine/host/keys.h"
#include "coordd/settings/config.h"

/* Refuses the settings that a Byzantine cell cannot have. */
int start_check_settings(const struct serve_config *settings);
/* Warns of the settings that only Paxos uses. */
void start_warn_of_settings(const struct serve_config *settings);
/* Reads the member's key and the founders' keys from tls_dir. The caller frees *ret_keys. */
int start_read_keys(const struct serve_config *settings, uint32_t self, struct keys **ret_keys,
                    struct bft_key ret_founders[BFT_MEMBERS]);

#endif
