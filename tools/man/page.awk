# Converts the output of --help to a man page. The environment has NAME, SUMMARY, SEE and VERSION.

function escape(text,    out, i, c) {
    for (i = 1; i <= length(text); i++) {
        c = substr(text, i, 1)
        out = out (c in glyph ? glyph[c] : c)
    }
    return (out ~ /^\./ ? "\\&" : "") out
}

function trim(text) {
    sub(/^ +/, "", text)
    return text
}

# A block is "text", "item", "example", or "" before the next one.
function enter(kind) {
    if (block == kind)
        return
    if (block == "example")
        print ".EE"
    if (kind == "text" || kind == "example")
        print ".PP"
    if (kind == "example")
        print ".EX"
    block = kind
}

function heading(title) {
    enter("")
    if (section != title)
        print ".SH " title
    section = title
}

function item(line, width) {
    enter("item")
    print ".TP\n\\fB" escape(substr(line, 1, width)) "\\fR"
    if (length(line) > width)
        print escape(trim(substr(line, width + 1)))
}

BEGIN {
    glyph["\\"] = "\\e"; glyph["-"] = "\\-"; glyph["'"] = "\\(aq"; glyph["\""] = "\\(dq"
    glyph["`"] = "\\(ga"; glyph["^"] = "\\(ha"; glyph["~"] = "\\(ti"
    option = "-[-a-zA-Z0-9]+( ([A-Z][^ ,]*(,[.]+)?|[a-z]+[|][^ ]+))?"
    print ".TH " toupper(ENVIRON["NAME"]) " 1 \"\" \"Coord " ENVIRON["VERSION"] "\" \"Coord Manual\""
    print ".nh\n.ad l\n.SH NAME\n" escape(ENVIRON["NAME"] " - " ENVIRON["SUMMARY"])
}

/^$/ { enter(""); next }
sub(/^[Uu]sage: /, "") { heading("SYNOPSIS"); print "\\fB" escape($0) "\\fR"; next }
/^[A-Z][a-z ]+:$/ && block == "" { heading(toupper(substr($0, 1, length($0) - 1))); next }
$1 == ENVIRON["NAME"] && $1 != "coordctl" && !/^ / { heading("COMMANDS"); print ".SS " escape($0); next }
sub(/^Exit codes: /, "") { heading("EXIT STATUS") }
section == "SYNOPSIS" { heading("DESCRIPTION") }

section ~ /OPTIONS|COMMANDS/ && /^ / {
    line = trim($0)
    if (block == "item" && /^        /) {
        print escape(line)
    } else if (/^  [a-z]/) {
        item(line, index(line, "  ") - 1)
        name = substr(line, 1, index(line, "  ") - 1)
        gsub(/ /, "-", name)
        if (section ~ /COMMANDS/)
            see = see ".BR " escape("coordctl-" name) " (1),\n"
    } else if (match(line, "^" option "(, " option ")*")) {
        item(line, index(line, "  ") ? index(line, "  ") - 1 : RLENGTH)
    } else {
        enter("text")
        print escape(line)
    }
    next
}

{ enter(/^ / || section == "EXAMPLE" ? "example" : "text"); print escape($0) }

END { heading("SEE ALSO"); print see ".BR " ENVIRON["SEE"] " (1)" }
