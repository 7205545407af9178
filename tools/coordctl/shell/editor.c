/* editor.c - the prompt and line editing. libedit is loaded here, so single commands and scripts
 * neither need it nor pay for it. It gets its keys from read_key, which also reports news. */
#define _GNU_SOURCE
#include <fcntl.h>
#include <histedit.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <termios.h>
#include <unistd.h>
#include <wchar.h>
#include <wctype.h>

#include "tools/common/memory.h"
#include "tools/common/text.h"
#include "tools/common/width.h"
#include "tools/coordctl/cli/input.h"
#include "tools/coordctl/shell/history.h"
#include "tools/coordctl/shell/inner.h"
#include "tools/coordctl/shell/keys.h"
#include "tools/coordctl/shell/screen.h"
#include "tools/coordctl/shell/tab.h"

#include "libcoord/src/io/symbols.h"

#define FUNCTIONS(X) \
    X(el_init)       \
    X(el_end)        \
    X(el_gets)       \
    X(el_set)        \
    X(el_wset)       \
    X(el_get)        \
    X(el_wline)      \
    X(el_line) X(el_insertstr) X(el_resize) X(el_source) X(history_init) X(history_end) X(history)

static struct {
    FUNCTIONS(SYMBOL_POINTER)
} libedit;

/* Tells libedit that the text takes no room. */
#define UNSEEN(text) "\1" text "\1"

enum { REPLACEMENT_CHARACTER = 0xfffd };

struct editor {
    struct shell *shell; /* borrowed: it owns the editor */
    EditLine *line;      /* owned */
    History *history;    /* owned */
    FILE *out;
    char *prompt; /* owned */
    size_t prompt_width;
    bool continues; /* a here-document is being read */
    bool is_shown;
    bool got_invalid_key; /* it is shown as the replacement character */
    struct keys keys;
    bool brackets_on;
    bool edits;           /* ~/.editrc may turn editing off */
    int terminal;         /* owned; a command may redirect standard input */
    struct termios modes; /* of the terminal at the start, for commands that read it */
    bool lent_with_input; /* the terminal cuts no line while an earlier one is unread */
    size_t line_bytes;    /* read for the current line */
};

static struct editor *editor_of(EditLine *line)
{
    void *editor = NULL;
    libedit.el_get(line, EL_CLIENTDATA, &editor);
    return editor;
}

static char *make_prompt(const struct editor *e, bool colours)
{
    struct shell *sh = e->shell;
    if (e->continues)
        return memory_join("> ", "", "");
    struct link_news news = link_news(sh);
    char *raw =
        memory_join(news.cell_name[0] != '\0' ? news.cell_name : "coord", ":", sh->directory);
    char *place = text_escape(raw, strlen(raw)), *prompt, locks[UNITS_TIME_BYTES] = "";
    if (sh->held_count > 0)
        snprintf(locks, sizeof(locks), ", %zu lock%s", sh->held_count,
                 sh->held_count > 1 ? "s" : "");
    const char *tint =
        link_is_safe(sh) && held_are_safe(sh) ? UNSEEN(COLOUR_GREEN) : UNSEEN(COLOUR_RED);
    if (asprintf(&prompt, "%s%s %s[%s%s]%s> ", colours ? UNSEEN(COLOUR_BLUE) : "", place,
                 colours ? tint : "", link_state(sh), locks, colours ? UNSEEN(COLOUR_OFF) : "") < 0)
        abort();
    free(place);
    free(raw);
    return prompt;
}

static void update_prompt(struct editor *e)
{
    char *prompt = make_prompt(e, e->shell->colours), *plain = make_prompt(e, false);
    if (e->prompt != NULL && strcmp(prompt, e->prompt) != 0)
        editor_hide(e);
    free(e->prompt);
    e->prompt = prompt;
    e->prompt_width = width_of(plain, strlen(plain));
    free(plain);
}

static char *get_prompt(EditLine *line)
{
    return editor_of(line)->prompt;
}

