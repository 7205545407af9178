/* waiting.c - the inputs that the leader owes a decision (rule 6 of README.md).
 *
 * An input is forwarded before its leader is suspected, so a client that withholds it from an
 * honest leader cannot end that leader's view. */
#include "coordd/bft/core.h"

bool bft_await(struct bft *b, uint64_t key, struct blob *input, int64_t now_ns)
{
    if (b->inputs_count == BFT_WAITING_MAX || input->length > BFT_BODY_BYTES_MAX)
        return false;
    b->inputs[b->inputs_count++] = (struct bft_input){key, now_ns, blob_ref(input)};
    return true;
}

void bft_settle(struct bft *b, uint64_t key)
{
    for (uint32_t i = 0; i < b->inputs_count; i++) {
        if (b->inputs[i].key == key) {
            blob_unref(b->inputs[i].bytes);
            memmove(&b->inputs[i], &b->inputs[i + 1], (--b->inputs_count - i) * sizeof *b->inputs);
            return;
        }
    }
}

int64_t bft_forward_wake_at(const struct bft *b)
{
    if (b->inputs_count == 0 || bft_leader(b) == b->self)
        return NEVER_NS;
    return ns_max(b->forward_at_ns, b->inputs[0].since_ns + ms_to_ns(BFT_FORWARD_MS));
}

/* One round forwards the oldest inputs, up to the size of a body. */
void bft_forward_step(struct bft *b)
{
    size_t bytes = 0;
    struct bft_message m;

    if (b->now_ns < bft_forward_wake_at(b))
        return;
    b->forward_at_ns = b->now_ns + ms_to_ns(BFT_RESEND_MS);
    m.kind = BFT_MESSAGE_FORWARD;
    for (uint32_t i = 0; i < b->inputs_count; i++) {
        m.forward = b->inputs[i].bytes;
        bytes += m.forward->length;
        if (bytes > BFT_BODY_BYTES_MAX ||
            b->now_ns < b->inputs[i].since_ns + ms_to_ns(BFT_FORWARD_MS))
            return;
        bft_send(b, 1u << bft_leader(b), &m);
    }
}
