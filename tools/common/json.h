/* json.h - builds and prints JSON. Numbers are exact, also above 2^53. */
#ifndef COMMON_JSON_H
#define COMMON_JSON_H

#include <cjson/cJSON.h>
#include <coord/coord.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

/* Returns the new, empty object. */
cJSON *json_append_object(cJSON *array);
void json_add_u64(cJSON *object, const char *name, uint64_t value);
void json_add_text(cJSON *object, const char *name, const char *value);
void json_add_bool(cJSON *object, const char *name, bool value);
/* Content: "<name>" if it is text, else "<name>_base64". */
void json_add_content(cJSON *object, const char *name, const void *data, size_t length);
void json_add_stat(cJSON *object, const coord_stat *stat);
/* Print it and delete it. One line if `line`, for streams of objects. */
void json_finish(cJSON *object, bool line, FILE *out);
/* The same, but returns the text without a final line feed. The caller frees it. */
char *json_format(cJSON *object, bool line);

/* Prints an object whose last member is a long array, one item at a time. The text is that of
 * json_finish. */
struct json_list {
    FILE *out;
    unsigned depth; /* of the array's owner; the outermost object has 0 */
    bool has_items;
};
/* Prints `head` up to its new array `name`, and deletes it. */
struct json_list json_list_begin(cJSON *head, const char *name, FILE *out);
/* Prints the item, and deletes it. */
void json_list_add(struct json_list *l, cJSON *item);
/* Like json_list_begin, for an item of `l`. End the result before `l` goes on. */
struct json_list json_list_nest(struct json_list *l, cJSON *head, const char *name);
void json_list_end(const struct json_list *l);

/* NULL if the kind is no change. */
const char *event_word(coord_event_kind kind);
/* "exclusive", "shared" or "free". */
const char *lock_word(const coord_stat *stat);

#endif
