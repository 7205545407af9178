/* settings.c - see settings.h. */
#define _GNU_SOURCE
#include "coordd/daemon/settings.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <unistd.h>

#include "coordd/daemon/settings_line.h"
#include "coordd/os/text.h"
#include "libcoord/base/check.h"
#include "libcoord/base/lookalike.h"
#include "libcoord/base/units_parse.h"
#include "libcoord/files/text_file.h"

enum {
    KEY_BYTES_MAX = 64,
    FILE_BYTES_MAX = 1024 * 1024,
    LINE_BYTES_MAX = SETTING_TEXT_BYTES_MAX + 256,
};

/* Each is given once: of two values one would be dropped without a word. */
static bool is_first(const struct setting *settings, const struct setting *s, uint64_t *given)
{
    uint64_t bit = UINT64_C(1) << (s - settings);
    bool first = (*given & bit) == 0;
    *given |= bit;
    return first;
}

/* Keys are written with underscores or dashes, in either case. */
static const struct setting *find(const struct setting *settings, size_t count, const char *key)
{
    char plain[KEY_BYTES_MAX];
    size_t length = strlen(key);
    if (length >= sizeof plain)
        return NULL;
    for (size_t i = 0; i <= length; i++)
        plain[i] = key[i] == '-' ? '_' : key[i];
    for (size_t i = 0; i < count; i++) {
        if (settings[i].kind != SETTING_OPERAND && strcasecmp(settings[i].key, plain) == 0)
            return &settings[i];
    }
    return NULL;
}

static const struct unit {
    const char *name;
    uint64_t ms;
} units[] = {{"d", 86400000}, {"h", 3600000}, {"m", 60000}, {"s", 1000}, {"ms", 1}};

static const struct unit *largest_unit(uint64_t ms)
{
    const struct unit *unit = units;
    while (ms % unit->ms != 0)
        unit++;
    return unit;
}

static enum err take_duration(const struct setting *s, const char *where, const char *key,
                              const char *value, char *why)
{
    int64_t ms;
    if (units_parse_duration_up_to(value, s->high, &ms) && (uint64_t)ms >= s->low) {
        *(uint64_t *)s->value = (uint64_t)ms;
        return ERR_OK;
    }
    const struct unit *low = largest_unit(s->low), *high = largest_unit(s->high);
    return settings_refuse(why,
                           "%s%s: expected %sa duration from %" PRIu64 "%s to %" PRIu64
                           "%s, such as 15m or 6h, not '%.64s'",
                           where, key, s->kind == SETTING_DELAY ? "never, or " : "",
                           s->low / low->ms, low->name, s->high / high->ms, high->name, value);
}

/* A mistyped name would silently become a new folder. A name that exists is taken as it is. */
static enum err check_path(const char *where, const char *key, const char *path, char *why)
{
    const char *stray = lookalike_stray(path);
    bool wants_expansion = path[0] == '~' || path[0] == '$';
    if ((stray == NULL && !wants_expansion) || access(path, F_OK) == 0)
        return ERR_OK;
    if (stray != NULL)
        return settings_refuse(why,
                               "%s%s: the name contains %s; remove it, or create the folder first",
                               where, key, stray);
    return settings_refuse(why, "%s%s: '%c' is not expanded in '%.64s'; write the full path", where,
                           key, path[0], path);
}

