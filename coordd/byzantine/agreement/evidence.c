/* evidence.c - proof that a member lied (rule 11 of README.md).
 *
 * A member keeps the first piece against each liar, stores it and passes it on. Safety never rests
 * on evidence. It names the liar, and ends that liar's views at once. */
#include "coordd/byzantine/agreement/core.h"

enum { EVIDENCE_AGAIN_MS = 1000 };

static bool is_convicted(const struct bft *b, uint32_t member)
{
    return (b->convicted >> member & 1) != 0;
}

static void convict(struct bft *b, const struct bft_evidence *e)
{
    uint32_t accused = bft_evidence_accused(e);
    struct bft_message m;

    m.kind = BFT_MESSAGE_EVIDENCE;
    m.evidence = *e;
    b->peers[accused].evidence = bft_encode(&b->scratch, &m);
    b->convicted |= 1u << accused;
    b->dirty = true;
    bft_send_bytes(b, bft_others(b), b->peers[accused].evidence);
}

void bft_take_evidence(struct bft *b, const struct bft_evidence *e)
{
    if (!is_convicted(b, bft_evidence_accused(e)) && bft_evidence_verify(&b->key_set, e))
        convict(b, e);
}

void bft_compare(struct bft *b, const struct bft_statement *first,
                 const struct bft_statement *second)
{
    if (bft_contradict(first, second))
        bft_take_evidence(b, &(struct bft_evidence){.first = *first, .second = *second});
}

void bft_compare_blocks(struct bft *b, const struct bft_block *first,
                        const struct bft_block *second)
{
    struct bft_statement one = bft_block_statement(first), other = bft_block_statement(second);

    bft_compare(b, &one, &other);
}

bool bft_judge_body(struct bft *b, const struct bft_block *block)
{
    if (bft_block_is_valid(&b->key_set, block))
        return true;
    if (!is_convicted(b, bft_leader_of(block->ref.view)))
        convict(b, &(struct bft_evidence){.block = *block});
    return false;
}

void bft_evidence_resend(struct bft *b)
{
    if (b->convicted == 0 || b->now_ns < b->evidence_at_ns)
        return;
    b->evidence_at_ns = b->now_ns + ms_to_ns(EVIDENCE_AGAIN_MS);
    for (uint32_t accused = 0; accused < BFT_MEMBERS; accused++) {
        uint32_t unaware = 0;

        for (uint32_t m = 0; m < BFT_MEMBERS; m++)
            if (bft_is_linked(b, m) && (b->peers[m].alive.convicted >> accused & 1) == 0)
                unaware |= 1u << m;
        if (is_convicted(b, accused) && unaware != 0)
            bft_send_bytes(b, unaware, b->peers[accused].evidence);
    }
}

const struct blob *bft_evidence_against(const struct bft *b, uint32_t member)
{
    return member < BFT_MEMBERS ? b->peers[member].evidence : NULL;
}
