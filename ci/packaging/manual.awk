# Prints the items of help.awk as a manual page.

function replace(value, old, new,    out, at) {
  out = ""
  while ((at = index(value, old)) > 0) {
    out = out substr(value, 1, at - 1) new
    value = substr(value, at + length(old))
  }
  return out value
}

function roff(value) {
  value = replace(replace(value, "\\", "\\e"), "-", "\\-")
  value = replace(replace(replace(value, "'", "\\(aq"), "`", "\\(ga"), "\"", "\\(dq")
  return value ~ /^\./ ? "\\&" value : value
}

# A line with columns, such as one of a list of values, or a further usage line starts a new output line.
function print_lines(value,    lines, count, i) {
  count = split(value, lines, "\n")
  for (i = 1; i <= count; i++) {
    if (i > 1 && lines[i] ~ /[^ ]  +[^ ]|^ *lockstep[a-z-]* [a-z]+ [A-Z]/) print ".br"
    print roff(lines[i])
  }
}

function print_item(i) {
  if (kind[i] == "command") {
    print ".SH \"" toupper(name " " term[i]) "\""
  } else if (kind[i] == "heading") {
    print ".SS \"" roff(term[i]) "\""
  } else if (kind[i] == "paragraph") {
    print ".PP"
    print_lines(text[i])
  } else if (kind[i] == "table") {
    print ".PP\n.nf"
    print_lines(text[i])
    print ".fi"
  } else {
    print (text[i] == "" ? ".PP" : ".TP") "\n\\fB" roff(term[i]) "\\fR"
    print_lines(text[i])
  }
}

END {
  print ".TH " toupper(name) " 1 \"\" \"Lockstep " version "\" \"Lockstep manual\"\n.nh\n.ad l"
  print ".SH NAME\n" name " \\- " roff(summary) "\n.SH SYNOPSIS"
  for (own = 0; own < items && kind[own + 1] != "command"; own++) continue
  for (item = 1; item <= own; item++) if (kind[item] == "usage") print_item(item)
  print ".SH DESCRIPTION"
  for (item = 1; item <= items; item++) if (item > own || kind[item] != "usage") print_item(item)
  print ".SH \"SEE ALSO\"\nThe full manual is in the folder \\fIshare/doc/lockstep/docs\\fR of the installation."
}
