/* restore.c - see restore.h. The new state does not depend on this machine's clock. */
#include "coordd/byzantine/host/restore.h"

#include <inttypes.h>
#include <openssl/evp.h>
#include <stdio.h>
#include <string.h>

#include "coordd/admin/init.h"
#include "coordd/admin/new_epoch.h"
#include "coordd/admin/verify.h"
#include "coordd/byzantine/replica/members/key_set.h"
#include "coordd/host/exit_codes.h"
#include "coordd/os/clock.h"
#include "coordd/os/random.h"
#include "coordd/os/say.h"
#include "coordd/state/acl.h"
#include "coordd/state/byzantine/links.h"
#include "libcoord/base/check.h"
#include "libcoord/base/units.h"
#include "libcoord/cert/cert.h"

enum { CLOCK_SKEW_S = 60, EPOCH_AGE_S_MAX = 3600, FINGERPRINT_BYTES = 8 };
/* Raise it when a restore makes another state of the same inputs. Members that different releases
 * have restored then ignore each other. */
enum { RESTORE_RULES = 1 };

/* ---- the arguments ---- */

enum err byzantine_restore_parse(int argc, char **argv, struct byzantine_restore *ret, char *why)
{
    struct epoch_config *c = &ret->common;
    char members[SETTING_TEXT_BYTES_MAX] = "";
    bool byzantine = false, no_wait = false;
    uint64_t wait_ms = 0;
    const struct setting settings[] = {
        {.key = "FILE", .kind = SETTING_OPERAND, .value = c->file},
        {.key = "byzantine", .kind = SETTING_FLAG, .value = &byzantine},
        {.key = "dir", .kind = SETTING_PATH, .value = c->dir},
        {.key = "members", .kind = SETTING_TEXT, .value = members},
        {.key = "keys", .kind = SETTING_PATH, .value = ret->keys},
        {.key = "cell", .kind = SETTING_TEXT, .value = c->cell},
        {.key = "clone", .kind = SETTING_TEXT, .value = c->clone},
        {.key = "no_wait", .kind = SETTING_FLAG, .value = &no_wait},
        {.key = "trust_clock", .kind = SETTING_FLAG, .value = &c->trusts_clock},
        {"id", SETTING_NUMBER, false, &ret->id, 1, BFT_MEMBERS},
        {"epoch", SETTING_NUMBER, false, &ret->epoch, 1, EPOCH_MAX},
        {"wait", SETTING_DURATION, false, &wait_ms, LIMIT_SESSION_TTL_MIN_MS,
         LIMIT_SESSION_TTL_MAX_MS},
    };
    memset(ret, 0, sizeof *ret);
    if (settings_take_arguments(settings, sizeof settings / sizeof settings[0], argc, argv, why) !=
        ERR_OK)
        return ERR_INVALID;
    const char *missing = !byzantine           ? "--epoch needs --byzantine"
                          : c->dir[0] == '\0'  ? "--dir is missing"
                          : ret->id == 0       ? "--id is missing"
                          : members[0] == '\0' ? "--members is missing"
                          : c->file[0] == '\0' ? "the backup file is missing"
                          : ret->epoch == 0 ? "--epoch is missing; run `date +%s` once after the "
                                              "old servers have stopped, and give all five that"
                                            : NULL;
    if (missing != NULL)
        return settings_refuse(why, "%s", missing);
    if (no_wait && wait_ms != 0)
        return settings_refuse(why, "--wait and --no-wait cannot be combined");
    if (config_parse_members(members, ret->members, &ret->members_count, why) != ERR_OK)
        return ERR_INVALID;
    if (ret->members_count != BFT_MEMBERS || ret->members[BFT_MEMBERS - 1].id != BFT_MEMBERS)
        return settings_refuse(why,
                               "--members: a Byzantine cell has five members, with the ids 1 to 5");
    c->wait_ms = wait_ms != 0 || no_wait || c->clone[0] != '\0' ? (uint32_t)wait_ms
                                                                : LIMIT_SESSION_TTL_MAX_MS;
    if (ret->keys[0] == '\0')
        (void)snprintf(ret->keys, sizeof ret->keys, "%s/tls/members.pem", c->dir);
    return config_check_name("--clone", c->clone, why);
}

/* ---- the new state ---- */

