/* span.h - lets the tools mark the calls of one command, such as the pages of a walk.
 *
 * The calls that a thread starts between span_begin and span_end differ from others in two ways:
 *
 *   - Default reads and watches share one confirmation of the leader (session/confirmation.h). They
 *     are as new as the start of the span, and not as their own start. So a span must not include
 *     a wait for other programs, or the check of a lock.
 *   - A deadline counts from when a large message last advanced, so a slow line fails no call. */
#ifndef LIBCOORD_API_SPAN_H
#define LIBCOORD_API_SPAN_H

/* Spans nest, and the outermost one counts. A call may outlive its span. */
void span_begin(void);
void span_end(void);

#endif
