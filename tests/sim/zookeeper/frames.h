/* frames.h - writes ZooKeeper's frames and a relay's messages, for tests. */
#ifndef TESTS_SIM_ZOOKEEPER_FRAMES_H
#define TESTS_SIM_ZOOKEEPER_FRAMES_H

#include <stdarg.h>

#include "coord/v1/zookeeper.pb-c.h"
#include "coordd/service/zookeeper/codec.h"

/* Appends one field for each letter:
 *
 *   i  an int          s  a string, or NULL        h  the header of a part, with this opcode
 *   l  a uint64_t      d  a struct slice           e  the end of a multi; no argument
 *   b  a bool          o  the ACL that allows anyone all; no argument
 *   r  a struct slice, without its length */
void frames_put(struct buffer *out, const char *format, ...);
void frames_put_list(struct buffer *out, const char *format, va_list arguments);
/* The same as a whole frame, with its length. */
void frames_add(struct buffer *out, const char *format, ...);
/* Returns where the frame begins, for zk_end_frame. */
size_t frames_begin(struct buffer *out);

/* Appends a ZooKeeperRequest with this item. */
void frames_put_item(struct buffer *out, Coord__V1__ZooKeeperUp *item);

#endif
