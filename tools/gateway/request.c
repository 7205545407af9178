/* request.c - see request.h. The tables `routes` and `fields` must agree with openapi.json. */
#include "tools/gateway/request.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "libcoord/base/timestamp.h"
#include "libcoord/base/units_parse.h"
#include "libcoord/base/utf8.h"
#include "tools/common/json.h"
#include "tools/common/memory.h"

#define COUNT(array)  (sizeof(array) / sizeof((array)[0]))
#define IN(operation) (1u << (operation))
#define AT(member)    offsetof(struct request, member)

enum {
    READS = IN(OP_LEADER) | IN(OP_GET) | IN(OP_CHILDREN),
    WRITES = IN(OP_PUT) | IN(OP_DELETE),
    BY_PATH = READS | WRITES | IN(OP_HOLDERS),
    KEEPS = IN(OP_KEEP) | IN(OP_KEPT_RENEW),
    BY_ID = IN(OP_RENEW) | IN(OP_RELEASE),
    ONCE = IN(OP_ONCE_CHECK) | IN(OP_ONCE_RECORD),
    BY_SEQUENCER = IN(OP_KEPT_RENEW) | IN(OP_KEPT_RELEASE) | IN(OP_CHECK) | ONCE,
};

const char *const claim_state_words[CLAIM_STATES_COUNT] = {"waiting", "held", "jeopardy", "lost"};

/* With a sequencer, OP_KEEP becomes OP_KEPT_RENEW. */
static const struct route {
    const char *method, *prefix;
    enum operation operation;
} routes[] = {
    {"POST", "/v1/locks", OP_CLAIM},
    {"POST", "/v1/locks", OP_RENEW},
    {"DELETE", "/v1/locks", OP_RELEASE},
    {"POST", "/v1/kept", OP_KEEP},
    {"DELETE", "/v1/kept", OP_KEPT_RELEASE},
    {"GET", "/v1/leaders", OP_LEADER},
    {"GET", "/v1/children", OP_CHILDREN},
    {"GET", "/v1/holders", OP_HOLDERS},
    {"GET", "/v1/nodes", OP_GET},
    {"PUT", "/v1/nodes", OP_PUT},
    {"DELETE", "/v1/nodes", OP_DELETE},
    {"GET", "/v1/check", OP_CHECK},
    {"POST", "/v1/once/check", OP_ONCE_CHECK},
    {"POST", "/v1/once/record", OP_ONCE_RECORD},
    {"GET", "/readyz", OP_READY},
    {"GET", "/openapi.json", OP_OPENAPI},
};

enum field_kind { TEXT, FLAG, NUMBER, PATH, SEQUENCER, STATE };

static const struct field {
    const char *name;
    size_t offset;
    enum field_kind kind;
    unsigned in_body, in_query, needed; /* sets of operations */
    int64_t min, max;                   /* of a number or a length; a max of 0 is none */
} fields[] = {
    {"path", AT(path), PATH, IN(OP_CLAIM) | IN(OP_KEEP), .needed = IN(OP_CLAIM) | IN(OP_KEEP)},
    {"value", AT(value), TEXT, .in_body = IN(OP_CLAIM)},
    {"shared", AT(shared), FLAG, .in_body = IN(OP_CLAIM)},
    {"transient", AT(transient), FLAG, .in_body = IN(OP_CLAIM)},
    {"try", AT(try_once), FLAG, .in_body = IN(OP_CLAIM)},
    {"limit", AT(limit), NUMBER, IN(OP_CLAIM), .min = 1, .max = COORD_SEMAPHORE_LIMIT_MAX},
    {"ttl_ms", AT(ttl_ms), NUMBER, IN(OP_CLAIM), .min = REQUEST_TTL_MS_MIN,
     .max = REQUEST_TTL_MS_MAX},
    {"delay_ms", AT(delay_ms), NUMBER, IN(OP_CLAIM), .max = REQUEST_DELAY_MS_MAX},
    {"keep_ms", AT(keep_ms), NUMBER, KEEPS, KEEPS, IN(OP_KEEP), .min = 1, .max = COORD_KEEP_MS_MAX},
    {"note", AT(note), TEXT, KEEPS, .max = COORD_NOTE_BYTES_MAX},
    {"wait_ms", AT(wait_ms), NUMBER, IN(OP_KEEP), READS, .max = REQUEST_WAIT_MS_MAX},
    {"period_ms", AT(period_ms), NUMBER, .in_query = IN(OP_ONCE_CHECK), .min = 1,
     .max = TIMESTAMP_MS_MAX},
    {"tick_ms", AT(tick_ms), NUMBER, .in_query = ONCE, .needed = IN(OP_ONCE_RECORD), .min = 1,
     .max = TIMESTAMP_MS_MAX},
    {"called_ms", AT(called_ms), NUMBER, .in_query = ONCE, .needed = ONCE, .min = 1,
     .max = TIMESTAMP_MS_MAX},
    {"seen", AT(seen), STATE, .in_query = IN(OP_RENEW)},
    {"sequencer", AT(sequencer), SEQUENCER, .in_query = BY_SEQUENCER | IN(OP_KEEP),
     .needed = BY_SEQUENCER},
    {"if_seq", AT(sequencer), SEQUENCER, .in_query = WRITES},
};

