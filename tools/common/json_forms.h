/* json_forms.h - the JSON of locks, sessions, members and the status. Scripts rely on the fields.
 */
#ifndef COMMON_JSON_FORMS_H
#define COMMON_JSON_FORMS_H

#include "tools/common/json.h"

enum { QUOTA_KINDS_COUNT = COORD_QUOTA_LISTS + 1 };
/* "nodes", "bytes" and so on. */
const char *quota_kind_word(uint32_t kind);
/* "exclusive" or "shared". */
const char *mode_word(const coord_claim *c);
cJSON *lock_json(const char *path, const coord_lock_info *lock);
/* An array of that name, of holders or waiters. */
void locks_claims_json(cJSON *object, const char *name, const coord_claim *claims, size_t count);
/* own: it is the session through which we ask. */
cJSON *session_json(const coord_session_info *s, bool own);

/* Adds the fields that describe the whole cell: epoch, configuration, level. */
void json_add_cell(cJSON *object, const coord_member_list *list);
/* The same, and the array "members". */
void json_add_member_list(cJSON *object, const coord_member_list *list);
cJSON *status_json(const coord_status *status);

#endif
