/* options.c - see options.h. */
#include "tools/coordctl/commands/node/options.h"

#include <inttypes.h>

#include "tools/common/text.h"
#include "tools/coordctl/cli/options.h"

const struct option_row option_long = {
    .name = "long", .letter = 'l', .kind = OPTION_SWITCH, .help = "show details of each node"};
const struct option_row option_if_gen = {.name = "if-gen",
                                         .kind = OPTION_NUMBER,
                                         .argument = "N",
                                         .help = "only if the content generation is N"};

void say_revision(const struct arguments *a, uint64_t revision)
{
    if (option_is_set(a, &option_stale) && a->format != OUTPUT_JSON)
        text_message("as of revision %" PRIu64, revision);
}