struct parser {
    struct request *q;
    struct problem *why;
    bool given[COUNT(fields)];
};

/* ---- values ---- */

static void drop_final_slash(char *path)
{
    size_t length = strlen(path);
    if (length > 1 && path[length - 1] == '/' && path[length - 2] != '/')
        path[length - 1] = '\0';
}

/* The cell checks the lengths, which are its settings. */
static bool check_path(char *path, struct problem *why)
{
    drop_final_slash(path);
    if (path[0] != '/')
        return problem_set(why, "path: must begin with a slash");
    for (const char *at = path; *at != '\0' && path[1] != '\0';) {
        size_t length = strcspn(++at, "/");
        if (length <= 2 && strspn(at, ".") == length)
            return problem_set(why, "path: has a component that is empty, '.' or '..'");
        at += length;
    }
    return true;
}

static bool check_text(const struct field *f, char *text, struct problem *why)
{
    coord_sequencer parsed = {.size = sizeof(parsed)};
    if (!utf8_is_text(text, strlen(text)))
        return problem_set(why, "%s: must be UTF-8 without a NUL", f->name);
    switch (f->kind) {
    case PATH:
        return check_path(text, why);
    case SEQUENCER:
        return coord_sequencer_parse(text, &parsed) == COORD_OK ||
               problem_set(why, "%s: is not a sequencer", f->name);
    case STATE:
        for (size_t i = 0; i < CLAIM_STATES_COUNT; i++)
            if (strcmp(text, claim_state_words[i]) == 0)
                return true;
        return problem_set(why, "%s: must be waiting, held, jeopardy or lost", f->name);
    default:
        return f->max == 0 || (int64_t)strlen(text) <= f->max ||
               problem_set(why, "%s: is longer than %" PRId64 " bytes", f->name, f->max);
    }
}

static bool store(struct parser *p, const struct field *f, const cJSON *value)
{
    void *to = (char *)p->q + f->offset;
    if (f->kind == FLAG) {
        *(bool *)to = cJSON_IsTrue(value);
        return cJSON_IsBool(value) || problem_set(p->why, "%s: must be true or false", f->name);
    }
    if (f->kind == NUMBER) {
        double number = cJSON_IsNumber(value) ? value->valuedouble : -1;
        if (number < (double)f->min || number > (double)f->max || number > (double)(int64_t)number)
            return problem_set(p->why, "%s: must be a whole number from %" PRId64 " to %" PRId64,
                               f->name, f->min, f->max);
        *(int64_t *)to = (int64_t)number;
        return true;
    }
    const char *given = cJSON_GetStringValue(value);
    if (given == NULL)
        return problem_set(p->why, "%s: must be a string", f->name);
    char *text = memory_copy(given, strlen(given));
    *(char **)to = text;
    return check_text(f, text, p->why);
}

/* NULL if the operation has no such field, or has got it already. */
static const struct field *find_field(struct parser *p, const char *name, bool in_body)
{
    for (size_t i = 0; i < COUNT(fields); i++) {
        const struct field *f = &fields[i];
        if (strcmp(f->name, name) != 0 || !((f->in_body | f->in_query) & IN(p->q->operation)))
            continue;
        if (!((in_body ? f->in_body : f->in_query) & IN(p->q->operation))) {
            problem_set(p->why, "%s: belongs in the %s", name,
                        in_body ? "query of the URL" : "JSON body");
            return NULL;
        }
        if (p->given[i]) {
            problem_set(p->why, "%s: is given twice", name);
            return NULL;
        }
        p->given[i] = true;
        return f;
    }
    problem_set(p->why, "%.200s: this request has no such %s", name,
                in_body ? "field" : "query parameter");
    return NULL;
}

/* ---- the target ---- */

