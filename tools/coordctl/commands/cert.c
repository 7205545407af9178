/* cert.c - cert new, user, member, request, sign, pin, renew, revoke and show. They need no cell.
 */
#define _GNU_SOURCE
#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <time.h>
#include <unistd.h>

#include "libcoord/base/validity.h"
#include "libcoord/cert/store.h"
#include "tools/common/memory.h"
#include "tools/common/text.h"
#include "tools/coordctl/cli/command.h"
#include "tools/coordctl/cli/expiry.h"
#include "tools/coordctl/cli/output.h"
#include "tools/coordctl/commands/byzantine/user_pin.h"

static const struct option_row option_members = {.name = "members",
                                                 .kind = OPTION_IDS,
                                                 .argument = "ID,...",
                                                 .help = "the ids of the cell's members"};
static const struct option_row option_days = {
    .name = "days",
    .kind = OPTION_NUMBER,
    .argument = "N",
    .help = "days of validity (default 400), at most the CA's"};
static const struct option_row option_byzantine = {
    .name = "byzantine", .kind = OPTION_SWITCH, .help = "for a Byzantine cell: members 1 to 5"};
static const struct option_row option_ca_only = {
    .name = "ca-only",
    .kind = OPTION_SWITCH,
    .help = "no members: 'cert sign' adds those of a Byzantine cell"};
static const struct option_row option_operator = {
    .name = "operator", .kind = OPTION_SWITCH, .help = "an operator of a Byzantine cell"};
static const struct option_row option_request = {
    .name = "request",
    .kind = OPTION_TEXT,
    .argument = "FILE",
    .help = "a Byzantine cell's user brings their own key"};
static const struct option_row option_new_key = {
    .name = "new-key",
    .kind = OPTION_SWITCH,
    .help = "for the machine that replaces a member of a Byzantine cell"};
static const struct option_row option_readmit = {
    .name = "readmit", .kind = OPTION_SWITCH, .help = "admit a name again that was revoked"};
static const struct option_row option_all_members = {
    .name = "all-members",
    .kind = OPTION_SWITCH,
    .help = "in place of NAME: each member in DIR that is not revoked"};
static const struct option_row option_old_keys = {
    .name = "old-keys",
    .kind = OPTION_SWITCH,
    .help = "only those of a Byzantine member's replaced machines"};

enum {
    DAYS_MAX = CERT_CA_DAYS,
    MEMBER_NAME_BYTES = 24,
    OPERATOR_NAME_BYTES_MAX = CERT_NAME_BYTES_MAX - (sizeof "operator:" - 1),
};

#define complain(code, ...) (text_message(__VA_ARGS__), (code))

struct job {
    const struct arguments *a;
    const char *name;    /* the second operand */
    const char *request; /* of `cert sign` or --request; else NULL */
    struct cert_store store;
    struct table table;
    cJSON *array;
};

static void add_row(struct job *j, const char *folder, const struct cert_info *info,
                    const char *note)
{
    char date[32] = "";
    struct tm parts;
    if (gmtime_r(&(time_t){info->not_after}, &parts) != NULL)
        (void)strftime(date, sizeof date, "%Y-%m-%d", &parts);
    table_add(&j->table, "%s", folder);
    table_add(&j->table, "until %s", date);
    table_add(&j->table, "%s", note);
    cJSON *object = cJSON_CreateObject();
    json_add_text(object, "folder", folder);
    json_add_text(object, "name", info->name);
    json_add_text(object, "until", date);
    cJSON_AddNumberToObject(object, "days_left", (double)expiry_days_left(info->not_after));
    json_add_bool(object, "revoked", info->revoked);
    cJSON_AddItemToArray(j->array, object);
    if (j->a->format == OUTPUT_RAW)
        text_line("%s", folder);
}

/* The servers of `coordctl setup` do not read the default folder. */
static const char *folder_on_servers(const struct job *j)
{
    char *settings = memory_join(j->store.dir, "/coordd.conf", "");
    bool is_of_setup = access(settings, F_OK) == 0;
    free(settings);
    return is_of_setup ? "the tls_dir (/etc/coord)" : "DIR/tls";
}

