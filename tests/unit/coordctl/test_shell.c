/* test_shell.c - how the shell reads a line: words, paths, history, completion and encodings. */
#include <stdlib.h>
#include <string.h>

#include "tests/support/runner.h"
#include "tools/common/memory.h"
#include "tools/coordctl/shell/inner.h"
#include "tools/coordctl/shell/tab.h"

#define COUNT(array) (sizeof(array) / sizeof((array)[0]))

/* `expected` has a comma after each word. */
static void assert_words(char *const *list, const char *expected)
{
    char joined[256] = "";
    for (; *list != NULL; list++)
        snprintf(joined + strlen(joined), sizeof(joined) - strlen(joined), "%s,", *list);
    if (strcmp(joined, expected) != 0)
        fprintf(stderr, "  %s instead of %s\n", joined, expected);
    CU_ASSERT_STRING_EQUAL(joined, expected);
}

static void test_shell__quotes_join_words_and_nothing_is_expanded(void)
{
    static const char *const cases[][2] = {
        {" \t# it's a comment", ""},
        {"a  b\tc#d # e", "a,b,c#d,"},
        {"'a b'\"c d\"\\ e ''", "a bc d e,,"},
        {"$(x) `y` $Z * ~", "$(x),`y`,$Z,*,~,"},
        {"\"\\n\\x41\\\"\\$\\d\" '\\n'", "\nA\"$\\d,\\n,"},
        {"a&b a|b a<b> x; '&' \\| '>'", "a&b,a|b,a<b>,x;,&,|,>,"},
    };
    for (size_t i = 0; i < COUNT(cases); i++) {
        struct words w;
        CU_ASSERT_PTR_NULL(words_split(&w, cases[i][0]));
        assert_words(w.list, cases[i][1]);
        CU_ASSERT_FALSE(w.background);
        words_release(&w);
    }
}

static void test_shell__operators_are_no_arguments(void)
{
    struct words w;
    CU_ASSERT_PTR_NULL_FATAL(words_split(&w, "a < 'i n' b >>out& # c"));
    assert_words(w.list, "a,b,");
    CU_ASSERT_STRING_EQUAL(w.targets[ROLE_INPUT], "i n");
    CU_ASSERT_STRING_EQUAL(w.targets[ROLE_APPEND], "out");
    CU_ASSERT_TRUE(w.background);
    words_release(&w);
    CU_ASSERT_PTR_NULL_FATAL(words_split(&w, "a <<'END' | grep 'x' | wc"));
    CU_ASSERT_STRING_EQUAL(w.targets[ROLE_HERE], "END");
    CU_ASSERT_STRING_EQUAL(w.filter, " grep 'x' | wc");
    words_release(&w);
}

static void test_shell__a_malformed_line_is_refused(void)
{
    char many[2 * WORDS_COUNT_MAX + 2] = "";
    for (size_t i = 0; i + 1 < sizeof(many); i++)
        many[i] = "a "[i % 2];
    const char *const bad[] = {"'a",        "\"a\\\"",   "a\\",  "\"\\x00\"", "a >",
                               "a > b > c", "a > b | c", "a |",  "&",         "a & b",
                               "a && b",    "a ; b",     "a\rb", "\xe9",      many};
    for (size_t i = 0; i < COUNT(bad); i++) {
        struct words w;
        CU_ASSERT_PTR_NOT_NULL(words_split(&w, bad[i]));
        words_release(&w);
    }
}

static void test_shell__quoted_text_is_read_back_unchanged(void)
{
    static const char *const quotes[] = {"", "'", "\""};
    enum { PRINTABLE = '~' - ' ' + 1 };
    for (int i = 0; i < 3 * PRINTABLE * PRINTABLE; i++) {
        const char text[] = {(char)(' ' + i / 3 % PRINTABLE), (char)(' ' + i / 3 / PRINTABLE), 0};
        char *quoted = words_quote(text, quotes[i % 3][0]);
        char *line = memory_join(quotes[i % 3], quoted, quotes[i % 3]);
        struct words w;
        CU_ASSERT(words_split(&w, line) == NULL && w.count == 1 && strcmp(w.list[0], text) == 0);
        words_release(&w);
        free(line);
        free(quoted);
    }
}

static void test_shell__only_node_paths_are_resolved(void)
{
    static const char *const cases[][2] = {
        {"put -p x x", "put,-p,/a/b/x,x,"},
        {"get ../c/./d//", "get,/a/c/d,"},
        {"get ../../..", "get,/,"},
        {"get /x/...", "get,/x/...,"},
        {"ls -l", "ls,-l,/a/b,"},
        {"rm -r", "rm,-r,"},
        {"rm -r ''", "rm,-r,,"},
        {"cd -", "cd,-,"},
        {"backup x", "backup,x,"},
        {"lock x -- cat x", "lock,/a/b/x,--,cat,x,"},
        {"quota set --who x rate=1", "quota,set,--who,x,rate=1,"},
    };
    for (size_t i = 0; i < COUNT(cases); i++) {
        struct statement *s = statement_new(cases[i][0], "/a/b", &shell_builtins);
        assert_words(s->argv + 1, cases[i][1]);
        statement_free(s);
    }
}