const char *request_split_target(const char *target, struct slice *ret_authority)
{
    *ret_authority = (struct slice){.data = NULL};
    if (strncasecmp(target, "http://", strlen("http://")) != 0 &&
        strncasecmp(target, "https://", strlen("https://")) != 0)
        return target;
    const char *authority = strchr(target, '/') + strlen("//");
    *ret_authority = slice_of(authority, strcspn(authority, "/?"));
    return authority + ret_authority->length;
}

/* Ends the text at the first separator, and returns what follows it. */
static char *split(char *text, char separator)
{
    char *at = strchr(text, separator);
    if (at == NULL)
        return text + strlen(text);
    *at = '\0';
    return at + 1;
}

/* Decodes in place. `plus` is what a plus sign stands for. */
static bool decode(char *text, char plus, const char *name, struct problem *why)
{
    char *out = text;
    for (const char *at = text; *at != '\0'; at++, out++) {
        if (*at == '+')
            *out = plus;
        else if (*at != '%')
            *out = *at;
        else if (at[1] != '\0' && hex_decode((char[]){at[1], at[2], '\0'}, out, 1))
            at += 2;
        else
            return problem_set(why, "%s: two hexadecimal digits must follow a %%", name);
    }
    *out = '\0';
    return utf8_is_text(text, (size_t)(out - text)) ||
           problem_set(why, "%s: must be UTF-8 without a NUL", name);
}

/* What follows the route's prefix, or NULL if the path is not this route's. */
static const char *tail_of(const struct route *r, const char *path)
{
    if (strncmp(path, r->prefix, strlen(r->prefix)) != 0)
        return NULL;
    const char *tail = path + strlen(r->prefix);
    if (tail[0] == '\0')
        return IN(r->operation) & BY_ID ? NULL : "/";
    if (tail[0] != '/' || !(IN(r->operation) & (BY_ID | BY_PATH)))
        return NULL;
    return tail + (tail[1] == '/'); /* programs join "/v1/nodes/" and "/a" */
}

static unsigned parse_route(struct parser *p, const char *method, char *path)
{
    struct request *q = p->q;
    if (!decode(path, '+', "path", p->why))
        return 400;
    drop_final_slash(path);
    for (const struct route *r = routes; r < routes + COUNT(routes); r++) {
        const char *tail = tail_of(r, path);
        if (tail == NULL)
            continue;
        size_t used = strlen(q->allow);
        snprintf(q->allow + used, sizeof(q->allow) - used, "%s%s", used > 0 ? ", " : "", r->method);
        if (strcmp(r->method, strcmp(method, "HEAD") == 0 ? "GET" : method) != 0)
            continue;
        q->operation = r->operation;
        if (IN(r->operation) & BY_ID)
            q->id = memory_copy(tail + 1, strlen(tail + 1));
        if (IN(r->operation) & BY_PATH)
            q->path = memory_copy(tail, strlen(tail));
        return q->path == NULL || check_path(q->path, p->why) ? 200 : 400;
    }
    if (q->allow[0] == '\0') {
        problem_set(p->why, "%.200s: there is no such route; see /openapi.json", path);
        return 404;
    }
    problem_set(p->why, "method: this route takes %s", q->allow);
    return 405;
}

static bool parse_parameter(struct parser *p, char *name)
{
    char *text = split(name, '=');
    const struct field *f = decode(name, ' ', "query", p->why) ? find_field(p, name, false) : NULL;
    if (f == NULL || !decode(text, ' ', name, p->why))
        return false;
    uint64_t number;
    if (f->kind == NUMBER && units_parse_u64(text, &number))
        return store(p, f, &(cJSON){.type = cJSON_Number, .valuedouble = (double)number});
    return store(p, f, &(cJSON){.type = cJSON_String, .valuestring = text});
}

static bool parse_query(struct parser *p, char *query)
{
    for (char *next; *query != '\0'; query = next) {
        next = split(query, '&');
        if (*query != '\0' && !parse_parameter(p, query))
            return false;
    }
    if (p->q->operation == OP_KEEP && p->q->sequencer != NULL)
        p->q->operation = OP_KEPT_RENEW;
    return true;
}

/* ---- the body ---- */

/* cJSON ends a string at a NUL or a malformed \u, so a path would name another node. Invalid UTF-8
 * in its place is refused with the name of the field. */
static void spoil_nuls(char *json, size_t length)
{
    for (size_t i = 0; i < length; i++) {
        const char *at = json + i;
        uint16_t code;
        char digits[sizeof("0000")] = "";
        bool is_code = at[0] == '\\' && at[1] == 'u' && length - i >= strlen("\\u0000");
        if (is_code)
            memcpy(digits, at + 2, sizeof(digits) - 1);
        if (*at == '\0' || (is_code && (!hex_decode(digits, &code, sizeof(code)) || code == 0)))
            json[i] = '\xff';
        else if (at[0] == '\\' && at[1] == '\\')
            i++;
    }
}

