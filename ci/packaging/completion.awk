# Prints the items of help.awk as a completion script for `format`, which is bash or zsh. It completes subcommands and
# flags, and otherwise file names. A subcommand with a help text of its own has its own flags.

# Adds a word to a list. For zsh, the first line of its description goes with it.
function offer(list, word, description) {
  if ((list, word) in offered) return
  offered[list, word] = 1
  if (format == "bash") {
    words[list] = words[list] " " word
    return
  }
  sub(/\n.*/, "", description)
  sub(/\. .*/, "", description)
  gsub(/'/, "'\"'\"'", description)
  words[list] = words[list] "\n      '" word ":" description "'"
}

function collect(    i, list, parts, count, part) {
  list = "*"
  for (i = 1; i <= items; i++) {
    count = split(term[i], parts, /[ ,]+/)
    if (kind[i] == "command") list = commands[++command_count] = term[i]
    if (kind[i] == "usage" && list == "*" && parts[2] ~ /^[a-z][a-z-]*$/) offer("commands", parts[2], text[i])
    if (kind[i] != "entry" && !(kind[i] == "usage" && parts[2] ~ /^-/)) continue
    for (part = 1; part <= count; part++)
      if (match(parts[part], /^--?[A-Za-z][A-Za-z0-9-]*=?/)) offer(list, substr(parts[part], 1, RLENGTH), text[i])
  }
  commands[++command_count] = "*"
}

function print_bash(    function_name, i) {
  function_name = "_" name
  gsub(/-/, "_", function_name)
  print "# bash completion for " name ", generated from its help.\n" function_name "() {"
  print "  local word=${COMP_WORDS[COMP_CWORD]} words=\n  if [[ $word == -* ]]; then\n    case ${COMP_WORDS[1]} in"
  for (i = 1; i <= command_count; i++) print "      " commands[i] ") words='" words[commands[i]] "' ;;"
  print "    esac\n  elif ((COMP_CWORD == 1)); then\n    words='" words["commands"] "'\n  fi"
  print "  mapfile -t COMPREPLY < <(compgen -W \"$words\" -- \"$word\")"
  print "  [[ ${COMPREPLY[0]:-} != *= ]] || compopt -o nospace\n}"
  print "complete -o default -F " function_name " " name
}

function print_zsh(    i) {
  print "#compdef " name "\n# zsh completion for " name ", generated from its help."
  print "local -a flags commands with_value plain\nif [[ $PREFIX == -*=* ]]; then\n  compset -P '*='\n  _files"
  print "elif [[ $PREFIX == -* ]]; then\n  case $words[2] in"
  for (i = 1; i <= command_count; i++) print "    " commands[i] ") flags=(" words[commands[i]] ") ;;"
  print "  esac\n  with_value=(${(M)flags:#[^:]#=:*})\n  plain=(${flags:#[^:]#=:*})"
  print "  _describe flag plain -- with_value -S ''"
  print "else\n  commands=(" words["commands"] ")\n  ((CURRENT == 2)) && _describe command commands\n  _files\nfi"
}

END {
  collect()
  if (format == "bash") print_bash()
  else print_zsh()
}
