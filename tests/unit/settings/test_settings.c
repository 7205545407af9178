/* Settings from a command line and from a file; what is wrong is named. */
#define _GNU_SOURCE
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <uchar.h>
#include <unistd.h>

#include "coordd/daemon/settings.h"
#include "tests/support/runner.h"

static char text[SETTING_TEXT_BYTES_MAX], private_text[SETTING_TEXT_BYTES_MAX];
static uint64_t number;
static char why[SETTINGS_WHY_BYTES];

static const struct setting settings[] = {
    {.key = "listen_on", .kind = SETTING_TEXT, .in_file = true, .value = text},
    {.key = "config", .kind = SETTING_TEXT, .value = private_text},
    {"count", SETTING_NUMBER, true, &number, 5, 500},
    {.key = "folder", .kind = SETTING_PATH, .in_file = true, .value = text},
    {"every", SETTING_DURATION, true, &number, 1000, 7200000},
};
enum { COUNT = sizeof settings / sizeof settings[0], WORDS_MAX = 8 };

static void reset(void)
{
    text[0] = private_text[0] = why[0] = '\0';
    number = 0;
}

/* Words separated by blanks. */
static enum err take_words(const char *line)
{
    char copy[256], *words[WORDS_MAX];
    int count = 0;
    reset();
    (void)snprintf(copy, sizeof copy, "%s", line);
    char *rest = NULL;
    for (char *w = strtok_r(copy, " ", &rest); w != NULL; w = strtok_r(NULL, " ", &rest))
        words[count++] = w;
    return settings_take_arguments(settings, COUNT, count, words, why);
}

static enum err take_bytes(const void *content, size_t length)
{
    char path[] = "/tmp/coord-settings-XXXXXX";
    reset();
    int fd = mkstemp(path);
    CU_ASSERT_TRUE_FATAL(fd >= 0);
    CU_ASSERT_EQUAL(write(fd, content, length), (ssize_t)length);
    (void)close(fd);
    enum err e = settings_take_file(settings, COUNT, path, why);
    (void)unlink(path);
    return e;
}

static enum err take_text(const char *content)
{
    return take_bytes(content, strlen(content));
}

static void test_settings__options_take_a_value_in_two_ways(void)
{
    CU_ASSERT_EQUAL(take_words("--listen-on a:1 --count=7"), ERR_OK);
    CU_ASSERT_STRING_EQUAL(text, "a:1");
    CU_ASSERT_EQUAL(number, 7);
    CU_ASSERT_EQUAL(take_words("--listen_on=a=b --count 500"), ERR_OK);
    CU_ASSERT_STRING_EQUAL(text, "a=b");
    CU_ASSERT_EQUAL(take_words(""), ERR_OK);
}

static void expect_words_refused(const char *line, const char *says)
{
    CU_ASSERT_EQUAL(take_words(line), ERR_INVALID);
    CU_ASSERT_PTR_NOT_NULL(strstr(why, says));
}

static void test_settings__wrong_options_are_named(void)
{
    expect_words_refused("--nonsense 1", "--nonsense");
    expect_words_refused("count 7", "count");
    expect_words_refused("--", "--");
    expect_words_refused("--count", "--count: a value is missing");
    expect_words_refused("--count x", "--count: expected a number from 5 to 500, not 'x'");
    expect_words_refused("--count 4", "--count: expected a number");
    expect_words_refused("--count 501", "--count: expected a number");
    expect_words_refused("--count -6", "--count: expected a number");
    expect_words_refused("--count 6x", "--count: expected a number");
    expect_words_refused("--count=", "--count: a value is missing");
    expect_words_refused("--listen-on=", "--listen-on: a value is missing");
    expect_words_refused("--listen-on --count 7", "--listen-on: a value is missing");
    expect_words_refused("--count --listen-on", "--count: a value is missing");
    expect_words_refused("--count 7 --count=8", "--count is given twice");
    expect_words_refused("--listen_on a --listen-on b", "--listen-on is given twice");
    expect_words_refused("--count 99999999999999999999999", "--count: expected a number");
}

static void test_settings__a_file_holds_keys_comments_and_blanks(void)
{
    CU_ASSERT_EQUAL(take_text("# a comment\n\n  listen_on =  [::1]:7  \n\tcount=9"), ERR_OK);
    CU_ASSERT_STRING_EQUAL(text, "[::1]:7");
    CU_ASSERT_EQUAL(number, 9);
    CU_ASSERT_EQUAL(take_text("listen-on = with = signs\r\n"), ERR_OK);
    CU_ASSERT_STRING_EQUAL(text, "with = signs");
    CU_ASSERT_EQUAL(take_text(""), ERR_OK);
}

