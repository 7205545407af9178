/* command_check.c - is a command well-formed, and within the limits?
 *
 * The same judgement twice: before ordering by what no cell could ever allow,
 * and when applied by the limits in the state. It looks at the command alone, so
 * it can never refuse what an entry in flight would make right. */
#include <stdio.h>

#include "coordd/state/commands/family.h"
#include "coordd/state/path.h"
#include "coordd/state/sequencer.h"
#include "coordd/state/text.h"

enum err check_content(ProtobufCBinaryData content, const struct checking *k)
{
    if (content.len > k->limits->content_bytes)
        return no(k, ERR_TOO_LARGE, "content: too large");
    return ERR_OK;
}

enum err check_sequencer(const char *text, const struct checking *k)
{
    struct sequencer parsed;
    if (*text != '\0' && !sequencer_parse(slice_of_string(text), &parsed))
        return no(k, ERR_INVALID, "sequencer: not of the form cell:instance:mode:generation:path");
    return ERR_OK;
}

enum err check_path(const char *path, const struct checking *k)
{
    return path_check(slice_of_string(path), k->limits, &k->refusal->why);
}

enum err check_session_id(uint64_t session, const struct checking *k)
{
    return session == 0 ? no(k, ERR_INVALID, "session: 0") : ERR_OK;
}

static inline enum err check_session(const Coord__V1__Command *c, const struct checking *k)
{
    if (c->session == 0 && command_traits(c)->session == SESSION_REQUIRED)
        return no(k, ERR_INVALID, "session: this needs one");
    if (c->session != 0 && command_traits(c)->session == SESSION_FORBIDDEN)
        return no(k, ERR_INVALID, "session: this is not asked within one");
    if (c->session != 0 && c->seq == 0)
        return no(k, ERR_INVALID, "seq: 0 in a session");
    if (c->session != 0 && c->lowest > c->seq)
        return no(k, ERR_INVALID, "lowest: above seq");
    return ERR_OK;
}

static enum err check_frame(const Coord__V1__Command *c, const struct checking *k)
{
    if (has_unknown(&c->base))
        return no(k, ERR_UNSUPPORTED, "op: has an unknown field");
    /* Every choice of `op` is a message, so any of the union's pointers will do. */
    if (!command_is_known(c) || c->create == NULL)
        return no(k, ERR_INVALID, "op: none that is known");
    if (has_unknown(&c->create->base))
        return no(k, ERR_UNSUPPORTED, "op: has an unknown field");
    struct slice principal = slice_of_string(c->principal);
    if (principal.length > STATE_PRINCIPAL_BYTES_MAX)
        return no(k, ERR_TOO_LARGE, "principal: too long");
    if (!text_is_utf8(principal))
        return no(k, ERR_INVALID, "principal: not UTF-8");
    return ERR_OK;
}

enum err command_check(const Coord__V1__Command *c, const struct limits *limits,
                       struct refusal *refusal)
{
    const struct checking k = {c, limits, refusal};
    enum err e = check_frame(c, &k);
    if (e != ERR_OK)
        return e;
    e = check_session(c, &k);
    return e != ERR_OK ? e : command_kind(c)->check(c->create, &k);
}

enum err state_check_command(const Coord__V1__Command *command, char *why, size_t why_bytes)
{
    struct refusal refusal = {.why = ""};
    enum err e = command_check(command, &limits_hard, &refusal);
    if (e != ERR_OK && refusal.part > 0)
        snprintf(why, why_bytes, "part %u: %s", (unsigned)refusal.part, refusal.why);
    else if (e != ERR_OK)
        snprintf(why, why_bytes, "%s", refusal.why);
    return e;
}
