/* swarm_kinds.h - runs that are mostly about one thing, which chance alone seldom brings
 * about. Each changes what was drawn before. */
#ifndef TESTS_SIM_SWARM_KINDS_H
#define TESTS_SIM_SWARM_KINDS_H

#include "tests/sim/swarm.h"

struct prng;

void swarm_deposed(struct swarm *s, struct prng *p);
void swarm_slow_network(struct swarm *s, struct prng *p);
void swarm_wild_clocks(struct swarm *s, struct prng *p);
void swarm_frozen_leaders(struct swarm *s, struct prng *p);
void swarm_short_reigns(struct swarm *s, struct prng *p);
void swarm_take_overs(struct swarm *s, struct prng *p);
void swarm_narrow_links(struct swarm *s, struct prng *p);
void swarm_wrong_states(struct swarm *s, struct prng *p);
void swarm_full_windows(struct swarm *s, struct prng *p);
void swarm_access_lists(struct swarm *s, struct prng *p);
void swarm_transient_locks(struct swarm *s, struct prng *p);
void swarm_witnesses(struct swarm *s, struct prng *p);
void swarm_wide_rates(struct swarm *s, struct prng *p);
void swarm_old_age(struct swarm *s, struct prng *p);
void swarm_regions(struct swarm *s, struct prng *p);
void swarm_slow_storage(struct swarm *s, struct prng *p);
void swarm_member_changes(struct swarm *s, struct prng *p);

#endif
