# Parses the help of the program `name` into items 1 to `items`, for manual.awk and completion.awk. Plain POSIX awk.
#
#   kind[i]    the line in the help                                        term[i]            text[i]
#   command    "@command WORD", which describe puts before a further help  WORD
#   heading    not indented, and ends with a colon                         the title
#   usage      "usage: NAME ...", or indented and starts with NAME         the command line   its description
#   entry      indented by two, and starts with a flag or a VARIABLE       the flags          their description
#   table      any other indented line                                                        the line
#   paragraph  lines that are not indented                                                    the lines
#
# A description follows its term after two spaces, or on lines that are indented further.

function add(new_kind, new_term, new_text) {
  items++
  kind[items] = open = new_kind
  term[items] = new_term
  text[items] = new_text
}

function add_described(new_kind, line) {
  if (match(line, /  +/)) add(new_kind, substr(line, 1, RSTART - 1), substr(line, RSTART + RLENGTH))
  else add(new_kind, line, "")
}

function append(line) { text[items] = text[items] (text[items] == "" ? "" : "\n") line }

{
  line = $0
  sub(/^ +/, "", line)
  indent = length($0) - length(line)
}
line == "" { open = ""; next }
/^@command / { add("command", $2, ""); next }
/^[Uu]sage: / { add_described("usage", substr(line, 8)); next }
/^Usage:$/ { open = ""; next }
/^[A-Z].*:$/ { add("heading", substr(line, 1, length(line) - 1), ""); next }
indent > 0 && $1 == name && (indent == 2 || open == "usage") { add_described("usage", line); next }
indent == 2 && line ~ /^(-|[A-Z][A-Z_]+( |$))/ { add_described("entry", line); next }
indent > 2 && (open == "entry" || open == "usage") { append(line); next }
indent > 0 && open == "table" { append($0); next }
indent > 0 { add("table", "", $0); next }
open == "paragraph" && !/^Exit / { append(line); next }
{ add("paragraph", "", line) }
