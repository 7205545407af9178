/* test_data.c - the export format, line differences and deadlock detection. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "tests/support/runner.h"
#include "tools/common/waits.h"
#include "tools/coordctl/commands/data/hunks.h"
#include "tools/coordctl/commands/data/jsonl.h"

/* An apostrophe stands for a quotation mark. */
static bool parse(const char *text, struct nodes *n, struct problem *why)
{
    char json[512];
    snprintf(json, sizeof json, "%s", text);
    for (char *at = json; (at = strchr(at, '\'')) != NULL;)
        *at = '"';
    return jsonl_parse(json, strlen(json), n, why);
}

static void test_jsonl__lines_in_any_order_become_one_subtree(void)
{
    static const char *const paths[] = {"/", "/a", "/a/x", "/a b", "/a b/c", "/a b/c/d"};
    struct nodes n = {0};
    struct problem why;
    CU_ASSERT_TRUE_FATAL(parse("{'path':'/t/a b/c/d','content':'a\\u0000\\\\u0000','x':1}\r\n \n"
                               "{'path':'/t/a/x','content_base64':'AP8='}",
                               &n, &why));
    CU_ASSERT_EQUAL_FATAL(n.count, 6);
    nodes_move(&n, "/");
    for (size_t i = 0; i < 6; i++) {
        CU_ASSERT_STRING_EQUAL(n.items[i].path, paths[i]);
        CU_ASSERT_EQUAL(n.items[i].implied, i != 2 && i != 5);
    }
    CU_ASSERT_TRUE(item_has_value(&n.items[2], "\0\xff", 2));
    CU_ASSERT_TRUE(item_has_value(&n.items[5], "a\0\\u0000", 8));
    nodes_move(&n, "/u");
    CU_ASSERT_STRING_EQUAL(n.items[2].path, "/u/a/x");
    nodes_release(&n);
}

static void test_jsonl__a_bad_file_is_refused_with_the_cause(void)
{
    static const char *const rows[][2] = {
        {"\n", "no nodes"},
        {"{}\r{}", "not CR"},
        {" # note", "comments"},
        {"{},", "comma"},
        {"{\n}", "cut off"},
        {"\n[]", "line 2: expected one complete"},
        {"{'path':'/a','content':''}{}", "one complete"},
        {"{'content':''}", "missing"},
        {"{'path':'/a','value':'x'}", "either"},
        {"{'path':'/a','content':'','content_base64':''}", "either"},
        {"{'path':'/a','content':'','content':''}", "twice"},
        {"{'path':'/a','content':1}", "string"},
        {"{'path':'/a','content':'C:\\users'}", "hexadecimal"},
        {"\n\n{'path':'/a','content':'\xe9'}", "line 3: is not UTF-8"},
        {"{'path':'/a','content_base64':'AA'}", "base64"},
        {"{'path':'/a','content_base64':'A==='}", "base64"},
        {"{'path':'/a','content_base64':'AA==AAAA'}", "base64"},
        {"{'path':'a','content':''}", "slash"},
        {"{'path':'/a/','content':''}", "component"},
        {"{'path':'/a/../b','content':''}", "component"},
        {"{'path':'/a\\u0000b','content':''}", "control"},
        {"{'path':'/a','content':''}\n{'path':'/a','content':''}", "also on line 1"},
        {"{'path':'/a','content':'','ephemeral':true}\n{'path':'/a/b','content':''}", "children"},
    };
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        struct nodes n = {0};
        struct problem why = {""};
        CU_ASSERT_FALSE(parse(rows[i][0], &n, &why));
        CU_ASSERT_PTR_NOT_NULL(strstr(why.text, rows[i][1]));
        nodes_release(&n);
    }
}