/* `where` and `key` name the place for the error. */
static enum err take(const struct setting *s, const char *where, const char *key, const char *value,
                     char *why)
{
    if (value[0] == '\0')
        return settings_refuse(why, "%s%s: a value is missing", where, key);
    if (s->kind == SETTING_DELAY && strcasecmp(value, "never") == 0) {
        *(uint64_t *)s->value = SETTING_NEVER;
        return ERR_OK;
    }
    if (s->kind == SETTING_DURATION || s->kind == SETTING_DELAY)
        return take_duration(s, where, key, value, why);
    if (s->kind == SETTING_PATH && check_path(where, key, value, why) != ERR_OK)
        return ERR_INVALID;
    if (s->kind == SETTING_TEXT || s->kind == SETTING_PATH || s->kind == SETTING_OPERAND) {
        if (strlen(value) >= SETTING_TEXT_BYTES_MAX)
            return settings_refuse(why, "%s%s: too long", where, key);
        memcpy(s->value, value, strlen(value) + 1);
        return ERR_OK;
    }
    if (s->kind == SETTING_FLAG) {
        *(bool *)s->value = strcmp(value, "1") == 0;
        if (*(bool *)s->value || strcmp(value, "0") == 0)
            return ERR_OK;
        return settings_refuse(why, "%s%s: expected 0 or 1, not '%.64s'", where, key, value);
    }
    uint64_t number;
    if (!units_parse_u64(value, &number) || number < s->low || number > s->high)
        return settings_refuse(
            why, "%s%s: expected a number from %" PRIu64 " to %" PRIu64 ", not '%.64s'", where, key,
            s->low, s->high, value);
    memcpy(s->value, &number, sizeof number);
    return ERR_OK;
}

static enum err take_operand(const struct setting *settings, size_t count, const char *argument,
                             uint64_t *given, char *why)
{
    bool is_option = argument[0] == '-' && argument[1] != '\0';
    for (const struct setting *s = settings; s < settings + count && !is_option; s++) {
        if (s->kind == SETTING_OPERAND && is_first(settings, s, given))
            return take(s, "", s->key, argument, why);
    }
    return settings_refuse(why, "unexpected argument '%.64s'", argument);
}

enum err settings_take_arguments(const struct setting *settings, size_t count, int argc,
                                 char **argv, char *why)
{
    uint64_t given = 0;
    CHECK(count <= SETTINGS_MAX);
    for (int i = 0; i < argc; i++) {
        char key[KEY_BYTES_MAX];
        const char *argument = argv[i];
        if (strncmp(argument, "--", 2) != 0 || argument[2] == '\0') {
            if (take_operand(settings, count, argument, &given, why) != ERR_OK)
                return ERR_INVALID;
            continue;
        }
        const char *equals = strchr(argument, '=');
        size_t length = equals == NULL ? strlen(argument + 2) : (size_t)(equals - argument) - 2;
        const struct setting *s = NULL;
        if (length < sizeof key) {
            memcpy(key, argument + 2, length);
            key[length] = '\0';
            s = find(settings, count, key);
        }
        if (s == NULL)
            return settings_refuse(why, "unknown option %.64s", argument);
        if (!is_first(settings, s, &given))
            return settings_refuse(why, "--%s is given twice", key);
        if (s->kind == SETTING_FLAG && equals != NULL)
            return settings_refuse(why, "--%s takes no value", key);
        if (s->kind == SETTING_FLAG) {
            *(bool *)s->value = true;
            continue;
        }
        /* What looks like an option is one: a value like that is written behind a "=". */
        if (equals == NULL && (++i == argc || strncmp(argv[i], "--", 2) == 0))
            return settings_refuse(why, "%s: a value is missing", argument);
        enum err e = take(s, "--", key, equals == NULL ? argv[i] : equals + 1, why);
        if (e != ERR_OK)
            return e;
    }
    return ERR_OK;
}

