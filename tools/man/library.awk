# Writes the man pages of section 3 from the public headers, which are its input, coord.h first.
# The environment has OUT (the folder), VERSION and EXAMPLES (a file).
#
# A comment and the functions below it, up to an empty line, make one page. It is named after the
# first function, and the others get a link. A page also shows the types and constants that it uses.
# libcoord.3 has the opening comment of coord.h, the errors, and a list of all functions. That list
# ends with the section "other spellings", where each comment first names the preferred function.

function escape(text,    out, i, c) {
    for (i = 1; i <= length(text); i++) {
        c = substr(text, i, 1)
        out = out (c in glyph ? glyph[c] : c)
        if (c == "\n")
            out = out "\\&"
    }
    return "\\&" out
}

function put(text) { print text > page }

function example(text) { put(".PP\n.EX\n" escape(text) "\n.EE") }

# One line of running text, with each @argument in italics.
function words(line,    out) {
    sub(/^ +/, "", line)
    line = escape(line)
    while (match(line, /@[a-z_]+/)) {
        out = out substr(line, 1, RSTART - 1) "\\fI" substr(line, RSTART + 1, RLENGTH - 1) "\\fR"
        line = substr(line, RSTART + RLENGTH)
    }
    return out line
}

# A comment: paragraphs, "- " lists, and terms that two blanks separate from their meaning.
function prose(text,    lines, count, i, line, in_item, width) {
    count = split(text, lines, "\n")
    put(".PP")
    for (i = 1; i <= count; i++) {
        line = lines[i]
        if (line == "") {
            put(".PP")
            in_item = 0
        } else if (match(line, /^(@[a-z_]+(, @[a-z_]+)*|  COORD_[A-Z_, ]*[A-Z])  /)) {
            width = RLENGTH - 2
            put(".TP\n" words(substr(line, 1, width)) "\n" words(substr(line, width + 1)))
            in_item = 1
        } else if (sub(/^- /, "", line)) {
            put(".IP \\(bu 2\n" words(line))
            in_item = 1
        } else {
            if (in_item && line !~ /^ /) {
                put(".PP")
                in_item = 0
            }
            put(words(line))
        }
    }
}

function begin_page(name, names, summary) {
    page = ENVIRON["OUT"] "/" name ".3"
    put(".TH " toupper(name) " 3 \"\" \"Coord " ENVIRON["VERSION"] "\" \"Coord Manual\"")
    put(".nr HY 0\n.nh\n.ad l\n.SH NAME\n" names " \\- " substr(escape(summary), 3))
    put(".SH SYNOPSIS")
}

function first_sentence(text) {
    gsub(/\n */, " ", text)
    gsub(/@/, "", text)
    sub(/[.:;]( .*)?$/, "", text)
    sub(/ \([^)]*$/, "", text)
    return text ~ /^[A-Z][a-z ]/ ? tolower(substr(text, 1, 1)) substr(text, 2) : text
}

# Splits text into the public names in it, and returns their count.
function names_in(text, names,    count) {
    while (match(text, /(coord|COORD)_[A-Za-z0-9_]+/)) {
        names[++count] = substr(text, RSTART, RLENGTH)
        text = substr(text, RSTART + RLENGTH)
    }
    return count
}

# Marks the definitions that text uses. Those that a result may point to are on their own pages.
function mark_types(text, used,    names, count, i, type) {
    count = names_in(text, names)
    for (i = 1; i <= count; i++) {
        if (!(names[i] in type_of) || type_of[names[i]] == type_of["coord_error"])
            continue
        type = type_of[names[i]]
        if (!(type in used)) {
            used[type] = 1
            if (names[i] != "coord_result")
                mark_types(type_code[type], used)
        }
    }
}

function write_group(g,    names, count, i, text, returns, end, used, heading, blocking, see, seen) {
    count = split(group_names[g], names, ", ")
    for (i = 1; i <= count; i++) {
        blocking = names[i]
        if (sub(/_async$/, "", blocking))
            see = see " " blocking " coord_set_async"
        else if ((blocking "_async") in group_of)
            see = see " " blocking "_async"
        if (i > 1) {
            page = ENVIRON["OUT"] "/" names[i] ".3"
            put(".so man3/" names[1] ".3")
            close(page)
        }
    }
    text = group_text[g]
    begin_page(names[1], group_names[g], names[1] ~ /_async$/ ? "start a call and return at once" : first_sentence(text))
    example("#include <coord/coord.h>\n" group_code[g])

    if ((i = index(text, "Returns COORD_")) > 1) {
        returns = substr(text, i)
        end = index(returns "\n\n", "\n\n")
        text = substr(text, 1, i - 1) substr(returns, end + 1)
        returns = substr(returns, 1, end - 1)
    }
    put(".SH DESCRIPTION")
    if (group_names[g] ~ /_async/ && names[1] != "coord_set_async")
        prose("A function NAME_async starts the call NAME, returns at once, and passes the result to @done.\n" \
              "coord_set_async(3) states the rules.")
    prose(text)
    if (returns != "" || group_code[g] ~ /(^|\n)coord_error[ \n]/) {
        put(".SH RETURN VALUE")
        prose(returns "\nlibcoord(3) lists the errors that any call can return.")
    }

    if (g in example_of) {
        put(".SH EXAMPLE")
        example(example_of[g])
    }

    mark_types(group_code[g] group_text[g], used)
    for (i = 1; i <= types; i++) {
        if (i in used) {
            if (!heading++)
                put(".SH TYPES AND CONSTANTS")
            example(type_comment[i] type_code[i])
        }
    }

    put(".SH SEE ALSO")
    count = names_in(group_text[g] see, names)
    for (i = 1; i <= count; i++)
        if (names[i] in group_of && group_of[names[i]] != g && !seen[names[i]]++)
            put(".BR " names[i] " (3),")
    put(".BR libcoord (3)")
    close(page)
}

