/* dev_command.c - see dev_command.h. */
#define _GNU_SOURCE
#include "coordd/admin/dev_command.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "libcoord/base/check.h"

uint32_t dev_cells_count(const struct dev_cell *c)
{
    return c->names.count > 0 ? c->names.count : 1;
}

char *dev_data_dir(const struct dev_cell *c, const struct dev_member *m, uint32_t cell)
{
    char *dir = NULL;
    CHECK(asprintf(&dir, "%s%s%s", m->dir, c->names.count > 0 ? "/cell-" : "",
                   c->names.list[cell]) > 0);
    return dir;
}

void dev_identify(const struct dev_cell *c, uint32_t cell, struct store_identity *ret)
{
    memset(ret, 0, sizeof *ret);
    for (size_t i = 0; i < sizeof ret->cell; i++)
        ret->cell[i] = (uint8_t)(c->id[i] + cell * (2 * i + 37));
    (void)snprintf(ret->cell_name, sizeof ret->cell_name, "%s",
                   c->names.count > 0 ? c->names.list[cell] : "local");
}

static void add_option(struct words *w, const char *option, const char *value)
{
    CHECK(w->count + 2 <= DEV_WORDS_MAX);
    w->list[w->count++] = check_strdup(option);
    w->list[w->count++] = check_strdup(value);
}

/* Adds the options of a memory cell. With several cells, each has its own id and name in its
 * coordd.conf. */
static void add_memory_options(struct words *w, const struct dev_cell *c, uint32_t seat)
{
    char text[SEATS_MAX * sizeof "1=127.0.0.1:65535,"] = "";
    struct store_identity first;
    add_option(w, "--memory", "--no-wait");
    for (uint32_t i = 1; i <= c->members_count; i++)
        (void)snprintf(text + strlen(text), sizeof text - strlen(text), "%s%u=127.0.0.1:%u",
                       i == 1 ? "" : ",", i, c->port + i - 1);
    add_option(w, "--members", text);
    (void)snprintf(text, sizeof text, "%u", seat);
    add_option(w, "--seat", text);
    dev_identify(c, 0, &first);
    hex_encode(first.cell, sizeof first.cell, text);
    add_option(w, "--cell", text);
    add_option(w, "--name", first.cell_name);
}

static void add_listen(struct words *w, const struct dev_cell *c, const struct dev_member *m)
{
    char any[sizeof "0.0.0.0:65535"];
    (void)snprintf(any, sizeof any, "0.0.0.0%.6s", strrchr(m->address, ':'));
    add_option(w, "--listen", c->all_addresses ? any : m->address);
}

struct words dev_front_words(const struct dev_cell *c, const struct dev_member *m)
{
    struct words w = {.count = 0};
    char text[FILE_NAME_BYTES_MAX + REPLICA_MEMBERS_MAX * sizeof m->address];
    (void)snprintf(text, sizeof text, "%.*s/%s", (int)(strrchr(c->executable, '/') - c->executable),
                   c->executable, m->front->program);
    add_option(&w, text, m->front->command);
    add_listen(&w, c, m);
    text[0] = '\0';
    for (uint32_t i = 0; i < c->members_count; i++)
        (void)snprintf(text + strlen(text), sizeof text - strlen(text), "%s%s", i == 0 ? "" : ",",
                       c->members[i].address);
    add_option(&w, "--endpoints", text);
    (void)snprintf(text, sizeof text, "%s/certs/dev", c->dir);
    if (c->tls)
        add_option(&w, "--tls-dir", text);
    if (!m->front->needs_token) /* the relay, whose clients have no tokens */
        add_option(&w, "--anonymous", "1");
    if (m->front->needs_token && c->all_addresses) {
        (void)snprintf(text, sizeof text, "%s/" DEV_TOKEN_FILE, c->dir);
        add_option(&w, "--token-file", text);
        add_option(&w, "--allow-remote", "--trust-loopback");
    } else {
        w.list[w.count++] = check_strdup(m->front->flag);
    }
    return w;
}

struct words dev_member_words(const struct dev_cell *c, const struct dev_member *m)
{
    struct words w = {.count = 0};
    char tls_dir[FILE_NAME_BYTES_MAX];
    if (m->id == 0)
        return dev_front_words(c, m);
    add_option(&w, c->executable, "serve");
    for (uint32_t i = 0; i < dev_cells_count(c); i++) {
        char *dir = dev_data_dir(c, m, i);
        add_option(&w, "--dir", dir);
        free(dir);
    }
    if (dev_cells_count(c) > 1)
        add_option(&w, "--default-cell", c->names.list[0]);
    if (c->all_addresses)
        add_listen(&w, c, m);
    if (c->memory)
        add_memory_options(&w, c, m->id);
    else
        add_option(&w, "--reserve-mib", "4"); /* small: the members share one disk */
    if (!c->memory)
        w.list[w.count++] = check_strdup("--dev");
    if (dev_cells_count(c) == 1) /* the members share the machine's memory */
        add_option(&w, "--state-mib", c->state_mib);
    if (c->tls || c->all_addresses)
        add_option(&w, "--tls", c->tls ? "require" : "off");
    if (c->tls && !c->kind->byzantine)
        add_option(&w, "--first-admin", "dev");
    if (c->memory) /* a memory cell does not rely on the link in the member's directory */
        (void)snprintf(tls_dir, sizeof tls_dir, "%s/certs/member-%u", c->dir, m->id);
    else
        (void)snprintf(tls_dir, sizeof tls_dir, "%s/tls", m->dir);
    if (c->tls && (c->names.count > 0 || c->memory))
        add_option(&w, "--tls-dir", tls_dir);
    return w;
}

void dev_words_release(struct words *w)
{
    while (w->count > 0)
        free(w->list[--w->count]);
}
