/* words.h - what replicas and clients say, and what is asked of a disk, in words for a
 * person who learns the protocol. Left out is what nobody cares about: secrets, hashes,
 * addresses, wall clocks, sizes. */
#ifndef COORD_TESTS_GOLDEN_WORDS_H
#define COORD_TESTS_GOLDEN_WORDS_H

#include <protobuf-c/protobuf-c.h>

#include "coordd/contract/effects.h"
#include "coordd/paxos/message.h"

/* All of them append. */
__attribute__((format(printf, 2, 3))) void words(struct buffer *to, const char *format, ...);
void words_of_message(struct buffer *to, const struct message *m);
/* Any message of a client or to one: its fields by name, as far as they are set. */
void words_of_fields(struct buffer *to, const ProtobufCMessage *m);
/* The first of these effects is an entry to be written, and perhaps others follow: how many
 * of them it has spoken of. */
uint32_t words_of_rows(struct buffer *to, const struct effect *list, uint32_t count);
/* Of any other effect. False: it asks nothing of the disk. */
bool words_of_disk(struct buffer *to, const struct effect *e);

#endif