static int issue(struct job *j, const char *name, uint64_t days)
{
    char folder[PATH_MAX], text[PATH_MAX + 32];
    struct cert_info info;
    const struct cert_order order = {.days = (uint32_t)days,
                                     .request = j->request,
                                     .new_key = option_is_set(j->a, &option_new_key),
                                     .readmit = option_is_set(j->a, &option_readmit),
                                     .is_operator = option_is_set(j->a, &option_operator)};
    if (!cert_store_issue(&j->store, name, &order, folder))
        return complain(EXIT_REFUSED, "%s", j->store.why);
    snprintf(text, sizeof text, "%s/cert.pem", folder);
    if (!cert_read(text, NULL, &info, j->store.why))
        return complain(EXIT_REFUSED, "%s", j->store.why);
    snprintf(text, sizeof text, "%s/key.pem", folder);
    if (info.member != 0 && access(text, F_OK) != 0) /* the member has made its own key */
        snprintf(text, sizeof text, "send the certificates to member %" PRIu32 ", and no key",
                 info.member);
    else if (info.member != 0)
        snprintf(text, sizeof text, "copy to %s of member %" PRIu32, folder_on_servers(j),
                 info.member);
    else if (cert_has_own_key(folder))
        snprintf(text, sizeof text, "send cert.pem and ca.pem to the user");
    else
        snprintf(text, sizeof text, "export COORD_TLS=%s", folder);
    add_row(j, folder, &info, info.is_ca ? "keep it off the servers" : text);
    return EXIT_DONE;
}

static int issue_first(struct job *j, const char *name)
{
    const struct cert_entry *old = cert_store_find(&j->store, name);
    if (old != NULL)
        return complain(EXIT_REFUSED, "%s already exists; 'coordctl cert renew' replaces it",
                        old->folder);
    return issue(j, name, option_number(j->a, &option_days));
}

static int issue_members(struct job *j, const struct member_ids *members)
{
    int code = EXIT_DONE;
    for (size_t i = 0; code == EXIT_DONE && i < members->count; i++) {
        char name[MEMBER_NAME_BYTES];
        snprintf(name, sizeof name, "member-%" PRIu32, members->list[i]);
        code = issue_first(j, name);
    }
    return code;
}

static int pin_members(struct job *j)
{
    return cert_store_pin(&j->store) ? EXIT_DONE : complain(EXIT_REFUSED, "%s", j->store.why);
}

static int make_cell(struct job *j, const struct member_ids *members)
{
    if (j->store.count > 0 || cert_store_is_pinned(&j->store))
        return complain(EXIT_REFUSED,
                        "%s already holds certificates; 'coordctl cert member' adds a member",
                        j->store.dir);
    int code = issue(j, "ca", 0);
    return code == EXIT_DONE ? issue_members(j, members) : code;
}

static int make_all(struct job *j)
{
    return make_cell(j, option_ids(j->a, &option_members));
}

static int make_five(struct job *j)
{
    j->store.byzantine = true;
    int code = make_cell(j, &(struct member_ids){.list = {1, 2, 3, 4, 5}, .count = 5});
    return code == EXIT_DONE ? pin_members(j) : code;
}

static int sign(struct job *j)
{
    j->request = j->a->operands[2];
    const struct cert_order order = {.new_key = option_is_set(j->a, &option_new_key),
                                     .request = j->request};
    uint32_t missing_count;
    if (!cert_store_admits(&j->store, j->name, &order, &missing_count))
        return complain(EXIT_REFUSED, "%s", j->store.why);
    int code = issue(j, j->name, option_number(j->a, &option_days));
    if (code != EXIT_DONE || missing_count == 0)
        return code == EXIT_DONE ? pin_members(j) : code;
    return complain(EXIT_DONE,
                    "sign %" PRIu32 " more before you send a file; the last one adds members.pem",
                    missing_count);
}

static int make_member(struct job *j)
{
    struct member_ids members = {0};
    if (!units_parse_ids(j->name, &members))
        return complain(EXIT_USAGE, "'%.64s' is not a list of distinct member ids", j->name);
    if (!cert_store_allows(&j->store, WISH_MEMBER, j->name))
        return complain(EXIT_REFUSED, "%s", j->store.why);
    return issue_members(j, &members);
}

static bool take_request(struct job *j)
{
    j->request = option_text(j->a, &option_request);
    return j->request == NULL || cert_store_allows(&j->store, WISH_REQUEST, j->name);
}

static int make_user(struct job *j)
{
    const char *wrong = cert_check_user_name(j->name);
    char *escaped = text_escape(j->name, strlen(j->name));
    if (wrong == NULL && strcmp(escaped, j->name) != 0)
        wrong = "has a control character or invalid UTF-8";
    free(escaped);
    bool is_operator = option_is_set(j->a, &option_operator);
    if (wrong == NULL && is_operator && strlen(j->name) > OPERATOR_NAME_BYTES_MAX)
        wrong = "is too long: the limit for an operator is 246 bytes";
    if (wrong != NULL)
        return complain(EXIT_USAGE, "the name '%.64s' %s", j->name, wrong);
    if (!take_request(j) || (is_operator && !cert_store_allows(&j->store, WISH_OPERATOR, j->name)))
        return complain(EXIT_REFUSED, "%s", j->store.why);
    return issue_first(j, j->name);
}