static void expect_file_refused(const char *content, const char *says)
{
    CU_ASSERT_EQUAL(take_text(content), ERR_INVALID);
    CU_ASSERT_PTR_NOT_NULL(strstr(why, says));
}

static void test_settings__wrong_lines_are_named_with_their_number(void)
{
    expect_file_refused("count = 9\ncolour = blue\n", ":2: unknown key 'colour'");
    expect_file_refused("\n\ncount\n", ":3: expected key = value");
    expect_file_refused("count = 3\n", ":1: count: expected a number from 5 to 500, not '3'");
    expect_file_refused("config = x\n", ":1: only allowed on the command line: 'config'");
    expect_file_refused(" = x\n", ":1: unknown key ''");
    expect_file_refused("count = 7\n\ncount = 7\n", ":3: count is given twice");
    expect_file_refused("listen_on =\n", ":1: listen_on: a value is missing");
    static char large[3 * SETTING_TEXT_BYTES_MAX];
    memset(large, 'a', sizeof large - 1);
    expect_file_refused(large, ":1: line too long");
    memcpy(large, "listen_on = ", 12);
    large[SETTING_TEXT_BYTES_MAX + 12] = '\0';
    expect_file_refused(large, ":1: listen_on: too long");
}

static void expect_both_read(const void *content, size_t length)
{
    CU_ASSERT_EQUAL(take_bytes(content, length), ERR_OK);
    CU_ASSERT_STRING_EQUAL(text, "a:1");
    CU_ASSERT_EQUAL(number, 9);
}

static void test_settings__a_path_may_contain_a_hash_sign(void)
{
    CU_ASSERT_EQUAL(take_text("listen_on = unix:/run/cell#1/#s"), ERR_OK);
    CU_ASSERT_STRING_EQUAL(text, "unix:/run/cell#1/#s");
    CU_ASSERT_EQUAL(take_text("listen_on = unix:/run/cell#1\t# comment"), ERR_OK);
    CU_ASSERT_STRING_EQUAL(text, "unix:/run/cell#1");
    CU_ASSERT_EQUAL(take_text("listen_on = a:1#see /etc/hosts"), ERR_OK);
    CU_ASSERT_STRING_EQUAL(text, "a:1");
}

static void test_settings__common_spellings_give_the_same_values(void)
{
    static const char *const files[] = {
        "listen_on = a:1 # it's = here\ncount = 9#nine",
        "listen_on = \"a:1\" # \"b\"\ncount = '9'",
        "Listen_On = a:1\nCOUNT = 9",
        "listen_on\u00a0=\u202fa:1\u200b\n\u00a0\ncount = \u201c9\u201d",
        "\ufefflisten_on = a:1\r\ncount = 9\r\n",
        "# comment\rlisten_on = a:1\rcount = 9\r",
    };
    for (size_t i = 0; i < sizeof files / sizeof files[0]; i++)
        expect_both_read(files[i], strlen(files[i]));
    CU_ASSERT_EQUAL(take_text("listen_on = '\u00e0 # b'"), ERR_OK);
    CU_ASSERT_STRING_EQUAL(text, "\u00e0 # b");
    expect_file_refused("\r\n\r\ncount = \"9", ":3: count: quotes must enclose");
    expect_file_refused("count = \"9\"9", ":1: count: quotes must enclose");
    expect_file_refused("count = # 9", ":1: count: a value is missing");
    expect_file_refused("count = 1\u00a000", "not '1 00'");
}

static void test_settings__another_encoding_and_binary_are_refused(void)
{
    static const char16_t wide[] = u"\ufefflisten_on = a:1 # \u20ac\r\ncount = 9\r\n";
    CU_ASSERT_EQUAL(take_bytes(wide, sizeof wide - sizeof wide[0]), ERR_INVALID);
    CU_ASSERT_PTR_NOT_NULL(strstr(why, "'iconv -f ENCODING -t UTF-8 FILE >NEW'"));
    expect_file_refused("count = 9\n# caf\xe9\n", ":2: is not UTF-8 text");
    static const char binary[] = "count = 9\0 9";
    CU_ASSERT_EQUAL(take_bytes(binary, sizeof binary - 1), ERR_INVALID);
    CU_ASSERT_PTR_NOT_NULL(strstr(why, ":1: is not UTF-8 text"));
    CU_ASSERT_EQUAL(settings_take_file(settings, COUNT, "/dev/zero", why), ERR_INVALID);
    CU_ASSERT_PTR_NOT_NULL(strstr(why, "larger than"));
}

