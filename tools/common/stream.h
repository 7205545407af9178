/* stream.h - tells streams from regular files among the names that a command line gives.
 *
 * A stream is "-", an inherited descriptor (/dev/stdout, /dev/fd/N or a link to one), a pipe or a
 * device. It is written in place and never truncated or replaced. A descriptor is a stream even if
 * a regular file is behind it, because its owner chose the position and shares it. */
#ifndef COMMON_STREAM_H
#define COMMON_STREAM_H

#include <stdbool.h>
#include <stddef.h>

/* The path behind symbolic links, also if it does not exist yet. It stops at a descriptor and in a
 * loop of links. It contains a slash. The caller frees it. */
char *stream_follow_links(const char *name);
bool stream_is_named(const char *name);
/* Whether the name is a stream that leads where standard output does. */
bool stream_is_standard_output(const char *name);
/* Whether the name is "-" or one of our descriptors: nobody can reconnect to such a stream. */
bool stream_is_inherited(const char *name);
/* Opens any file for reading, or a stream for writing. A named pipe waits for its other end.
 * Returns a new descriptor, or -1 and errno. */
int stream_open_input(const char *name);
int stream_open_output(const char *name);
/* Like read and write, but they wait on a non-blocking descriptor. The second writes all bytes, or
 * sets errno. */
ptrdiff_t stream_read(int fd, void *data, size_t length);
bool stream_write(int fd, const void *data, size_t length);

#endif