static void test_hunks__follow_the_unified_format(void)
{
    static const char *const rows[][3] = {
        {"a\n", "a\n", ""},
        {"", "a\n", "@@ -0,0 +1,1 @@\n+a\n"},
        {"a", "a\n", "@@ -1,1 +1,1 @@\n-a\n\\ No newline at end of file\n+a\n"},
        {"x\n1\n2\n3\n4\n5\n6\n", "1\n2\n3\n4\n5\n6\ny\n",
         "@@ -1,7 +1,7 @@\n-x\n 1\n 2\n 3\n 4\n 5\n 6\n+y\n"},
        {"x\n1\n2\n3\n4\n5\n6\n7\n", "1\n2\n3\n4\n5\n6\n7\ny\n",
         "@@ -1,4 +1,3 @@\n-x\n 1\n 2\n 3\n@@ -6,3 +5,4 @@\n 5\n 6\n 7\n+y\n"},
    };
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        char *text = hunks_format(rows[i][0], rows[i][1]);
        CU_ASSERT_STRING_EQUAL(text, rows[i][2]);
        free(text);
    }
}

static void test_hunks__replace_everything_beyond_the_bound(void)
{
    char many[HUNKS_EDITS_MAX + 3] = "";
    memset(many, '\n', sizeof many - 1);
    char *text = hunks_format("a\n\nb\n", many);
    CU_ASSERT_PTR_EQUAL(strstr(text, "@@ -1,3 +1,2002 @@\n-a\n-\n-b\n+\n"), text);
    free(text);
}

static void test_graph__components_match_reachability_in_all_graphs_of_four(void)
{
    size_t wrong = 0;
    for (unsigned edges = 0; edges < 1U << 16; edges++) {
        struct graph g;
        bool reaches[4][4];
        graph_init(&g, 4);
        for (unsigned e = 0; e < 16; e++) {
            reaches[e / 4][e % 4] = (edges >> e & 1) || e / 4 == e % 4;
            if (edges >> e & 1)
                graph_link(&g, e / 4, e % 4);
        }
        for (unsigned via = 0; via < 4; via++)
            for (unsigned e = 0; e < 16; e++)
                reaches[e / 4][e % 4] |= reaches[e / 4][via] && reaches[via][e % 4];
        graph_find_components(&g);
        for (unsigned e = 0; e < 16; e++)
            wrong += (g.vertices[e / 4].component == g.vertices[e % 4].component) !=
                     (reaches[e / 4][e % 4] && reaches[e % 4][e / 4]);
        graph_release(&g);
    }
    CU_ASSERT_EQUAL(wrong, 0);
}

/* One bit for each lock and then each session. */
static unsigned deadlocked(const coord_lock_info *locks, size_t count)
{
    struct waits w;
    unsigned bits = 0;
    waits_init(&w, locks, count);
    waits_find_deadlocks(&w);
    for (size_t i = 0; i < w.graph.count; i++)
        bits |= (unsigned)waits_is_deadlocked(&w, i) << i;
    waits_release(&w);
    return bits;
}

static void test_waits__a_deadlock_is_a_lasting_cycle_of_several_sessions(void)
{
    coord_claim s[] = {{.session = 1}, {.session = 2}, {.session = 3}};
    const coord_lock_info crossed[] = {
        {.holders = s, .holders_count = 1, .waiters = s + 1, .waiters_count = 2},
        {.holders = s + 1, .holders_count = 1, .waiters = s, .waiters_count = 1}};
    coord_lock_info again = {.holders = s, .holders_count = 1, .waiters = s, .waiters_count = 2};
    CU_ASSERT_EQUAL(deadlocked(crossed, 2), 0xf); /* session 3 only waits behind it */
    CU_ASSERT_EQUAL(deadlocked(&again, 1), 0);
    again.holders_count = 2; /* two readers want to write */
    CU_ASSERT_EQUAL(deadlocked(&again, 1), 0x7);
    s[0].revoking = true;
    CU_ASSERT_EQUAL(deadlocked(crossed, 2), 0);
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_jsonl__lines_in_any_order_become_one_subtree),
        TEST(test_jsonl__a_bad_file_is_refused_with_the_cause),
        TEST(test_hunks__follow_the_unified_format),
        TEST(test_hunks__replace_everything_beyond_the_bound),
        TEST(test_graph__components_match_reachability_in_all_graphs_of_four),
        TEST(test_waits__a_deadlock_is_a_lasting_cycle_of_several_sessions),
    };
    return run_suite("data", cases, sizeof cases / sizeof cases[0], argc, argv);
}