static bool parse_body(struct parser *p, struct slice body)
{
    if (body.length == 0 || p->q->operation == OP_PUT)
        return true;
    char *text = memory_copy(body.data, body.length);
    spoil_nuls(text, body.length);
    cJSON *object = cJSON_ParseWithOpts(text, NULL, true);
    free(text);
    bool ok = cJSON_IsObject(object);
    if (!ok)
        problem_set(p->why, "body: must be one JSON object");
    for (const cJSON *item = ok ? object->child : NULL; ok && item != NULL; item = item->next) {
        const struct field *f = find_field(p, item->string, true);
        ok = f != NULL && store(p, f, item);
    }
    cJSON_Delete(object);
    return ok;
}

/* ---- conditions ---- */

/* A shell may have removed the quotes, and a proxy that compresses adds W/. */
static void parse_tags(const char *header, struct tags *tags)
{
    for (const char *at = header; at != NULL && *(at += strspn(at, ", \t")) != '\0';) {
        const char *end = at + strcspn(at, ", \t");
        uint64_t tag;
        at += strncmp(at, "W/", 2) == 0 ? 2 : 0;
        bool is_quoted = *at == '"' && end[-1] == '"';
        if (*at == '*' && at + 1 == end)
            tags->any = true;
        else if (tags->count < REQUEST_TAGS_MAX &&
                 units_parse_digits(at + is_quoted, &tag) == end - is_quoted)
            tags->list[tags->count++] = tag;
        else
            tags->foreign = true;
        at = end;
    }
}

bool tags_match(const struct tags *tags, uint64_t tag)
{
    for (size_t i = 0; i < tags->count; i++)
        if (tags->list[i] == tag)
            return true;
    return tags->any && tag != TAG_ABSENT;
}

/* A condition that cannot be enforced is refused, never ignored. */
static bool parse_conditions(struct parser *p, const struct request_text *text)
{
    struct tags *match = &p->q->if_match, *none = &p->q->if_none_match;
    unsigned operation = IN(p->q->operation);
    parse_tags(text->if_match, match);
    parse_tags(text->if_none_match, none);
    if (text->if_match != NULL && !(operation & WRITES))
        return problem_set(p->why, "If-Match: only PUT and DELETE of a node take it");
    if (text->if_match != NULL && (match->foreign || match->count + match->any != 1))
        return problem_set(p->why, "If-Match: must be one ETag of the node, or *");
    if (operation == IN(OP_DELETE) && tags_match(match, TAG_ABSENT))
        return problem_set(p->why, "If-Match: is the ETag of a missing node");
    if (text->if_none_match == NULL || operation & READS)
        return true;
    return (operation == IN(OP_PUT) && none->any && text->if_match == NULL) ||
           problem_set(p->why, "If-None-Match: is for reads, or as * for a PUT without If-Match");
}

/* ---- the whole ---- */

static bool check_combination(const struct parser *p)
{
    const struct request *q = p->q;
    for (size_t i = 0; i < COUNT(fields); i++)
        if (fields[i].needed & IN(q->operation) && !p->given[i])
            return problem_set(p->why, "%s: is missing", fields[i].name);
    /* The answer `lost` would tell the holder that its lock is free. */
    if (q->id != NULL && strpbrk(q->id, "/\"") != NULL)
        return problem_set(p->why, "id: must be the id of a claim, without quotes, and not a path");
    return (q->value != NULL) + q->shared + (q->limit != 0) <= 1 ||
           problem_set(p->why, "value, shared, limit: give at most one of them");
}

unsigned request_parse(const struct request_text *text, struct request *q, struct problem *why)
{
    *q = (struct request){.ttl_ms = REQUEST_TTL_MS_DEFAULT};
    struct parser p = {.q = q, .why = why};
    char *path = memory_copy(text->target, strlen(text->target));
    char *query = split(path, '?');
    unsigned status = parse_route(&p, text->method, path);
    if (status == 200 && !(parse_query(&p, query) && parse_body(&p, text->body) &&
                           parse_conditions(&p, text) && check_combination(&p)))
        status = 400;
    free(path);
    return status;
}

void request_release(struct request *q)
{
    char *texts[] = {q->path, q->id, q->value, q->note, q->sequencer, q->seen};
    for (size_t i = 0; i < COUNT(texts); i++)
        free(texts[i]);
}