static void test_settings__a_missing_file_is_told_apart(void)
{
    CU_ASSERT_EQUAL(settings_take_file(settings, COUNT, "/nonexistent/x", why), ERR_NO_NODE);
    CU_ASSERT_PTR_NOT_NULL(strstr(why, "/nonexistent/x"));
    CU_ASSERT_EQUAL(settings_take_file(settings, COUNT, "/", why), ERR_INVALID);
}

static void test_settings__a_duration_may_have_several_parts(void)
{
    CU_ASSERT_EQUAL(take_words("--every 1h30m"), ERR_OK);
    CU_ASSERT_EQUAL(number, 5400000);
    expect_words_refused("--every 2h1ms", "from 1s to 2h");
    expect_words_refused("--every 0", "from 1s to 2h");
}

static void test_settings__a_path_is_read_as_it_was_meant(void)
{
    static const char *const cases[][2] = {
        {"; first\nfolder = /no/b ; the other disk", "/no/b"},
        {"folder = '/no/b' ;x", "/no/b"},
        {"folder = /no/b\u00a0// x", "/no/b"},
        {"// x\u2028folder = /no/a;b", "/no/a;b"},
        {"folder = \"/no/a ; b\u00a0c\"", "/no/a ; b\u00a0c"},
        {"folder = /no/a\u00a0b\u200b", "/no/a b"},
        {"folder = /no/team\u2019s", "/no/team\u2019s"},
        {"folder = '/no/team\u2019s'", "/no/team\u2019s"},
        {"folder = \u2018/no/team\u2019s\u2019 # x", "/no/team\u2019s"},
        {"folder = \u00ab\u00a0/no/b\u00a0\u00bb", "/no/b"},
    };
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        CU_ASSERT_EQUAL(take_text(cases[i][0]), ERR_OK);
        CU_ASSERT_STRING_EQUAL(text, cases[i][1]);
    }
}

static void test_settings__a_doubtful_path_is_refused_unless_it_exists(void)
{
    expect_file_refused("folder = /no/b; disk", "comment");
    expect_file_refused("folder = /no/b# disk", "comment");
    expect_file_refused("folder = /no/b;", "ends with a punctuation mark");
    expect_file_refused("folder => /no/b", "starts with a punctuation mark");
    expect_file_refused("folder = /no/\u200bb", "invisible");
    expect_file_refused("folder = ~/b", "'~' is not expanded");
    expect_file_refused("folder = \"$HOME/b\"", "'$' is not expanded");
    expect_words_refused("--folder /no/b\r", "carriage return");
    expect_words_refused("--folder /no/b\u00a0--count=7", "no-break space");
    expect_words_refused("--folder \u201c/no/b\u201d", "typographic quote");

    char option[] = "--folder=/tmp/coord-settings-XXXXXX\u00a0", *path = strchr(option, '/');
    int fd = mkstemps(path, 2);
    CU_ASSERT_TRUE_FATAL(fd >= 0);
    CU_ASSERT_EQUAL(take_words(option), ERR_OK);
    CU_ASSERT_STRING_EQUAL(text, path);
    (void)close(fd);
    (void)unlink(path);
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_settings__options_take_a_value_in_two_ways),
        TEST(test_settings__wrong_options_are_named),
        TEST(test_settings__a_file_holds_keys_comments_and_blanks),
        TEST(test_settings__wrong_lines_are_named_with_their_number),
        TEST(test_settings__a_path_may_contain_a_hash_sign),
        TEST(test_settings__common_spellings_give_the_same_values),
        TEST(test_settings__another_encoding_and_binary_are_refused),
        TEST(test_settings__a_missing_file_is_told_apart),
        TEST(test_settings__a_duration_may_have_several_parts),
        TEST(test_settings__a_path_is_read_as_it_was_meant),
        TEST(test_settings__a_doubtful_path_is_refused_unless_it_exists),
    };
    return run_suite("settings", cases, sizeof cases / sizeof cases[0], argc, argv);
}
