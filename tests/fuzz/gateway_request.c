/* gateway_request.c - a request to the HTTP gateway. Its method, target, If-Match and If-None-Match
 * take a line each, and the body follows. */
#include <stdlib.h>
#include <string.h>

#include "libcoord/base/utf8.h"
#include "tests/fuzz/fuzz.h"
#include "tools/gateway/request.h"

static char *take_line(struct slice *rest)
{
    const uint8_t *end = rest->length > 0 ? memchr(rest->data, '\n', rest->length) : NULL;
    if (end == NULL)
        return check_strdup("");
    struct slice line = slice_of(rest->data, (size_t)(end - rest->data));
    *rest = slice_of(end + 1, rest->length - line.length - 1);
    return fuzz_text(line);
}

/* What the handlers rely on. */
static void check_request(const struct request_text *text, const struct request *q)
{
    enum operation o = q->operation;
    if (o == OP_RENEW || o == OP_RELEASE)
        DEMAND(q->id != NULL);
    else if (o == OP_KEPT_RENEW || o == OP_KEPT_RELEASE || o == OP_CHECK || o == OP_ONCE_CHECK ||
             o == OP_ONCE_RECORD)
        DEMAND(q->sequencer != NULL);
    else if (o != OP_READY && o != OP_OPENAPI)
        DEMAND(q->path[0] == '/' && utf8_is_text(q->path, strlen(q->path)) &&
               strstr(q->path, "//") == NULL && strstr(q->path, "/../") == NULL);
    DEMAND(q->ttl_ms >= REQUEST_TTL_MS_MIN && q->ttl_ms <= REQUEST_TTL_MS_MAX);
    DEMAND(q->wait_ms >= 0 && q->wait_ms <= REQUEST_WAIT_MS_MAX);
    DEMAND((text->if_match != NULL) == (q->if_match.any || q->if_match.count == 1));
    if (strcmp(text->method, "GET") == 0)
        DEMAND(o == OP_GET || o == OP_CHILDREN || o == OP_LEADER || o == OP_HOLDERS ||
               o == OP_CHECK || o == OP_READY || o == OP_OPENAPI);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct slice rest = slice_of(data, size);
    char *lines[4];
    for (size_t i = 0; i < 4; i++)
        lines[i] = take_line(&rest);
    const struct request_text text = {lines[0], lines[1], lines[2][0] != '\0' ? lines[2] : NULL,
                                      lines[3][0] != '\0' ? lines[3] : NULL, rest};
    struct request q;
    struct problem why = {""};
    unsigned status = request_parse(&text, &q, &why);
    if (status == 200)
        check_request(&text, &q);
    else
        DEMAND(status / 100 == 4 && strchr(why.text, ':') != NULL);
    request_release(&q);
    for (size_t i = 0; i < 4; i++)
        free(lines[i]);
    return 0;
}