static void hash_part(EVP_MD_CTX *digest, struct slice part)
{
    struct buffer bytes = BUFFER_INIT;
    buffer_put_slice(&bytes, part);
    CHECK(EVP_DigestUpdate(digest, bytes.data, bytes.length));
    buffer_release(&bytes);
}

static void hash_record(void *digest, struct slice key, struct slice value)
{
    hash_part(digest, key);
    hash_part(digest, value);
}

/* Sets key_set->start to a hash of all inputs that must be the same for the five members. */
static void set_start(struct key_set *key_set, const struct byzantine_restore *c, const char *name,
                      const struct state *backup)
{
    EVP_MD_CTX *digest = EVP_MD_CTX_new();
    struct buffer given = BUFFER_INIT;
    CHECK(digest != NULL && EVP_DigestInit_ex2(digest, EVP_sha256(), NULL));
    buffer_put_u8(&given, RESTORE_RULES);
    buffer_put_u64(&given, c->epoch);
    buffer_put_u64(&given, key_set->slot);
    buffer_put_u32(&given, c->common.wait_ms);
    buffer_put_u8(&given, c->common.clone[0] != '\0');
    buffer_put(&given, key_set->keys, sizeof key_set->keys);
    hash_record(digest, slice_of_string(name), buffer_slice(&given));
    state_records(backup, hash_record, digest);
    CHECK(EVP_DigestFinal_ex(digest, key_set->start.bytes, NULL));
    EVP_MD_CTX_free(digest);
    buffer_release(&given);
}

/* Checks --epoch against the backup and the clock. The backup cannot show the epochs that came
 * after it, so only the present time is sure to be above them all. */
static int check_epoch(const struct byzantine_restore *c, const struct state *state)
{
    uint64_t now_s = (uint64_t)clock_wall_ms() / 1000, data_s = state_time_ms(state) / 1000;
    uint64_t last = state_next_epoch_min(state) - 1;
    if (c->epoch <= last && last > now_s)
        return say_error(COORDD_EXIT_USAGE,
                         "the backup's epoch is ahead of this clock; if the clock is right, give "
                         "all five --trust-clock --epoch %" PRIu64
                         ", which leaves room for the lost numbers",
                         epoch_leap(last, now_s));
    if (c->epoch <= last)
        return say_error(COORDD_EXIT_USAGE,
                         "--epoch must be at least %" PRIu64 ", or numbers would be issued twice",
                         last + 1);
    if (c->common.trusts_clock)
        return COORDD_EXIT_OK;
    if (c->epoch < data_s || c->epoch > now_s + CLOCK_SKEW_S)
        return say_error(COORDD_EXIT_USAGE,
                         "--epoch must be a Unix time between that of the backup (%" PRIu64
                         ") and now (%" PRIu64 "); give --trust-clock if a clock was wrong",
                         data_s, now_s);
    if (c->epoch + EPOCH_AGE_S_MAX < now_s && c->common.clone[0] == '\0')
        return say_error(COORDD_EXIT_USAGE,
                         "--epoch is over an hour old, and that of an earlier restore would issue "
                         "numbers twice; run `date +%%s` anew for all five, or give --trust-clock "
                         "if it was taken for this restore");
    return COORDD_EXIT_OK;
}

/* Returns how long the command must wait so that the cell issues no number before the epoch's
 * second is over. The next `date +%s` is then higher. Returns 0 for --trust-clock or --clone. */
static int64_t pause_ms(const struct byzantine_restore *c)
{
    if (c->common.trusts_clock || c->common.clone[0] != '\0')
        return 0;
    return ns_max((int64_t)(c->epoch + 1) * 1000 - c->common.wait_ms - clock_wall_ms(), 0);
}

static void list_members(struct new_epoch *n, const struct byzantine_restore *c, uint64_t slot)
{
    n->identity.byzantine = true;
    n->identity.self = (uint32_t)c->id;
    n->identity.incarnation = random_incarnation();
    n->identity.members_count = c->members_count;
    memcpy(n->identity.members, c->members, sizeof n->identity.members);
    n->record.level = state_level(n->salvage.state);
    n->record.chosen = slot;
    init_list_founders(&n->identity, c->epoch, LEVEL_BOUNDS, &n->record.list);
    n->record.list.voters_slot = slot;
}