static int visit_issued(struct job *j, enum cert_visit visit, uint32_t *ret_count)
{
    if (!cert_store_issued(&j->store, j->name, visit, ret_count))
        return complain(EXIT_REFUSED, "%s", j->store.why);
    if (*ret_count > 0)
        return EXIT_DONE;
    if (visit == CERT_REVOKE_OLD_KEYS)
        return complain(EXIT_REFUSED, "%.255s has had no other key than its present one", j->name);
    return complain(EXIT_REFUSED,
                    "%s has issued no certificate for '%.255s'; NAME is a user's name "
                    "or member-N, not a folder",
                    j->store.ca, j->name);
}

static int renew(struct job *j)
{
    uint32_t count;
    bool is_ca = strcmp(j->name, "ca") == 0 && cert_store_find(&j->store, "ca") != NULL;
    bool new_key = option_is_set(j->a, &option_new_key);
    if (!take_request(j) || (new_key && !cert_store_allows(&j->store, WISH_NEW_KEY, j->name)))
        return complain(EXIT_REFUSED, "%s", j->store.why);
    int code = is_ca ? EXIT_DONE : visit_issued(j, CERT_COUNT, &count);
    if (code == EXIT_DONE && !new_key && !cert_store_allows(&j->store, WISH_RENEWAL, j->name))
        return complain(EXIT_REFUSED, "%s", j->store.why);
    if (code == EXIT_DONE)
        code = issue(j, j->name, option_number(j->a, &option_days));
    return code == EXIT_DONE && new_key ? pin_members(j) : code;
}

/* A revoked member stays out: a renewal would admit it again. */
static int renew_members(struct job *j)
{
    int code = EXIT_DONE, for_damage = EXIT_DONE;
    for (size_t i = 0; code == EXIT_DONE && i < j->store.count; i++) {
        const struct cert_entry *e = &j->store.entries[i];
        char name[MEMBER_NAME_BYTES];
        if (e->damage != NULL)
            for_damage = complain(EXIT_REFUSED, "not renewed: %s", e->damage);
        snprintf(name, sizeof name, "member-%" PRIu32, e->info.member);
        if (e->info.member == 0 || cert_store_find(&j->store, name) != e)
            continue;
        if (e->info.revoked)
            text_message("%s is revoked, and was not renewed", name);
        else
            code = issue(j, name, option_number(j->a, &option_days));
    }
    if (code == EXIT_DONE && j->table.count == 0)
        return complain(EXIT_REFUSED, "%s has no member's folder to renew", j->store.dir);
    return code != EXIT_DONE ? code : for_damage;
}

static int revoke_all(struct job *j)
{
    uint32_t count;
    bool old_keys = option_is_set(j->a, &option_old_keys);
    if (old_keys && !cert_store_allows(&j->store, WISH_OLD_KEYS, j->name))
        return complain(EXIT_REFUSED, "%s", j->store.why);
    int code = visit_issued(j, old_keys ? CERT_REVOKE_OLD_KEYS : CERT_REVOKE, &count);
    if (code != EXIT_DONE)
        return code;
    if (j->a->format == OUTPUT_JSON) {
        cJSON *object = cJSON_CreateObject();
        json_add_u64(object, "revoked_count", count);
        json_add_text(object, "crl", j->store.crl);
        json_finish(object, false, stdout);
    } else {
        text_line("revoked %" PRIu32 " certificate%s of %s; copy %s to %s of %s%s", count,
                  count == 1 ? "" : "s", j->name, j->store.crl, folder_on_servers(j),
                  j->store.byzantine ? "all five members" : "a running member",
                  cert_member_number(j->name, "member-") != 0 ? " and to each client's folder"
                                                              : "");
    }
    return EXIT_DONE;
}

static int show_entry(struct job *j, const struct cert_entry *e)
{
    if (e->damage != NULL)
        return complain(EXIT_REFUSED, "%s", e->damage);
    int64_t days = expiry_days_left(e->info.not_after);
    bool ends = validity_ends_soon(e->info.ending_since, e->info.not_after, time(NULL));
    bool early = e->info.not_before > time(NULL);
    char note[64] = "expired: renew it";
    if (days >= 0)
        snprintf(note, sizeof note, "%" PRId64 " days left%s", days, ends ? ": renew it" : "");
    add_row(j, e->folder, &e->info, e->info.revoked ? "revoked" : early ? "not yet valid" : note);
    return !e->info.revoked && (ends || early) ? EXIT_REFUSED : EXIT_DONE;
}

