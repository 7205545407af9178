/* replace.c - handles an operator's request that this server attest to the end of its key set. */
#include "coordd/byzantine/replica/inner.h"
#include "coordd/contract/audit_entry.h"
#include "coordd/state/who.h"
#include "libcoord/base/address.h"

enum { POINT_UNCOMPRESSED = 4 }; /* SEC 1, section 2.3.3 */

static bool is_taken(const struct bft_replica *r, uint32_t member, const char *text)
{
    struct address wanted, other;

    for (uint32_t m = 0; m < BFT_MEMBERS; m++)
        if (m != member && address_parse(text, &wanted) &&
            address_parse(r->host.members.members[m].address, &other) &&
            !address_is_wildcard(&other) && address_matches(&wanted, &other))
            return true;
    return false;
}

static const char *error_of(const struct bft_replica *r, const Coord__V1__ReplaceKey *m)
{
    if (m->member < 1 || m->member > BFT_MEMBERS)
        return "member: a Byzantine cell has the members 1 to 5";
    if (m->key.len != BFT_KEY_BYTES || m->key.data[0] != POINT_UNCOMPRESSED)
        return "key: is not an uncompressed point of P-256";
    if (m->incarnation == 0)
        return "incarnation: is missing";
    if (is_taken(r, m->member - 1, m->address))
        return "address: another member has it";
    return key_set_check_address(slice_of_string(m->address));
}

/* Writes the audit entry for a new request. A repeat of a pending request gets none. */
static void audit(struct bft_replica *r, const char *principal, const Coord__V1__ReplaceKey *m)
{
    struct buffer entry = audit_entry_begin("", "member-replace", principal);

    audit_entry_number(&entry, "id", m->member);
    audit_entry_text(&entry, "address", m->address);
    audit_entry_end(&entry, AUDIT_CLASS_ADMIN, r->out);
}

/* Validates the request and attests to it. Returns NULL, or the reason for a refusal. */
static const char *attest(struct bft_replica *r, const char *principal,
                          const Coord__V1__ReplaceKey *m)
{
    const struct input in = {.kind = INPUT_REPLACE,
                             .key_set = m->term,
                             .member = m->member - 1,
                             .incarnation = m->incarnation,
                             .key = slice_of(m->key.data, m->key.len),
                             .address = slice_of_string(m->address)};
    const char *why = error_of(r, m);

    if (why != NULL || (why = key_set_refusal(&r->key_set, &in)) != NULL)
        return why;
    if (asking_take(r, &in))
        audit(r, principal, m);
    return NULL;
}

void replace_request(struct bft_replica *r, uint64_t stream, const char *principal,
                     const Coord__V1__ReplaceKey *m)
{
    const char *why;

    if (!who_is_operator(slice_of_string(principal)) || who_is_member(slice_of_string(principal)))
        link_execute_refuse(&r->service, stream, ERR_PERMISSION,
                            "only an operator can replace a member; see `coordctl cert user "
                            "--operator`");
    else if (!is_serving(r) || m->term > r->key_set.number)
        link_execute_refuse(&r->service, stream, ERR_UNAVAILABLE, "this server is catching up");
    else if (m->term == r->key_set.number && (why = attest(r, principal, m)) != NULL)
        link_execute_refuse(&r->service, stream, ERR_INVALID, why);
    else
        link_execute_status(&r->service, stream);
    r->reconfiguration.withholding = 0;
}
