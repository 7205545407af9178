/* losses.c - why claims were lost: the words for answers and the log, and a memory of them.
 *
 * A client may ask for its claim long after the claim was freed, so the reason outlives it. */
#define _GNU_SOURCE
#include <stdlib.h>
#include <string.h>

#include "libcoord/base/units.h"
#include "tools/common/memory.h"
#include "tools/common/text.h"
#include "tools/gateway/gateway.h"

enum {
    REMEMBERED_COUNT = 2048,   /* in each ring; the id of an older claim is unknown */
    LINES_PER_SECOND_MAX = 20, /* the log then only counts the losses */
};

static const struct {
    const char *word, *text;
} reasons[] = {
    [LOSS_UNKNOWN] = {"unknown", "the gateway does not know this id: it was restarted, another "
                                 "gateway made the claim, or the claim ended long ago"},
    [LOSS_RELEASED] = {"released", "its client has released it"},
    [LOSS_ABANDONED] = {"abandoned", "its client closed the connection before the first answer"},
    [LOSS_EXPIRED] = {"expired", "its client did not renew it within ttl_ms"},
    [LOSS_REVOKED] = {"revoked", "somebody took the lock by force, or killed its session"},
    [LOSS_SESSION_ENDED] = {"session_ended", "its session with the cell has expired or was killed"},
    [LOSS_STOPPING] = {"stopping", "the gateway is stopping"},
    [LOSS_REFUSED] = {"refused", "the cell has refused it"},
};

/* The many claims that their clients end have a ring of their own, and displace no other loss. */
static struct ring {
    struct {
        char id[CLAIM_ID_DIGITS + 1];
        struct loss loss;
    } entries[REMEMBERED_COUNT];
    size_t next;
} rings[2];

static bool is_clients_wish(const struct loss *loss)
{
    return loss->reason == LOSS_RELEASED || loss->reason == LOSS_ABANDONED;
}

static const char *text_of(const struct loss *loss)
{
    return loss->detail != NULL ? loss->detail : reasons[loss->reason].text;
}

void loss_note_refusal(struct loss *loss)
{
    if (loss->reason == LOSS_SESSION_ENDED && loss->detail == NULL &&
        coord_client_connect_error(gateway.client) != COORD_OK)
        loss->detail = memory_join(text_of(loss), ": ", coord_error_detail());
}

void loss_add_json(const struct loss *loss, cJSON *object)
{
    json_add_text(object, "reason", reasons[loss->reason].word);
    json_add_text(object, "text", text_of(loss));
    if (loss->reason == LOSS_REFUSED)
        json_add_text(object, "error", coord_error_name(loss->error));
}

void loss_log(const struct loss *loss, const char *path)
{
    static int64_t second;
    static unsigned lines_count, omitted_count;
    if (is_clients_wish(loss))
        return;
    int64_t now = loop_now_ms() / (NS_PER_S / NS_PER_MS);
    lines_count = now == second ? lines_count + 1 : 1;
    second = now;
    if (lines_count > LINES_PER_SECOND_MAX) {
        omitted_count++;
        return;
    }
    if (omitted_count > 0)
        text_message("gateway: the log omits %u lost claims", omitted_count);
    omitted_count = 0;
    text_message("gateway: a claim%s%s is lost (%s): %s", path != NULL ? " on " : "",
                 path != NULL ? path : "", reasons[loss->reason].word, text_of(loss));
}

void losses_remember(const char *id, struct loss *loss)
{
    struct ring *ring = &rings[is_clients_wish(loss)];
    free(ring->entries[ring->next].loss.detail);
    memcpy(ring->entries[ring->next].id, id, CLAIM_ID_DIGITS + 1);
    ring->entries[ring->next].loss = *loss;
    ring->next = (ring->next + 1) % REMEMBERED_COUNT;
    loss->detail = NULL;
}

const struct loss *losses_find(const char *id)
{
    static const struct loss unknown = {.reason = LOSS_UNKNOWN};
    for (const struct ring *ring = rings; ring < rings + 2 && id[0] != '\0'; ring++)
        for (size_t i = 0; i < REMEMBERED_COUNT; i++)
            if (strcmp(ring->entries[i].id, id) == 0)
                return &ring->entries[i].loss;
    return &unknown;
}