static int show(struct job *j)
{
    int code = EXIT_DONE;
    if (j->store.count == 0)
        return complain(EXIT_REFUSED, "%s holds no certificate", j->store.dir);
    for (size_t i = 0; i < j->store.count; i++)
        if (show_entry(j, &j->store.entries[i]) != EXIT_DONE)
            code = EXIT_REFUSED;
    return code;
}

static int open_store(struct job *j, int (*work)(struct job *j))
{
    const char *dir = j->a->operands[0];
    bool is_new = work == make_all || work == make_five;
    bool opened = cert_store_open(&j->store, dir, is_new);
    if (!opened)
        text_message("%s", j->store.why);
    if (is_new || work == show || access(j->store.ca, F_OK) == 0 || errno != ENOENT ||
        j->store.ca[0] == '\0')
        return opened ? EXIT_DONE : EXIT_REFUSED;
    return complain(EXIT_REFUSED,
                    "%s has no folder ca; the first operand is the directory that 'cert new' made",
                    dir);
}

static int run(struct cell *cell, const struct arguments *a, int (*work)(struct job *j))
{
    (void)cell;
    if (option_number(a, &option_days) > DAYS_MAX)
        return complain(EXIT_USAGE, "--days: the limit is %d", DAYS_MAX);
    cJSON *object = cJSON_CreateObject();
    struct job j = {
        .a = a, .name = a->operands[1], .array = cJSON_AddArrayToObject(object, "certificates")};
    table_init(&j.table, 3);
    int was_dumpable = prctl(PR_GET_DUMPABLE);
    (void)prctl(PR_SET_DUMPABLE, 0); /* a core file would hold the CA's key */
    int code = open_store(&j, work);
    if (code == EXIT_DONE)
        code = work(&j);
    cert_store_close(&j.store);
    (void)prctl(PR_SET_DUMPABLE, was_dumpable);
    if (a->format == OUTPUT_TABLE)
        table_print(&j.table, stdout);
    if (a->format == OUTPUT_JSON && j.table.count > 0)
        json_finish(object, false, stdout);
    else
        cJSON_Delete(object);
    table_release(&j.table);
    return code;
}

static int certs_new(struct cell *cell, const struct arguments *a)
{
    bool has_members = option_ids(a, &option_members)->count > 0;
    if (option_is_set(a, &option_ca_only))
        return has_members ? complain(EXIT_USAGE, "cert new: give either --ca-only or --members")
                           : run(cell, a, make_all);
    if (!option_is_set(a, &option_byzantine))
        return has_members ? run(cell, a, make_all)
                           : complain(EXIT_USAGE, "cert new: --members is missing");
    if (has_members)
        return complain(EXIT_USAGE,
                        "cert new: a Byzantine cell has the members 1 to 5; omit --members");
    return run(cell, a, make_five);
}

static int certs_user(struct cell *cell, const struct arguments *a)
{
    return run(cell, a, make_user);
}

static int certs_member(struct cell *cell, const struct arguments *a)
{
    return run(cell, a, make_member);
}

static int certs_request(struct cell *cell, const struct arguments *a)
{
    char text[PATH_MAX + CERT_WHY_BYTES];
    (void)cell;
    if (!cert_request(a->operands[0], text))
        return complain(EXIT_REFUSED, "%s", text);
    snprintf(text, sizeof text, "%s/request.pem", a->operands[0]);
    if (a->format == OUTPUT_JSON) {
        cJSON *object = cJSON_CreateObject();
        json_add_text(object, "request", text);
        json_finish(object, false, stdout);
    } else {
        text_line("%s%s", text,
                  a->format == OUTPUT_RAW ? "" : "  send it to the CA; key.pem stays here");
    }
    return EXIT_DONE;
}

static int certs_sign(struct cell *cell, const struct arguments *a)
{
    return run(cell, a, sign);
}

static int certs_renew(struct cell *cell, const struct arguments *a)
{
    bool has_name = a->operands_count > 1;
    if (!option_is_set(a, &option_all_members))
        return has_name ? run(cell, a, renew)
                        : complain(EXIT_USAGE, "cert renew: NAME or --all-members is missing");
    if (has_name || option_is_set(a, &option_new_key))
        return complain(EXIT_USAGE, "cert renew: --all-members takes no NAME and no --new-key");
    if (option_text(a, &option_request) != NULL || option_is_set(a, &option_readmit))
        return complain(EXIT_USAGE,
                        "cert renew: --all-members takes no --request and no --readmit");
    return run(cell, a, renew_members);
}

