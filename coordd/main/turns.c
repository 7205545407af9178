/* turns.c - see turns.h. */
#include "coordd/main/turns.h"

#include "libcoord/base/units.h"

int64_t turns_round(struct turns *t, uint32_t count, int64_t now_ns, turns_step *step,
                    void *context)
{
    uint32_t busy = t->busy;
    const uint32_t groups[2] = {~busy & UINT32_MAX >> (TURNS_CELLS_MAX - count), busy};
    t->is_behind = false;
    for (int g = 0; g < 2; g++) {
        int64_t until_ns = now_ns + ms_to_ns(TURNS_SLICE_MS);
        uint32_t left = groups[g];
        for (uint32_t cell = t->next[g]; left != 0; cell = cell + 1 < count ? cell + 1 : 0) {
            uint32_t bit = UINT32_C(1) << cell;
            if ((left & bit) == 0)
                continue;
            if (now_ns > until_ns) {
                t->next[g] = cell;
                t->is_behind = true;
                break;
            }
            int64_t began_ns = now_ns;
            now_ns = step(context, cell, now_ns);
            busy = now_ns - began_ns > ms_to_ns(TURNS_SHORT_MS) ? busy | bit : busy & ~bit;
            left &= ~bit;
        }
    }
    t->busy = busy;
    return now_ns;
}
