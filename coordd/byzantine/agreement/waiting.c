/* waiting.c - the inputs that the leader owes a decision (rule 6 of README.md).
 *
 * A member forwards waiting inputs to the leader. Otherwise a client could end an honest leader's
 * view by withholding an input from it.
 *
 * Forwarding is paced, so an input's time starts when those ahead of it can have left. Short and
 * long inputs have a lane each: a flood of long ones does not extend the leader's time for a
 * short one. */
#include "coordd/byzantine/agreement/core.h"

/* A round carries up to a body's size in each lane. Two consecutive full rounds carry at least that
 * much, so this is a lower bound on the mean. */
enum { ROUND_BYTES_MEAN = BFT_BODY_BYTES_MAX / 2 };

static uint32_t lane_of(const struct bft_input *in)
{
    return in->bytes->length > BFT_SHORT_BYTES_MAX;
}

/* Puts the input at the end of its lane, and restarts its timers. */
static void enqueue(struct bft *b, struct bft_input *in, int64_t now_ns)
{
    int64_t rounds = (int64_t)(b->lane_bytes[lane_of(in)] / ROUND_BYTES_MEAN);

    b->lane_bytes[lane_of(in)] += in->bytes->length;
    in->since_ns = now_ns + ms_to_ns(ns_min(rounds * BFT_FORWARD_MS, BFT_QUEUED_MS_MAX));
    in->forward_at_ns = now_ns + ms_to_ns(ns_max(BFT_FORWARD_MS, 3 * bft_trip_ms(b) / 2));
    in->pause_ms = ns_max(BFT_RESEND_MS, bft_trip_ms(b));
    b->forward_at_ns = ns_min(b->forward_at_ns, in->forward_at_ns);
}

bool bft_await(struct bft *b, uint64_t key, struct blob *input, int64_t now_ns)
{
    if (b->inputs_count == BFT_WAITING_MAX || input->length > BFT_BODY_BYTES_MAX)
        return false;
    b->inputs[b->inputs_count] = (struct bft_input){.key = key, .bytes = blob_ref(input)};
    enqueue(b, &b->inputs[b->inputs_count++], now_ns);
    return true;
}

void bft_settle(struct bft *b, uint64_t key)
{
    for (uint32_t i = 0; i < b->inputs_count; i++) {
        if (b->inputs[i].key == key) {
            b->lane_bytes[lane_of(&b->inputs[i])] -= b->inputs[i].bytes->length;
            blob_unref(b->inputs[i].bytes);
            memmove(&b->inputs[i], &b->inputs[i + 1], (--b->inputs_count - i) * sizeof *b->inputs);
            return;
        }
    }
}

void bft_excuse(struct bft *b, uint64_t key, bool is_excused)
{
    for (uint32_t i = 0; i < b->inputs_count; i++)
        if (b->inputs[i].key == key)
            b->inputs[i].is_excused = is_excused;
}

int64_t bft_waiting_since(const struct bft *b)
{
    int64_t since_ns = NEVER_NS;

    for (uint32_t i = 0; i < b->inputs_count; i++)
        if (!b->inputs[i].is_excused)
            since_ns = ns_min(since_ns, b->inputs[i].since_ns);
    return since_ns;
}

int64_t bft_forward_wake_at(const struct bft *b)
{
    return b->inputs_count == 0 || bft_leader(b) == b->self ? NEVER_NS : b->forward_at_ns;
}

void bft_forward_anew(struct bft *b)
{
    b->forward_at_ns = b->now_ns;
    memset(b->lane_bytes, 0, sizeof b->lane_bytes);
    for (uint32_t i = 0; i < b->inputs_count; i++)
        enqueue(b, &b->inputs[i], b->now_ns);
}

/* One round forwards the oldest inputs that are due, up to the size of a body in each lane. The
 * pauses grow, so that a backlog does not bury a leader that is merely slow. */
void bft_forward_step(struct bft *b)
{
    size_t bytes[BFT_LANES] = {0};
    struct bft_message m;

    if (b->now_ns < bft_forward_wake_at(b))
        return;
    b->forward_at_ns = NEVER_NS;
    m.kind = BFT_MESSAGE_FORWARD;
    for (struct bft_input *in = b->inputs; in < b->inputs + b->inputs_count; in++) {
        if (b->now_ns >= in->forward_at_ns &&
            (bytes[lane_of(in)] += in->bytes->length) <= BFT_BODY_BYTES_MAX) {
            m.forward = in->bytes;
            bft_send(b, 1u << bft_leader(b), &m);
            in->forward_at_ns =
                b->now_ns + ms_to_ns(ns_max(in->pause_ms, bft_bulk_ms(in->bytes->length)));
            in->pause_ms = ns_min(2 * in->pause_ms, BFT_REPEAT_MS_MAX);
        }
        b->forward_at_ns = ns_min(b->forward_at_ns, in->forward_at_ns);
    }
    if (bytes[0] > BFT_BODY_BYTES_MAX || bytes[1] > BFT_BODY_BYTES_MAX)
        b->forward_at_ns = b->now_ns + ms_to_ns(BFT_FORWARD_MS);
}