static int certs_revoke(struct cell *cell, const struct arguments *a)
{
    return run(cell, a, revoke_all);
}

static int certs_show(struct cell *cell, const struct arguments *a)
{
    return run(cell, a, show);
}

static const struct command rows[] = {
    {.name = "cert new",
     .summary = "make a CA and the members' certificates",
     .details = "Creates DIR/ca and a folder DIR/member-N for each member. Replaces nothing.\n",
     .example = "cert new certs --members 1,2,3,4,5",
     .form = {.operands = "DIR",
              .operands_min = 1,
              .operands_max = 1,
              .options = {&option_members, &option_byzantine, &option_ca_only, &option_days}},
     .is_local = true,
     .run = certs_new},
    {.name = "cert user",
     .summary = "make a certificate for a person or a service",
     .details = "NAME is the principal in access lists: alice, shop/web, or a URI such as\n"
                "spiffe://example.org/web. Prints the folder to put in COORD_TLS.\n",
     .example = "cert user certs alice",
     .form = {.operands = "DIR NAME",
              .operands_min = 2,
              .operands_max = 2,
              .options = {&option_operator, &option_request, &option_readmit, &option_days}},
     .is_local = true,
     .run = certs_user},
    {.name = "cert member",
     .summary = "make a certificate for a member that joins later",
     .details = "'member add' and 'member replace' print the new member's id.\n",
     .example = "cert member certs 6",
     .form =
         {.operands = "DIR ID", .operands_min = 2, .operands_max = 2, .options = {&option_days}},
     .is_local = true,
     .run = certs_member},
    {.name = "cert request",
     .summary = "make a key for a Byzantine cell, and a request for the CA",
     .details = "The member's party or the user runs it. It keeps a key.pem that DIR has.\n",
     .example = "cert request tls",
     .form = {.operands = "DIR", .operands_min = 1, .operands_max = 1},
     .is_local = true,
     .run = certs_request},
    {.name = "cert sign",
     .summary = "make a Byzantine member's certificate from its request",
     .details = "NAME is member-N. FILE is from 'cert request', or any PKCS #10 request for a key\n"
                "of P-256; only its key is used. The fifth member completes members.pem.\n",
     .example = "cert sign certs member-1 request.pem",
     .form = {.operands = "DIR NAME FILE",
              .operands_min = 3,
              .operands_max = 3,
              .options = {&option_new_key, &option_days}},
     .is_local = true,
     .run = certs_sign},
    {.name = "cert pin",
     .summary = "print a user's line for a Byzantine cell's admitted.txt",
     .details = "DIR is the user's own folder, with cert.pem and key.pem. The line has the role,\n"
                "the name, and the SHA-256 of the public key.\n",
     .example = "cert pin certs/alice",
     .form = {.operands = "DIR", .operands_min = 1, .operands_max = 1},
     .is_local = true,
     .run = user_pin_print},
    {.name = "cert renew",
     .summary = "replace a certificate: same name, new key",
     .details = "NAME is a user's, member-N, or ca; the CA keeps its key. The old certificate\n"
                "stays valid until it expires or is revoked. A revoked name is refused without\n"
                "--readmit. A member of a Byzantine cell keeps its key, and so does a user whose\n"
                "key came from --request.\n",
     .example = "cert renew certs member-1",
     .form = {.operands = "DIR [NAME]",
              .operands_min = 1,
              .operands_max = 2,
              .options = {&option_all_members, &option_new_key, &option_request, &option_readmit,
                          &option_days}},
     .is_local = true,
     .run = certs_renew},
    {.name = "cert revoke",
     .summary = "revoke all certificates of a name",
     .details = "Writes DIR/crl.pem, and a copy into the members' folders in DIR. It takes effect\n"
                "in the whole cell when one running member gets a copy. In a Byzantine cell each\n"
                "member needs a copy.\n",
     .example = "cert revoke certs alice",
     .form = {.operands = "DIR NAME",
              .operands_min = 2,
              .operands_max = 2,
              .options = {&option_old_keys}},
     .is_local = true,
     .run = certs_revoke},
    {.name = "cert show",
     .summary = "show how long certificates remain valid",
     .details = "Exits with 1 if one that is not revoked is in the last quarter of its life, and\n"
                "has fewer than 30 days left.\n",
     .example = "cert show certs",
     .form = {.operands = "DIR", .operands_min = 1, .operands_max = 1},
     .is_local = true,
     .run = certs_show},
};

const struct topic topic_cert = TOPIC("Certificate", rows);
