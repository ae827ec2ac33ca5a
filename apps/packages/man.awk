# Turns the output of --help or --help-config into the body of a manual page. With -v sections=1, it gets headings.
function escaped(text,    result, i, c) {
    for (i = 1; i <= length(text); i++) {
        c = substr(text, i, 1)
        result = result (c == "\\" ? "\\e" : c == "-" ? "\\-" : c)
    }
    return (text ~ /^[.']/ ? "\\&" : "") result
}

function item(tag) {
    print ".TP\n\\fB" escaped(tag) "\\fR"
    state = "item"
}

function heading(name) {
    if (!sections || name in seen)
        return 0
    print ".SH " name
    return seen[name] = 1
}

{
    match($0, /^ */)
    indent = RLENGTH
    text = substr($0, indent + 1)
}

text == "" { state = "gap"; next }

sub(/^usage: /, "", text) || state == "usage" && indent > 0 {
    if (!heading("SYNOPSIS") && state != "")
        print state == "usage" ? ".br" : ".PP"
    about = split(text, columns, /  +/) > 1 ? " (" escaped(columns[2]) ")" : ""
    print "\\fB" escaped(columns[1]) "\\fR" about
    state = "usage"
    next
}

keys && /^[a-z_0-9]+: / { item(text); next }

# An option or a command, whose description is the last column.
!keys && (indent == 2 || indent == 6 && text ~ /^--/) {
    if (text ~ /^-/)
        heading("OPTIONS")
    about = ""
    if (text ~ /^-/ ? match(text, /  +/) : match(text, / [A-Z][a-z]/) || match(text, /  +/)) {
        about = substr(text, RSTART)
        text = substr(text, 1, RSTART)
    }
    gsub(/ +/, " ", text)
    sub(/ $/, "", text)
    item(text)
    if (sub(/^ +/, "", about))
        print escaped(about)
    next
}

indent > 0 { print state == "item" ? escaped(text) : ".EX\n" escaped($0) "\n.EE"; next }

{
    if (!heading("DESCRIPTION") && state != "text" && state != "")
        print ".PP"
    print escaped(text)
    state = "text"
}
