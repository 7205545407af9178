/* removed.c - see removed.h. */
#define _GNU_SOURCE
#include "coordd/seats/removed.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "coordd/admin/cell_files.h"
#include "coordd/daemon/address.h"
#include "coordd/os/log.h"
#include "coordd/storage/access.h"
#include "libcoord/base/hash.h"
#include "libcoord/files/durable.h"

static uint32_t index_of(const struct removed *r, const char *address)
{
    uint32_t i = 0;
    while (i < r->count && strcmp(r->addresses[i], address) != 0)
        i++;
    return i;
}

bool removed_has(const struct removed *r, const char *address)
{
    return index_of(r, address) < r->count;
}

static void drop(struct removed *r, uint32_t index)
{
    r->count--;
    memmove(r->addresses + index, r->addresses + index + 1,
            (r->count - index) * sizeof r->addresses[0]);
}

void removed_add(struct removed *r, const char *address)
{
    struct address parsed;
    if (strlen(address) > CELL_ADDRESS_BYTES_MAX || !address_parse(address, &parsed) ||
        removed_has(r, address))
        return;
    if (r->count == REMOVED_MAX)
        drop(r, 0);
    memcpy(r->addresses[r->count++], address, strlen(address) + 1);
}

void removed_note_change(struct removed *r, const struct cell_config *before,
                         const struct cell_config *now)
{
    for (int i = 0; i < CELL_MEMBERS_MAX; i++)
        if ((cell_servers(before) >> i & 1) != 0 && cell_find(now, before->members[i].id) == NULL)
            removed_add(r, before->members[i].address);
}

void removed_forget_listed(struct removed *r, const struct cell_config *list)
{
    for (const struct cell_member *m = list->members; m < list->members + CELL_MEMBERS_MAX; m++)
        if (m->id != 0 && removed_has(r, m->address))
            drop(r, index_of(r, m->address));
}

static uint64_t hash_of(const struct removed *r)
{
    uint64_t hash = 0;
    for (uint32_t i = 0; i < r->count; i++)
        hash = hash_bytes(hash, slice_of_string(r->addresses[i]));
    return hash;
}

bool removed_is_saved(const struct removed *r)
{
    return r->saved_hash == hash_of(r);
}

void removed_read(struct removed *r, const char *dir)
{
    char line[CELL_ADDRESS_BYTES_MAX + sizeof "\n"];
    FILE *file = fopen(cell_file_path(dir, REMOVED_SERVERS_FILE).text, "re");
    r->count = 0;
    while (file != NULL && fgets(line, sizeof line, file) != NULL) {
        line[strcspn(line, "\r\n")] = '\0';
        removed_add(r, line);
    }
    if (file != NULL)
        (void)fclose(file);
    r->saved_hash = hash_of(r);
}

void removed_write(struct removed *r, const char *dir)
{
    char text[sizeof r->addresses + 1] = "";
    for (size_t i = 0, length = 0; i < r->count; i++)
        length += (size_t)snprintf(text + length, sizeof text - length, "%s\n", r->addresses[i]);
    r->saved_hash = hash_of(r);
    if (!durable_write(cell_file_path(dir, REMOVED_SERVERS_FILE).text, 0600, text))
        LOG_WARNING(
            "epoch", log_text("file", REMOVED_SERVERS_FILE), log_text("problem", strerror(errno)),
            log_text("so", "after a restart this server learns of removals from its peers"));
}
