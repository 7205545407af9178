/* panel.h - a session's streams to a Byzantine cell. They take the place of coord_session.stream,
 * and the jury (session/jury/jury.h) makes one link of them.
 *
 * The caller holds session.mutex, except for panel_free. */
#ifndef LIBCOORD_PANEL_H
#define LIBCOORD_PANEL_H

#include "libcoord/src/inner.h"

/* The one endpoint that the pure session knows. */
#define PANEL_ENDPOINT "byzantine"

struct panel *panel_new(struct coord_session *s);
/* Accepts NULL. It has no streams then. */
void panel_free(struct panel *p);

/* Carries out an effect of the pure session. False: the effect does not concern the link. */
bool panel_obey(struct panel *p, const struct client_effect *e);
/* Sends what is due, and gives the next event for the pure session. Its bytes are borrowed until
 * the next call. */
bool panel_next(struct panel *p, struct client_event *ret);
/* Turns a member's answer to a Beat into the verdict of four. False: there is no new one. */
bool panel_beat(struct panel *p, uint32_t member, struct client_event *answer);
/* When the session's timer fires. */
void panel_tick(struct panel *p);
int64_t panel_wake_at(const struct panel *p);
/* Four members have answered on the present link. */
bool panel_stands(const struct panel *p);
void panel_leave(struct panel *p);

#endif
