/* member_key.h - `member replace --cert` gives a member of a Byzantine cell a new machine. */
#ifndef COORDCTL_COMMANDS_BYZANTINE_MEMBER_KEY_H
#define COORDCTL_COMMANDS_BYZANTINE_MEMBER_KEY_H

#include "tools/coordctl/cli/command.h"

struct key_change {
    uint32_t id;
    const char *cert_file, *address; /* borrowed */
    enum output_format format;
    int64_t wait_ms; /* -1: no limit */
    bool waits;      /* false: one attempt, whose outcome is no failure */
};

/* Returns the command's exit code. */
int member_replace_key(struct cell *cell, const struct key_change *change);

#endif