function write_overview(    g, section, names) {
    begin_page("libcoord", "libcoord", "client library of the Coord lock service")
    example("#include <coord/coord.h>\n\ncc program.c $(pkg-config --cflags --libs coord)")
    put(".SH DESCRIPTION")
    sub(/^[^ ]* - the/, "This is the", overview)
    prose(overview)
    put(".SH ERRORS")
    example(type_code[type_of["coord_error"]])
    put(".SH FUNCTIONS")
    for (g = 1; g <= groups; g++) {
        if (group_section[g] == OTHERS)
            continue
        if (section != group_section[g])
            put(".SS " escape(section = group_section[g]))
        put(group_names[g] "\n.br")
    }
    put(".SS " escape(OTHERS))
    for (g = 1; g <= groups; g++)
        if (group_section[g] == OTHERS && names_in(group_text[g], names))
            put(group_names[g] ": prefer " names[1] "\n.br")
    put(".SH SEE ALSO\n.BR coordctl (1),\n.BR coordd (1)")
    close(page)
}

function add_function(code,    name, lines, count, i) {
    match(code, /coord_[a-z0-9_]+\(/)
    name = substr(code, RSTART, RLENGTH - 1)
    if (!in_group) {
        in_group = ++groups
        group_text[groups] = comment
        group_section[groups] = section
    }
    group_of[name] = groups
    group_names[groups] = group_names[groups] (group_names[groups] == "" ? "" : ", ") name
    sub(/^COORD_API (COORD_MUST_USE )?/, "", code)
    gsub(/[ \n]+/, " ", code)
    sub(/\( /, "(", code)
    count = split(code, lines, ", ")
    code = lines[1]
    for (i = 2; i <= count; i++) {
        match(code, /[^\n]*$/)
        code = code (RLENGTH + length(lines[i]) > 68 ? ",\n        " : ", ") lines[i]
    }
    group_code[groups] = group_code[groups] "\n" code
}

# A definition is found by its type's name, or by a constant if it has no name.
function add_type(code,    names, count, i, bare) {
    if (code ~ /^#define [A-Z_]*_INIT/) { # belongs to the struct before it
        type_code[types] = type_code[types] "\n" code
        return
    }
    type_comment[++types] = raw_comment
    type_code[types] = code
    bare = code
    gsub(/\/\*([^*]|\*+[^*\/])*\*+\//, "", bare)
    count = names_in(bare, names)
    if (code ~ /^typedef (struct|enum) [a-z_]+ [{]/ || code ~ /^#define/)
        type_of[names[1]] = types
    else if (match(code, /^typedef [^(]*\(/) && (count = names_in(substr(code, 1, RLENGTH), names)))
        type_of[names[count]] = types
    else if (code ~ /^enum/)
        for (i = 1; i <= count; i++)
            if (!(names[i] in type_of))
                type_of[names[i]] = types
}

# A page gets the first example that calls one of its functions.
function read_examples(    line, text, names, count, i) {
    while ((getline line < ENVIRON["EXAMPLES"]) > 0) {
        text = line == "" ? "" : text (text == "" ? "" : "\n") line
        for (count = line == "}" ? names_in(text, names) : 0; count > 0; count--)
            if (names[count] in group_of && !((i = group_of[names[count]]) in example_of))
                example_of[i] = text
    }
}

function end_of_item() { comment = raw_comment = code = "" }

BEGIN {
    OTHERS = "other spellings"
    glyph["\\"] = "\\e"; glyph["-"] = "\\-"; glyph["'"] = "\\(aq"; glyph["\""] = "\\(dq"
    glyph["`"] = "\\(ga"; glyph["^"] = "\\(ha"; glyph["~"] = "\\(ti"
}

FNR == 1 { section = FILENAME; sub(/.*\//, "", section) }
/^\/\* ---- / { section = $0; gsub(/^\/\* ---- | ---- \*\/$/, "", section); next }

code == "" && (in_comment || /^\/\*/) {
    if (!in_comment)
        end_of_item()
    in_group = 0
    raw_comment = raw_comment $0 "\n"
    line = $0
    in_comment = !sub(/ *\*\/$/, "", line)
    comment = comment (comment == "" ? "" : "\n") substr(line, 4)
    if (NR == FNR && !in_comment && overview == "")
        overview = comment
    next
}

code != "" || /^(COORD_API|typedef|enum|#define COORD_)/ {
    code = code (code == "" ? "" : "\n") $0
    if (code ~ /^#/ ? /\\$/ : code ~ /^[^\n]*[{]\n?/ ? !/^[}]|^enum .*[}];/ : !/;/)
        next
    if (code ~ /^COORD_API/) {
        add_function(code)
    } else {
        add_type(code)
        in_group = 0
    }
    end_of_item()
    next
}

{ in_group = 0; end_of_item() }

END {
    read_examples()
    for (g = 1; g <= groups; g++)
        write_group(g)
    write_overview()
}
