/* review.c - see review.h. */
#define _GNU_SOURCE
#include "coordd/seats/review.h"

#include <string.h>
#include <sys/stat.h>

static bool are_equal(const struct seats_config *a, const struct seats_config *b)
{
    bool equal =
        a->seats_count == b->seats_count && a->founding == b->founding && a->wait_ms == b->wait_ms;
    for (uint32_t i = 0; equal && i < a->seats_count; i++)
        equal = a->seats[i].id == b->seats[i].id &&
                strcmp(a->seats[i].address, b->seats[i].address) == 0;
    return equal;
}

static enum err reread(const struct serve_config *config, struct seats_config *ret, char *why)
{
    struct serve_config next;
    const struct seats_config *old = &config->seating, *c = &next.seating;
    if (config_reread(config, &next, why) != ERR_OK)
        return ERR_INVALID;
    if (c->seats_count == 0 || c->in_memory || next.seat != config->seat ||
        memcmp(next.cell, config->cell, sizeof next.cell) != 0 || strcmp(c->name, old->name) != 0 ||
        strcmp(c->seats[c->own].address, old->seats[old->own].address) != 0)
        return settings_refuse(
            why, "a change of the cell, or of this server's seat or address, needs a restart");
    *ret = *c;
    return ERR_OK;
}

bool review_settings(struct review *r, const struct serve_config *config,
                     const struct seats_config *current)
{
    const struct seats_config before = r->read;
    char why[SETTINGS_WHY_BYTES] = "";
    struct stat about;
    if (stat(config->file, &about) == 0 && !S_ISREG(about.st_mode))
        return false; /* a pipe cannot be read twice */
    bool valid = reread(config, &r->read, why) == ERR_OK;
    if (!valid && strcmp(why, r->why) != 0)
        LOG_WARNING("seats", log_text("text", why), log_text("so", "the earlier settings stay"));
    memcpy(r->why, why, sizeof why);
    return valid && are_equal(&r->read, &before) && !are_equal(&r->read, current);
}
