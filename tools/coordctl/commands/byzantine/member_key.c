/* member_key.c - see member_key.h. The cell stores nothing before the key set ends, so this process
 * repeats the request. */
#define _GNU_SOURCE
#include "tools/coordctl/commands/byzantine/member_key.h"

#include <inttypes.h>
#include <poll.h>
#include <string.h>

#include "libcoord/cert/cert.h"
#include "tools/common/roster.h"
#include "tools/common/text.h"
#include "tools/coordctl/cli/signals.h"
#include "tools/coordctl/commands/member/member_show.h"

enum { PAUSE_MS = 100, QUIET_MS = 3000 /* then the members that delay the change are named */ };

static const char name[] = "member replace";

static bool read_key(const struct key_change *k, uint8_t key[CERT_KEY_BYTES])
{
    char why[CERT_WHY_BYTES];
    struct cert_info info;
    if (!cert_read(k->cert_file, NULL, &info, why) || !cert_read_key(k->cert_file, key, why))
        text_message("%s: %s", name, why);
    else if (!info.byzantine || info.member != k->id)
        text_message("%s: %s is not the certificate of a Byzantine cell's member %" PRIu32, name,
                     k->cert_file, k->id);
    else
        return true;
    return false;
}

static bool is_done(const coord_member_list *list)
{
    bool ready = list->token == NULL;
    for (size_t i = 0; i < list->count; i++)
        ready &= list->members[i]->ready;
    return ready;
}

static void print_invitation(const struct key_change *k, const char *token)
{
    const char *quote = strchr(token, '[') != NULL ? "'" : ""; /* IPv6, for the shell */
    puts("On the new machine, with the folder of that certificate as FOLDER:");
    text_line("  coordd join --dir /var/lib/coord --address %s%s%s --tls-dir FOLDER %s%s%s", quote,
              k->address, quote, quote, token, quote);
}

static void report(const struct key_change *k, const coord_member_list *list)
{
    if (k->format == OUTPUT_JSON) {
        cJSON *object = cJSON_CreateObject();
        json_add_bool(object, "done", is_done(list));
        json_add_u64(object, "id", k->id);
        if (list->token != NULL)
            json_add_text(object, "token", list->token);
        json_add_member_list(object, list);
        json_finish(object, true, stdout);
    } else if (list->token != NULL && k->format == OUTPUT_RAW) {
        text_line("%s", list->token);
    } else if (list->token != NULL) {
        print_invitation(k, list->token);
    } else if (k->format == OUTPUT_TABLE && is_done(list)) {
        text_line("%" PRIu32 " is now the machine at %s (term %" PRIu64
                  "); switch the old one off, and revoke its certificate:",
                  k->id, k->address, list->term);
        text_line("  coordctl cert revoke DIR member-%" PRIu32 " --old-keys", k->id);
    } else if (k->format == OUTPUT_TABLE) {
        puts("accepted; keep the old machine running until this command says otherwise");
    }
    (void)output_flush();
}

static void name_delays(const struct key_change *k, const coord_member_list *list)
{
    if (list->token != NULL)
        text_message("waiting for the new machine at %s; nothing has changed yet", k->address);
    for (size_t i = 0; list->token == NULL && i < list->count; i++)
        if (!list->members[i]->ready)
            text_message("member %" PRIu32 " %s; keep the old machine running",
                         list->members[i]->id,
                         list->members[i]->alive ? "is catching up" : "does not answer");
}

static int refused(struct cell *cell, coord_error error)
{
    if (error == COORD_ERR_MAYBE_APPLIED)
        text_message("keep the new machine running until the request has expired; see \"Giving a "
                     "replacement up\" in the manual");
    if (error == COORD_ERR_PERMISSION || cell_exit_code(error) == EXIT_UNREACHABLE)
        return cell_refused(cell, name, error);
    return text_fail(EXIT_REFUSED, "%s: %s", name, coord_error_detail());
}

int member_replace_key(struct cell *cell, const struct key_change *k)
{
    const int64_t start_ms = signals_now_ms();
    uint8_t key[CERT_KEY_BYTES];
    const coord_member_change change = {.size = sizeof change,
                                        .kind = COORD_MEMBER_REPLACE,
                                        .ids = &k->id,
                                        .ids_count = 1,
                                        .address = k->address,
                                        .key = key};
    int code = read_key(k, key) ? cell_need_client(cell) : EXIT_USAGE;
    bool named = false;
    if (code != EXIT_DONE)
        return code;
    for (bool first = true; code == EXIT_DONE; first = false) {
        coord_member_list *list;
        coord_error error = coord_members_change(cell->client, &change, cell->deadline_ms, &list);
        if (error != COORD_OK)
            return refused(cell, error);
        /* `token=$(coordctl -o raw ...)` must end. */
        bool only_invites = list->token != NULL && k->format == OUTPUT_RAW && k->wait_ms < 0;
        bool ends = is_done(list) || !k->waits || only_invites;
        int64_t waited_ms = signals_now_ms() - start_ms;
        if (ends || (first && list->token != NULL))
            report(k, list);
        if (!ends && k->wait_ms >= 0 && waited_ms >= k->wait_ms)
            code = EXIT_REFUSED;
        if (!ends && (code != EXIT_DONE || (!named && waited_ms >= QUIET_MS))) {
            name_delays(k, list);
            named = true;
        }
        coord_member_list_free(list);
        if (ends)
            return EXIT_DONE;
        (void)poll(NULL, 0, PAUSE_MS);
    }
    text_message("%s: not done; run the command again", name);
    return code;
}