void editor_hide(struct editor *e)
{
    if (e == NULL || !e->is_shown)
        return;
    e->is_shown = false;
    const LineInfo *typed = libedit.el_line(e->line);
    size_t width =
        e->prompt_width + width_of(typed->buffer, (size_t)(typed->cursor - typed->buffer));
    size_t rows = width / screen_size().columns;
    if (rows > 0 && !screen_is_dumb())
        fprintf(e->out, "\033[%zuA", rows);
    fputs(screen_is_dumb() ? "\n" : "\r\033[J", e->out);
    fflush(e->out);
}

static bool has_brackets(const struct editor *e)
{
    return e->edits && !screen_is_dumb();
}

static void set_brackets(struct editor *e, bool on)
{
    if (e->brackets_on == on || !has_brackets(e))
        return;
    e->brackets_on = on;
    fputs(on ? KEYS_BRACKETS_ON : KEYS_BRACKETS_OFF, e->out);
    fflush(e->out);
}

static void show(struct editor *e)
{
    if (process_take_redraw()) { /* after Ctrl-Z, the terminal has the modes of another shell */
        editor_hide(e);
        libedit.el_set(e->line, EL_PREP_TERM, 0);
        libedit.el_set(e->line, EL_PREP_TERM, 1);
        libedit.el_resize(e->line);
        e->brackets_on = false;
    }
    update_prompt(e);
    if (!e->is_shown)
        libedit.el_set(e->line, EL_REFRESH);
    e->is_shown = true;
}

/* Refuses Enter, which would store the replacement character instead of what was typed. A locale
 * without UTF-8 drops that character, so only the wide form of the line shows it. If editing is
 * off, libedit does not show the line at all, and only Ctrl-C can remove the character. */
static bool refuse_invalid_line(struct editor *e)
{
    const LineInfoW *typed = libedit.el_wline(e->line);
    const size_t count = (size_t)(typed->lastchar - typed->buffer);
    if (e->edits)
        e->got_invalid_key = (e->got_invalid_key || MB_CUR_MAX == 1) &&
                             wmemchr(typed->buffer, REPLACEMENT_CHARACTER, count) != NULL;
    if (e->got_invalid_key) {
        editor_hide(e);
        text_message("%s; %s, or write bytes as hex escapes in double quotes",
                     MB_CUR_MAX > 1 ? "the line is not UTF-8"
                                    : "the line is not ASCII, and this system has no UTF-8 locale",
                     e->edits ? "correct it" : "press Ctrl-C and type it again");
        show(e);
    }
    return e->got_invalid_key;
}

/* Returns false at the end of the input, or if the line is cancelled. */
static bool read_byte(struct editor *e, char *ret)
{
    for (show(e); !shell_is_cancelled(e->shell);) {
        if (!e->brackets_on && !editor_has_input(e))
            set_brackets(e, true);
        bool readable = keys_are_queued(&e->keys) || shell_wait(e->shell, STDIN_FILENO, -1, true);
        show(e);
        if (!readable || shell_is_cancelled(e->shell))
            continue;
        enum keys_result result = keys_read(&e->keys, ret);
        if (e->brackets_on && editor_has_input(e)) /* it may start a command */
            set_brackets(e, false);
        if (result == KEYS_TOO_LONG) {
            editor_hide(e);
            text_message("the pasted text is longer than 20 MiB, and was dropped");
        } else if (result != KEYS_NOTHING) {
            e->line_bytes++;
            return result != KEYS_CLOSED && !shell_is_cancelled(e->shell);
        }
    }
    return false;
}

