/* cron_parse.c - reads the five fields of a schedule; see cron.h. */
#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "tools/coordctl/commands/job/cron.h"

#define BLANKS " \t"
enum { NAME_LETTERS = 3, NUMBER_MAX = 9999, QUOTED_BYTES_MAX = 40, SECOND_SUNDAY = 7 };

static const struct field {
    const char *title;
    int min, max;
    const char *names; /* NAME_LETTERS for each value from `min` on */
} fields[CRON_FIELDS_COUNT] = {{"minute", 0, 59, ""},
                               {"hour", 0, 23, ""},
                               {"day of the month", 1, 31, ""},
                               {"month", 1, 12, "janfebmaraprmayjunjulaugsepoctnovdec"},
                               {"day of the week", 0, SECOND_SUNDAY, "sunmontuewedthufrisat"}};

static const struct {
    const char *name, *fields;
} aliases[] = {{"@yearly", "0 0 1 1 *"}, {"@annually", "0 0 1 1 *"}, {"@monthly", "0 0 1 * *"},
               {"@weekly", "0 0 * * 0"}, {"@daily", "0 0 * * *"},    {"@midnight", "0 0 * * *"},
               {"@hourly", "0 * * * *"}};

/* Each take function advances *at past the text that it has read. */
static bool take_char(const char **at, char wanted)
{
    bool found = **at == wanted;
    *at += found;
    return found;
}

static bool take_number(const char **at, int *ret)
{
    const char *first = *at;
    int number = 0;
    for (; **at >= '0' && **at <= '9' && number <= NUMBER_MAX; ++*at)
        number = 10 * number + (**at - '0');
    *ret = number;
    return *at != first && number <= NUMBER_MAX;
}

static bool take_value(const char **at, const struct field *f, int *ret)
{
    int value = f->min;
    for (const char *name = f->names; *name != '\0'; name += NAME_LETTERS, value++) {
        if (strncasecmp(*at, name, NAME_LETTERS) == 0) {
            *at += NAME_LETTERS;
            *ret = value;
            return true;
        }
    }
    return take_number(at, ret) && *ret >= f->min && *ret <= f->max;
}

/* Adds one element of a list to *values. Returns NULL, or a phrase that says what is wrong. */
static const char *take_range(const char **at, const struct field *f, uint64_t *values)
{
    int first = f->min, last = f->max, step = 1;
    if (!take_char(at, '*')) {
        if (!take_value(at, f, &first))
            return "has an invalid value";
        if (**at != '/')
            last = first;
        if (take_char(at, '-') && !take_value(at, f, &last))
            return "has a range with an invalid end";
    }
    if (last < first)
        return "has a range that ends before it begins";
    if (take_char(at, '/') && (!take_number(at, &step) || step == 0))
        return "has an invalid step";
    for (int value = first; value <= last; value += step)
        *values |= UINT64_C(1) << value;
    return NULL;
}

static bool parse_field(const char *word, const struct field *f, uint64_t *values,
                        char why[CRON_WHY_BYTES])
{
    const char *at = word, *fault;
    size_t length = strcspn(word, BLANKS);
    do
        fault = take_range(&at, f, values);
    while (fault == NULL && take_char(&at, ','));
    if (fault == NULL && at == word + length)
        return true;
    snprintf(why, CRON_WHY_BYTES, "the %s '%.*s' %s; its values are %d to %d%s", f->title,
             (int)(length < QUOTED_BYTES_MAX ? length : QUOTED_BYTES_MAX), word,
             fault != NULL ? fault : "has an unexpected character", f->min, f->max,
             f->names[0] != '\0' ? ", or names of three letters" : "");
    return false;
}

/* Returns the number of words, and stores where the first five begin. */
static size_t split(const char *text, const char *words[CRON_FIELDS_COUNT])
{
    size_t count = 0;
    for (text += strspn(text, BLANKS); *text != '\0'; text += strspn(text, BLANKS), count++) {
        if (count < CRON_FIELDS_COUNT)
            words[count] = text;
        text += strcspn(text, BLANKS);
    }
    return count;
}

/* Returns the five fields for which the word stands, or NULL. */
static const char *expand_alias(const char *word)
{
    size_t length = strcspn(word, BLANKS);
    for (size_t i = 0; i < sizeof(aliases) / sizeof(aliases[0]); i++)
        if (strlen(aliases[i].name) == length && strncasecmp(word, aliases[i].name, length) == 0)
            return aliases[i].fields;
    return NULL;
}

static bool has_a_date(const struct cron *c)
{
    static const int days_max[] = {31, 29, 31, 30, 31, 30, 31, 31, 30, 31, 30, 31};
    for (int month = 1; month <= 12; month++) {
        uint64_t days = (UINT64_C(2) << days_max[month - 1]) - 1;
        if ((c->values[CRON_MONTH] >> month & 1) != 0 && (c->values[CRON_DAY] & days) != 0)
            return true;
    }
    return c->takes_either_day;
}

bool cron_parse(const char *text, struct cron *ret, char why[CRON_WHY_BYTES])
{
    const char *words[CRON_FIELDS_COUNT];
    size_t count = split(text, words);
    if (count > 0 && words[0][0] == '@') {
        const char *expanded = count == 1 ? expand_alias(words[0]) : NULL;
        if (expanded == NULL) {
            snprintf(why, CRON_WHY_BYTES,
                     "'%.*s' is none of @hourly, @daily, @midnight, @weekly, @monthly, @yearly "
                     "and @annually",
                     QUOTED_BYTES_MAX, words[0]);
            return false;
        }
        count = split(expanded, words);
    }
    if (count != CRON_FIELDS_COUNT) {
        snprintf(why, CRON_WHY_BYTES,
                 "a schedule has five fields (minute, hour, day, month, weekday), but this has %zu",
                 count);
        return false;
    }
    struct cron c = {.is_fixed_time = *words[CRON_MINUTE] != '*' && *words[CRON_HOUR] != '*',
                     .takes_either_day = *words[CRON_DAY] != '*' && *words[CRON_WEEKDAY] != '*'};
    for (size_t i = 0; i < CRON_FIELDS_COUNT; i++)
        if (!parse_field(words[i], &fields[i], &c.values[i], why))
            return false;
    c.values[CRON_WEEKDAY] |= c.values[CRON_WEEKDAY] >> SECOND_SUNDAY;
    if (!has_a_date(&c)) {
        snprintf(why, CRON_WHY_BYTES, "the date never comes: none of its months has such a day");
        return false;
    }
    *ret = c;
    return true;
}

/* FNV-1a of the sets of values, each from its lowest byte on. */
uint32_t cron_fingerprint(const struct cron *c)
{
    uint32_t hash = UINT32_C(2166136261) ^ (uint32_t)c->takes_either_day;
    for (int field = 0; field < CRON_FIELDS_COUNT; field++)
        for (int shift = 0; shift < 64; shift += 8)
            hash = (hash ^ (uint8_t)(c->values[field] >> shift)) * UINT32_C(16777619);
    return hash != 0 ? hash : 1;
}
