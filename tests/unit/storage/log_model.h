/* log_model.h - what a log has to hold: all that was acknowledged, and of the one commit of
 * which nobody knows, all or nothing. */
#ifndef COORD_TESTS_STORAGE_LOG_MODEL_H
#define COORD_TESTS_STORAGE_LOG_MODEL_H

#include "coordd/storage/store.h"
#include "libcoord/base/prng.h"

enum { LOG_MODEL_EFFECTS_MAX = 6, LOG_MODEL_KEEPS = 40, LOG_MODEL_SLOTS_MAX = 4096 };

/* Entries are told apart by who wrote them and how long they are. */
struct log_version {
    uint64_t ballot;
    uint64_t bytes;
};

struct log_model {
    uint64_t promised, lease, floor, last;
    struct log_version log[LOG_MODEL_SLOTS_MAX]; /* by slot, modulo */
    struct effect unsure[LOG_MODEL_EFFECTS_MAX]; /* the commit that failed */
    uint32_t unsure_count;
};

/* Effects for one commit: promises alone, or entries too, new ones and some once more. They
 * belong to the caller until one of the next two. */
uint32_t log_model_draw(const struct log_model *m, struct prng *prng, bool promises,
                        struct effect ret[LOG_MODEL_EFFECTS_MAX]);
/* What came of them. */
void log_model_note(struct log_model *m, const struct effect *effects, uint32_t count,
                    enum store_result result);
/* Is it there? From then on what is there is what was acknowledged. `why`: a text if not. */
bool log_model_check(struct log_model *m, struct store *s, char *why, size_t why_bytes);
void log_model_release(struct log_model *m);

#endif