/* Returns 1, or 0 to abandon the line. */
static int read_key(EditLine *line, wchar_t *ret)
{
    struct editor *e = editor_of(line);
    mbstate_t state = {0};
    for (char byte; read_byte(e, &byte);) {
        bool ends_line = byte == '\r' || byte == '\n', pasted = e->keys.origin == KEYS_PASTED;
        size_t taken = mbrtowc(ret, &byte, 1, &state);
        /* Some versions of the C locale accept every byte, and libedit takes those for commands. */
        bool is_foreign = taken == 1 && MB_CUR_MAX == 1 && *ret > 0x7f && !iswprint((wint_t)*ret);
        if (taken == (size_t)-1 || is_foreign || (byte == '\0' && pasted)) {
            *ret = REPLACEMENT_CHARACTER;
            e->got_invalid_key = true;
            return 1;
        }
        if (taken == (size_t)-2)
            continue;
        if (ends_line && refuse_invalid_line(e)) {
            editor_drop_pasted(e); /* the next pasted line would be appended to this one */
            continue;
        }
        if (ends_line) {
            set_brackets(e, false);
        } else if (pasted && byte != '\t' && iswcntrl((wint_t)*ret)) {
            char text[MB_LEN_MAX + 1] = ""; /* as a key, it would edit the line */
            editor_hide(e);
            if (wctomb(text, *ret) > 0)
                libedit.el_insertstr(line, text);
            continue;
        }
        return 1;
    }
    *ret = 0;
    return 0;
}

static unsigned char on_tab(EditLine *line, wint_t key)
{
    (void)key;
    struct editor *e = editor_of(line);
    const LineInfo *typed = libedit.el_line(line);
    const struct complete_scope scope = {e->shell->cell.client, e->shell->cell.endpoints,
                                         e->shell->directory, &shell_builtins};
    struct completion candidates = {0};
    char *before = memory_copy(typed->buffer, (size_t)(typed->cursor - typed->buffer)),
         *text = NULL;
    bool is_key = !e->continues && e->keys.origin == KEYS_TYPED;
    /* A slow link joins typed keys, so an unmarked tab may still be a key. */
    bool may_be_key = !e->continues && e->keys.origin == KEYS_HASTY && has_brackets(e) &&
                      tab_is_harmless(before, e->keys.lookahead);
    if (is_key || may_be_key)
        text = tab_complete(&scope, before, *(typed->cursor < typed->lastchar ? typed->cursor : ""),
                            &candidates);
    const char *inserted = is_key || candidates.count == 1 ? text : "\t";
    unsigned char result = CC_REFRESH_BEEP;
    if (inserted[0] != '\0' && libedit.el_insertstr(line, inserted) == 0) {
        result = CC_REFRESH;
    } else if (candidates.count > 1) {
        editor_hide(e);
        tab_list(&candidates, e->out);
        result = CC_NORM;
    }
    completion_release(&candidates);
    free(text);
    free(before);
    return result;
}

static void remember(void *context, const char *line)
{
    struct editor *e = context;
    libedit.history(e->history, &(HistEvent){0}, H_ENTER, line);
}

char *editor_read(struct editor *e, bool continues)
{
    int count;
    e->continues = continues;
    update_prompt(e);
    struct termios modes;
    bool was_canonical = tcgetattr(e->terminal, &modes) == 0 && (modes.c_lflag & ICANON) != 0;
    /* Before the prompt, or early keys are echoed twice. */
    libedit.el_set(e->line, EL_PREP_TERM, 1);
    bool may_be_cut = was_canonical && !e->lent_with_input &&
                      keys_waiting(e->terminal) >= INPUT_TERMINAL_LINE_BYTES;
    e->lent_with_input = false;
    e->line_bytes = 0;
    e->got_invalid_key = e->got_invalid_key && e->edits; /* Ctrl-Y can bring the key back */
    e->is_shown = true;
    const char *typed = libedit.el_gets(e->line, &count);
    e->is_shown = false;
    set_brackets(e, false);
    libedit.el_set(e->line, EL_PREP_TERM, 0);
    if (process_interruption() != 0) {
        fputs("^C", e->out);
        return NULL;
    }
    size_t length = typed != NULL ? strlen(typed) : 0;
    if (length == 0 || typed[length - 1] != '\n') /* half a line must not run */
        return NULL;
    if (may_be_cut && e->line_bytes > INPUT_TERMINAL_LINE_BYTES) {
        text_message("the terminal cut this line while a program was running; paste it again");
        return memory_copy("", 0);
    }
    char *line = memory_copy(typed, length - 1);
    if (!continues && line[0] != '\0' && line[0] != ' ')
        remember(e, line);
    return line;
}