static void plan(struct new_epoch *n, const struct byzantine_restore *c,
                 const struct backup_info *info, struct key_set *key_set)
{
    bool clone = c->common.clone[0] != '\0';
    struct buffer bytes = BUFFER_INIT;
    (void)snprintf(n->identity.cell_name, sizeof n->identity.cell_name, "%.*s",
                   REPLICA_CELL_NAME_BYTES_MAX, clone ? c->common.clone : info->name);
    set_start(key_set, c, n->identity.cell_name, n->salvage.state);
    memcpy(n->identity.cell, clone ? key_set->start.bytes : info->cell, sizeof n->identity.cell);
    list_members(n, c, key_set->slot);
    n->losses =
        state_begin_epoch(n->salvage.state, &(struct epoch_terms){.epoch = c->epoch,
                                                                  .cell = n->identity.cell,
                                                                  .wait_ms = c->common.wait_ms});
    acl_close_root(n->salvage.state);
    key_set_encode(key_set, &bytes);
    state_set_key_set(n->salvage.state, buffer_slice(&bytes));
    buffer_release(&bytes);
}

/* ---- the command ---- */

static int restore(struct new_epoch *n, const struct byzantine_restore *c,
                   const struct backup_info *info, struct key_set *key_set)
{
    char why[SETTINGS_WHY_BYTES] = "", fingerprint[2 * FINGERPRINT_BYTES + 1];
    int status = epoch_config_check_cell(&c->common, c->common.file, info->cell, info->name);
    if (status == COORDD_EXIT_OK && state_key_set(n->salvage.state).length == 0)
        return say_error(COORDD_EXIT_MISMATCH,
                         "%s is a backup of a Paxos cell; restore it without --byzantine",
                         c->common.file);
    if (status != COORDD_EXIT_OK || (status = check_epoch(c, n->salvage.state)) != COORDD_EXIT_OK)
        return status;
    key_set->slot = info->slot;
    plan(n, c, info, key_set);
    const char *broken = state_check(n->salvage.state);
    if (broken != NULL)
        return say_error(COORDD_EXIT_CORRUPT, "the state is damaged: %s", broken);
    new_epoch_name_backup(&c->common, info);
    if (!info->is_plain)
        say("Warning: member %u made this backup alone, and nobody has confirmed it.",
            info->member);
    int64_t ahead_ms = pause_ms(c);
    n->begins_ns = clock_now_ns() + ms_to_ns(ahead_ms);
    if (ahead_ms > 1000)
        say("Waiting %" PRId64 " s, because the epoch is ahead of this clock.", ahead_ms / 1000);
    status =
        new_epoch_promise(n, "all writes after the backup, although they were acknowledged", NULL);
    if (status == COORDD_EXIT_OK)
        status = new_epoch_finish(n, new_epoch_write(n, false, why, sizeof why), why);
    if (status != COORDD_EXIT_OK)
        return status;
    char cell[2 * REPLICA_CELL_ID_BYTES + 1];
    hex_encode(n->identity.cell, sizeof n->identity.cell, cell);
    hex_encode(&key_set->start, FINGERPRINT_BYTES, fingerprint);
    say("Done: member %u of Byzantine cell %s (%s), epoch %" PRIu64 ".", n->identity.self, cell,
        n->identity.cell_name, c->epoch);
    say("It starts only with admitted.txt in its tls_dir: your list of users, or the line "
        "`everybody`.");
    say("Next: restore the other members. All five must print the fingerprint %s.", fingerprint);
    return status;
}

int byzantine_restore_run(const struct byzantine_restore *c, const struct store_options *storage)
{
    struct new_epoch n = {.task = "restore", .config = &c->common, .storage = storage};
    char why[SETTINGS_WHY_BYTES + CERT_WHY_BYTES] = "";
    uint8_t points[BFT_MEMBERS][BFT_KEY_BYTES];
    struct key_set key_set = {.number = 1};
    struct backup_file *file;
    enum store_result result = stage_check_unused(c->common.dir, why, sizeof why);
    if (result != STORE_OK)
        return say_error(exit_for_store(result), "%s", why);
    if (!cert_read_members(c->keys, points, why))
        return say_error(COORDD_EXIT_TLS, "%s; --keys names the members.pem of the new cell", why);
    memcpy(key_set.keys, points, sizeof key_set.keys);
    int status = verify_load_backup(c->common.file, "verify", &file, &n.salvage.state);
    if (status != COORDD_EXIT_OK)
        return status;
    status = restore(&n, c, backup_file_info(file), &key_set);
    salvage_release(&n.salvage);
    backup_file_close(file);
    return status;
}