static void test_shell__the_saved_line_ends_before_a_value(void)
{
    static const char *const cases[][2] = {
        {"get 'a b'", "get 'a b'"},
        {"put /a 'secret' -p", "put /a "},
        {"elect /a --val=secret", "elect /a --val"},
        {"resign /a --if-seq secret", "resign /a --if-seq "},
        {"check secret", "check "},
        {"put /a #secret", "put /a "},
        {"get /a # why", "get /a # why"},
        {"ptu /a secret", ""},
        {"put /a -secret", ""},
        {"put /a 'secret", ""},
        {"put /a two secrets", ""},
        {" get /a", ""},
    };
    for (size_t i = 0; i < COUNT(cases); i++) {
        struct statement *s = statement_new(cases[i][0], "/", &shell_builtins);
        CU_ASSERT_EQUAL(s->public_length, strlen(cases[i][1]));
        statement_free(s);
    }
}

static void test_shell__tab_inserts_the_common_part(void)
{
    static const char *const cases[][2] = {
        {"pw", "d "},    {"loc", "k"},        {"'step-", "down' "}, {"session k", "ill "},
        {"histo", "ry"}, {"ls -o j", "son "}, {"put --if", "-"},    {"ls > /dev/nul", "l "},
        {"# pw", ""},    {"pw\\", ""},
    };
    const struct complete_scope scope = {NULL, NULL, "/", &shell_builtins};
    for (size_t i = 0; i < COUNT(cases); i++) {
        struct completion c;
        char *text = tab_complete(&scope, cases[i][0], '\0', &c);
        CU_ASSERT_STRING_EQUAL(text, cases[i][1]);
        free(text);
        completion_release(&c);
    }
}

static void test_shell__only_local_files_start_at_home(void)
{
    static const char *const cases[][2] = {
        {"export ~/a ~/b > ~/out", "export,/~/a,/h/b,"},
        {"put a ~/b > ~/out", "put,/a,~/b,"},
        {"watch --render=~/a --template ~/b >~/out", "watch,--render=/h/a,--template,/h/b,"},
    };
    for (size_t i = 0; i < COUNT(cases); i++) {
        struct statement *s = statement_new(cases[i][0], "/", &shell_builtins);
        statement_expand_home(s, "/h");
        assert_words(s->argv + 1, cases[i][1]);
        CU_ASSERT_STRING_EQUAL(s->words.targets[ROLE_OUTPUT], "/h/out");
        statement_free(s);
    }
}

static void test_shell__a_lookalike_that_may_be_syntax_is_refused(void)
{
    static const char *const lines[] = {
        "create /a\u00a0v",         "put /a 1\u00a0#one",
        "put /a \u00abv\u00bb",     "elect /a --value=\u201cv\u201d",
        "put /a <<\u2018END\u2019", "\ufeffpwd",
        "get /a\u00a0>file",        "pwd # one\vrm /a",
    };
    for (size_t i = 0; i < COUNT(lines); i++) {
        struct statement *s = statement_new(lines[i], "/", &shell_builtins);
        CU_ASSERT(s->wrong != NULL && strstr(s->wrong, "(U+") != NULL);
        CU_ASSERT_EQUAL(s->public_length, 0);
        statement_free(s);
    }
}

static void test_shell__a_name_with_a_lookalike_stays_reachable(void)
{
    static const char *const cases[][2] = {
        {"rm /a\u00a0b", "rm,/a\u00a0b,"},
        {"create '/a\u00a0b'", "create,/a\u00a0b,"},
        {"rm /\\\u201ca\u201d", "rm,/\u201ca\u201d,"},
        {"put /a -- \u2013parents", "put,/a,--,\u2013parents,"},
        {"echo \u201chi\u201d", "echo,\u201chi\u201d,"},
        {"get /a | grep \u201cb\u201d", "get,/a,"},
    };
    for (size_t i = 0; i < COUNT(cases); i++) {
        struct statement *s = statement_new(cases[i][0], "/", &shell_builtins);
        CU_ASSERT(s->wrong == NULL && s->command != NULL);
        assert_words(s->argv + 1, cases[i][1]);
        statement_free(s);
    }
    char *quoted = words_quote("/\u201ca\u201d\u00a0", 0),
         *line = memory_join("create ", quoted, "");
    struct statement *s = statement_new(line, "/", &shell_builtins);
    CU_ASSERT_PTR_NULL(s->wrong);
    assert_words(s->argv + 1, "create,/\u201ca\u201d\u00a0,");
    statement_free(s);
    free(line);
    free(quoted);
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_shell__quotes_join_words_and_nothing_is_expanded),
        TEST(test_shell__operators_are_no_arguments),
        TEST(test_shell__a_malformed_line_is_refused),
        TEST(test_shell__quoted_text_is_read_back_unchanged),
        TEST(test_shell__only_node_paths_are_resolved),
        TEST(test_shell__only_local_files_start_at_home),
        TEST(test_shell__the_saved_line_ends_before_a_value),
        TEST(test_shell__tab_inserts_the_common_part),
        TEST(test_shell__a_lookalike_that_may_be_syntax_is_refused),
        TEST(test_shell__a_name_with_a_lookalike_stays_reachable),
    };
    return run_suite("shell", cases, COUNT(cases), argc, argv);
}
