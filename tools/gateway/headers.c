/* headers.c - refuses a request whose headers leave its body or its condition in doubt. If such a
 * header were ignored, a write would lose its condition or store wrong bytes. */
#define _GNU_SOURCE
#include <string.h>
#include <strings.h>

#include "tools/gateway/gateway.h"

struct inspection {
    struct MHD_Connection *connection;
    bool may_have_body;
    size_t lengths_count; /* Content-Length and Transfer-Encoding */
    struct problem why;
    bool ok;
};

static bool is(const char *a, const char *b)
{
    return strcasecmp(a, b) == 0;
}

/* libmicrohttpd 0.9.75 appends the second line of a folded header to the header's name. */
static bool check_name(const char *name, struct problem *why)
{
    static const char *const decisive[] = {"If-Match",       "If-None-Match",
                                           "Content-Length", "Content-Encoding",
                                           "Content-Range",  "Transfer-Encoding"};
    if (strpbrk(name, " \t:") != NULL)
        return problem_set(why, "%.200s: a header must be on one line, without a space in its name",
                           name);
    for (size_t i = 0; i < sizeof(decisive) / sizeof(decisive[0]); i++)
        if (strncasecmp(name, decisive[i], strlen(decisive[i])) == 0 && !is(name, decisive[i]))
            return problem_set(why, "%s: must be on one line", decisive[i]);
    return true;
}

static bool check_value(struct inspection *in, const char *name, const char *value)
{
    if ((is(name, "If-Match") || is(name, "If-None-Match")) &&
        strcmp(value, web_header(in->connection, name)) != 0)
        return problem_set(&in->why, "%s: is given twice", name);
    if (is(name, "Content-Range"))
        return problem_set(&in->why, "Content-Range: a node can only be written whole");
    if (in->may_have_body && is(name, "Content-Encoding") && value[0] != '\0' &&
        !is(value, "identity"))
        return problem_set(&in->why, "Content-Encoding: the gateway decodes nothing; send the body "
                                     "without this header, as it is to be stored");
    if (is(name, "Transfer-Encoding") && !is(value, "chunked"))
        return problem_set(&in->why, "Transfer-Encoding: must be chunked");
    in->lengths_count += is(name, "Content-Length") || is(name, "Transfer-Encoding");
    return in->lengths_count <= 1 ||
           problem_set(&in->why, "Content-Length, Transfer-Encoding: give only one length");
}

static enum MHD_Result inspect(void *context, enum MHD_ValueKind kind, const char *name,
                               const char *value)
{
    (void)kind;
    struct inspection *in = context;
    in->ok = check_name(name, &in->why) && check_value(in, name, value);
    return in->ok ? MHD_YES : MHD_NO;
}

bool headers_admit(struct exchange *x, const char *method)
{
    struct inspection in = {.connection = x->connection,
                            .may_have_body =
                                strcmp(method, "PUT") == 0 || strcmp(method, "POST") == 0,
                            .ok = true};
    (void)MHD_get_connection_values(x->connection, MHD_HEADER_KIND, inspect, &in);
    if (in.ok && in.lengths_count == 0 && strcmp(method, "PUT") == 0)
        in.ok = problem_set(&in.why, "Content-Length: a PUT needs it, with 0 for an empty value");
    if (!in.ok)
        answer_error(x, COORD_ERR_INVALID, in.why.text);
    return in.ok;
}