static enum err take_line(const struct setting *settings, size_t count, const char *path,
                          unsigned number, char *line, uint64_t *given, char *why)
{
    if (strlen(line) >= LINE_BYTES_MAX)
        return settings_refuse(why, "%s:%u: line too long", path, number);
    struct settings_line parsed;
    const char *wrong = settings_line_parse(line, &parsed), *key = parsed.key;
    if (key == NULL && wrong == NULL)
        return ERR_OK;
    if (key == NULL)
        return settings_refuse(why, "%s:%u: %s", path, number, wrong);
    const struct setting *s = find(settings, count, key);
    if (s == NULL || !s->in_file)
        return settings_refuse(
            why, "%s:%u: %s '%.64s'", path, number,
            s == NULL ? "unknown key" : "only allowed on the command line:", key);
    if (s->value == NULL)
        return settings_refuse(
            why,
            "%s:%u: %s holds for all cells of the process; give it as an option or in --config",
            path, number, key);
    if (!is_first(settings, s, given))
        return settings_refuse(why, "%s:%u: %s is given twice", path, number, key);
    char where[SETTINGS_WHY_BYTES / 2];
    (void)snprintf(where, sizeof where, "%s:%u: ", path, number);
    if (wrong != NULL)
        return settings_refuse(why, "%s%s: %s", where, key, wrong);
    if (s->kind != SETTING_PATH)
        text_normalise(parsed.value);
    else if (!parsed.quoted)
        wrong = settings_line_bare_path(parsed.value);
    if (wrong != NULL && access(parsed.value, F_OK) != 0)
        return settings_refuse(why, "%s%s: '%.64s' %s; if that is the name, put it in quotes",
                               where, key, parsed.value, wrong);
    return take(s, where, key, parsed.value, why);
}

enum err settings_read_text(const char *path, char **ret, char *why)
{
    FILE *file = fopen(path, "re");
    if (file == NULL) {
        (void)snprintf(why, SETTINGS_WHY_BYTES, "%s: %s", path, strerror(errno));
        return errno == ENOENT ? ERR_NO_NODE : ERR_INVALID;
    }
    char *bytes = check_malloc(FILE_BYTES_MAX + 1);
    size_t length = fread(bytes, 1, FILE_BYTES_MAX + 1, file);
    const struct text_file read = text_file_of(bytes, length);
    enum err e = ERR_INVALID;
    if (ferror(file))
        (void)snprintf(why, SETTINGS_WHY_BYTES, "%s: %s", path, strerror(errno));
    else if (length > FILE_BYTES_MAX)
        (void)snprintf(why, SETTINGS_WHY_BYTES, "%s: larger than %d bytes", path, FILE_BYTES_MAX);
    else if (read.bad_line != 0)
        (void)snprintf(why, SETTINGS_WHY_BYTES, "%s:%zu: " TEXT_FILE_ERROR, path, read.bad_line);
    else
        e = ERR_OK;
    if (e == ERR_OK)
        *ret = memcpy(check_calloc(read.length + 1, 1), read.text, read.length);
    free(bytes);
    (void)fclose(file);
    return e;
}

enum err settings_take_text(const struct setting *settings, size_t count, const char *path,
                            const char *text, char *why)
{
    char *copy = check_strdup(text), *rest = copy;
    uint64_t given = 0;
    enum err result = ERR_OK;
    for (unsigned number = 1; result == ERR_OK && rest != NULL; number++)
        result = take_line(settings, count, path, number, settings_line_next(&rest), &given, why);
    free(copy);
    return result;
}

enum err settings_take_file(const struct setting *settings, size_t count, const char *path,
                            char *why)
{
    char *text = NULL;
    enum err result = settings_read_text(path, &text, why);
    if (result == ERR_OK)
        result = settings_take_text(settings, count, path, text, why);
    free(text);
    return result;
}

bool settings_find_value(const char *text, const char *key, char ret[SETTING_TEXT_BYTES_MAX])
{
    char value[SETTING_TEXT_BYTES_MAX], why[SETTINGS_WHY_BYTES];
    const struct setting wanted = {
        .key = key, .kind = SETTING_TEXT, .in_file = true, .value = value};
    char *copy = check_strdup(text);
    bool is_found = false;
    for (char *rest = copy; rest != NULL;) {
        uint64_t given = 0;
        if (take_line(&wanted, 1, "", 0, settings_line_next(&rest), &given, why) == ERR_OK &&
            given != 0) {
            memcpy(ret, value, strlen(value) + 1);
            is_found = true;
        }
    }
    free(copy);
    return is_found;
}