bool editor_has_input(const struct editor *e)
{
    return e != NULL && (keys_are_queued(&e->keys) || keys_waiting(e->terminal) > 0);
}

void editor_drop_pasted(struct editor *e)
{
    keys_clear(&e->keys);
}

void editor_lend_terminal(struct editor *e)
{
    if (e == NULL)
        return;
    e->lent_with_input = keys_waiting(e->terminal) > 0;
    (void)tcsetattr(e->terminal, TCSADRAIN, &e->modes);
}

static void configure(struct editor *e)
{
    static const char *const keys[][2] = {
        {"^I", "complete"},
        {"^R", "em-inc-search-prev"},
        {"^W", "ed-delete-prev-word"},
        {"\\e[3~", "ed-delete-next-char"},
        {"\\e[1;5C", "em-next-word"},
        {"\\e[1;5D", "ed-prev-word"},
    };
    libedit.history(e->history, &(HistEvent){0}, H_SETSIZE, HISTORY_LINES_MAX);
    libedit.history(e->history, &(HistEvent){0}, H_SETUNIQUE, 1);
    libedit.el_set(e->line, EL_CLIENTDATA, e);
    libedit.el_set(e->line, EL_EDITOR, "emacs");
    libedit.el_set(e->line, EL_PROMPT_ESC, get_prompt, '\1');
    libedit.el_set(e->line, EL_HIST, libedit.history, e->history);
    libedit.el_set(e->line, EL_GETCFN, read_key);
    /* The wide form borrows the names; the narrow one leaks copies of them. */
    libedit.el_wset(e->line, EL_ADDFN, L"complete", L"Complete the word", on_tab);
    for (size_t i = 0; i < sizeof(keys) / sizeof(keys[0]); i++)
        libedit.el_set(e->line, EL_BIND, keys[i][0], keys[i][1], NULL);
    libedit.el_source(e->line, NULL);
    libedit.el_set(e->line, EL_BIND, keys[0][0], keys[0][1], NULL); /* `bind -v` resets all keys */
    int edits = 0;
    libedit.el_get(e->line, EL_EDITMODE, &edits);
    e->edits = edits != 0;
    /* These modes hold during commands. In canonical mode the terminal would cut a long line. */
    if (e->edits)
        libedit.el_set(e->line, EL_SETTY, "-x", "-icanon", "+inlcr", NULL);
}

int editor_open(struct shell *sh)
{
    /* Debian's name of the library, and that of other distributions. */
    if (!symbols_load("libedit.so.2", FUNCTIONS(SYMBOL_NAME), &libedit) &&
        !symbols_load("libedit.so.0", FUNCTIONS(SYMBOL_NAME), &libedit))
        return text_fail(EXIT_REFUSED, "the interactive shell needs libedit (Debian: libedit2): %s",
                         dlerror());
    struct editor *e = sh->editor = memory_resize(NULL, 1, sizeof(*e));
    *e = (struct editor){.shell = sh, .out = screen_stream(), .history = libedit.history_init()};
    e->terminal = fcntl(STDIN_FILENO, F_DUPFD_CLOEXEC, 0);
    (void)tcgetattr(e->terminal, &e->modes);
    e->line = libedit.el_init("coordctl", stdin, e->out, stderr);
    if (e->line == NULL || e->history == NULL)
        abort();
    configure(e);
    history_file_read(remember, e);
    return EXIT_DONE;
}

void editor_close(struct editor *e)
{
    libedit.el_end(e->line);
    editor_lend_terminal(e);
    close(e->terminal);
    libedit.history_end(e->history);
    keys_clear(&e->keys);
    free(e->prompt);
    free(e);
}
