/* login.c - see login.h. */
#define _GNU_SOURCE
#include "tools/zookeeper/sasl/login.h"

#include <string.h>

#include "tools/zookeeper/passwords.h"
#include "tools/zookeeper/sasl/cyrus.h"

enum { STEPS_MAX = 16 };

struct login {
    const char *mechanism, *service, *host, *user, *password;
};

static void answer(sasl_interact_t *questions, const struct login *l)
{
    for (sasl_interact_t *q = questions; q->id != SASL_CB_LIST_END; q++) {
        const char *text = q->id == SASL_CB_PASS ? l->password : "";
        q->result = q->id == SASL_CB_AUTHNAME ? l->user : text;
        q->len = (unsigned)strlen(q->result);
    }
}

static bool converse(struct source_server *s, sasl_conn_t *conn, const struct login *l)
{
    sasl_interact_t *questions = NULL;
    struct slice in = {0};
    const char *out = NULL;
    unsigned length = 0;
    int result;
    while ((result = sasl_client_start(conn, l->mechanism, &questions, &out, &length, NULL)) ==
           SASL_INTERACT)
        answer(questions, l);
    for (int i = 0; i < STEPS_MAX && (result == SASL_CONTINUE || result == SASL_INTERACT); i++) {
        if (result == SASL_INTERACT)
            answer(questions, l);
        else if (!source_trade_token(s, slice_of(out, length), &in))
            return false;
        result = sasl_client_step(conn, (const char *)in.data, (unsigned)in.length, &questions,
                                  &out, &length);
    }
    if (result != SASL_OK)
        return source_fail(s, EXIT_REFUSED, "%s: %s", l->mechanism, sasl_errdetail(conn));
    return length == 0 || source_trade_token(s, slice_of(out, length), &in);
}

static bool log_in(struct source_server *s, const struct login *l)
{
    sasl_conn_t *conn = NULL;
    static const sasl_callback_t answered[] = {{.id = SASL_CB_USER},
                                               {.id = SASL_CB_AUTHNAME},
                                               {.id = SASL_CB_PASS},
                                               {.id = SASL_CB_LIST_END}};
    int result = sasl_client_init(answered);
    if (result == SASL_OK)
        result = sasl_client_new(l->service, l->host, NULL, NULL, NULL, SASL_SUCCESS_DATA, &conn);
    if (result == SASL_OK)
        result = cyrus_forbid_layers(conn);
    bool passed = result == SASL_OK ? converse(s, conn, l)
                                    : source_fail(s, EXIT_REFUSED, "Cyrus SASL: %s",
                                                  sasl_errstring(result, NULL, NULL));
    sasl_dispose(&conn);
    (void)sasl_client_done();
    return passed;
}

static bool with_password(struct source_server *s, const char *path)
{
    char why[SETTINGS_WHY_BYTES] = "--sasl-file: expected one line of USER:PASSWORD";
    struct passwords file;
    if (passwords_read(path, 1, &file, why) && file.count == 1) {
        char *password = file.lines[0];
        const char *user = strsep(&password, ":");
        const struct login l = {CYRUS_DIGEST, CYRUS_SERVICE, CYRUS_DIGEST_HOST, user, password};
        (void)log_in(s, &l);
    } else {
        (void)source_fail(s, EXIT_USAGE, "%s", why);
    }
    passwords_release(&file);
    return s->status == 0;
}

bool login_run(struct source_server *s, const struct options *o)
{
    option_text principal;
    char *host = memcpy(principal, o->kerberos, sizeof principal);
    const char *service = strsep(&host, "/");
    if (host != NULL)
        return log_in(s, &(struct login){CYRUS_KERBEROS, service, host, "", ""});
    return o->sasl_file[0] == '\0' || with_password(s, o->sasl_file);
}
