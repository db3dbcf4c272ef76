#include "shell/commands/commands.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <utility>

#include "shell/commands/shell.h"
#include "shell/util/text.h"

namespace lockstep::shell {
namespace {

// Without an argument, says how it is.
Status set_switch(Shell& shell, const Arguments& arguments, bool& value) {
  if (arguments.empty()) {
    shell.session().output.write(value ? "on\n" : "off\n");
    return {};
  }
  const std::string& wanted = arguments[0];
  const auto is = [&](std::string_view word) { return same_word(wanted, word); };
  const bool on = is("on") || is("yes") || is("1") || is("true");
  if (!on && !is("off") && !is("no") && !is("0") && !is("false"))
    return fail(Errc::invalid, "invalid option '" + wanted + "'. Use 'on' or 'off'");
  value = on;
  return {};
}

template <bool Settings::* member>
Status set_member(Shell& shell, const Arguments& arguments) {
  return set_switch(shell, arguments, shell.session().settings.*member);
}

Status set_headers(Shell& shell, const Arguments& arguments) {
  return set_switch(shell, arguments, shell.session().settings.look.headers);
}

Status set_quiet(Shell& shell, const Arguments& arguments) {
  return set_switch(shell, arguments, shell.session().output.quiet);
}

Status set_level(Shell& shell, const Arguments& arguments) {
  std::string& level = shell.session().settings.level;
  if (arguments.empty()) {
    shell.session().output.write(level + '\n');
    return {};
  }
  for (const char* known : {"none", "weak", "linearizable", "strong", "auto"}) {
    if (!same_word(arguments[0], known)) continue;
    level = known;
    return {};
  }
  return fail(Errc::invalid, "invalid consistency '" + arguments[0] +
                                 "'. Use 'none', 'weak', 'linearizable', 'strong' or 'auto'");
}

Status set_mode(Shell& shell, const Arguments& arguments) {
  Look& look = shell.session().settings.look;
  if (arguments.empty()) {
    shell.session().output.write(std::string(name_of(look.mode)) + '\n');
    return {};
  }
  const auto mode = parse_mode(arguments[0]);
  if (!mode)
    return fail(Errc::invalid, "invalid mode '" + arguments[0] + "'. Use one of " + all_modes());
  look.mode = *mode;
  return {};
}

Status set_null(Shell& shell, const Arguments& arguments) {
  shell.session().settings.look.null = arguments[0];
  return {};
}

// In sqlite3 this sets the busy timeout. A write always waits for its turn here.
Status ignore_timeout(Shell&, const Arguments&) {
  return {};
}

Status refuse_echo(Shell& shell, const Arguments& arguments) {
  bool is_on = false;
  TRY(set_switch(shell, arguments, is_on));
  if (is_on) return fail(Errc::invalid, "this shell cannot echo its input; use .print instead");
  return {};
}

Status print(Shell& shell, const Arguments& arguments) {
  std::string line;
  for (const std::string& each : arguments) line += (line.empty() ? "" : " ") + each;
  shell.session().output.write(line + '\n');
  return {};
}

Status quit(Shell& shell, const Arguments& arguments) {
  if (arguments.empty()) {
    shell.quit(std::nullopt);
    return {};
  }
  unsigned code = 0;
  const std::string& text = arguments[0];
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), code);
  if (error != std::errc() || end != text.data() + text.size() || code > 255)
    return fail(Errc::invalid, "invalid exit code '" + text + "'. Use a number from 0 to 255");
  shell.quit(static_cast<int>(code));
  return {};
}

Status show(Shell& shell, const Arguments&) {
  Session& session = shell.session();
  const Settings& now = session.settings;
  const auto word = [](bool on) { return std::string(on ? "on" : "off"); };
  std::string hosts;
  for (const HostPort& each : session.nodes.hosts()) hosts += ' ' + to_string(each);
  const std::string& path = session.output.path();
  const std::array<std::pair<const char*, std::string>, 14> lines{{
      {"bail", word(now.bail)},
      {"blobarray", word(now.blob_array)},
      {"changes", word(now.changes)},
      {"consistency", now.level},
      {"forcewrites", word(now.force_writes)},
      {"headers", word(now.look.headers)},
      {"host", to_string(session.nodes.present())},
      {"hosts", hosts.substr(1)},
      {"mode", std::string(name_of(now.look.mode))},
      {"nullvalue", json_string(now.look.null)},
      {"output", path.empty() ? "stdout" : path},
      {"quiet", word(session.output.quiet)},
      {"timer", word(now.timer)},
      {"transaction", shell.runner().in_transaction() ? "open" : "none"},
  }};
  for (const auto& [name, value] : lines)
    session.output.write(std::string(11 - std::string_view(name).size(), ' ') + name + ": " +
                         value + '\n');
  return {};
}

Status help(Shell& shell, const Arguments& arguments) {
  std::string text;
  for (const Command& each : all_commands()) {
    std::string line = std::string(each.name) + ' ' + std::string(each.usage);
    if (!arguments.empty() && line.find(arguments[0]) == std::string::npos &&
        each.meaning.find(arguments[0]) == std::string_view::npos)
      continue;
    line.resize(std::max<std::size_t>(line.size() + 1, 34), ' ');
    for (const char c : each.meaning)
      line += c == '\n' ? '\n' + std::string(34, ' ') : std::string(1, c);
    text += line + '\n';
  }
  if (text.empty()) return fail(Errc::not_found, "no command matches '" + arguments[0] + "'");
  shell.session().output.write(text);
  return {};
}

// The help of a command lists its options, each followed by a space or a bracket.
bool has_option(const Command& command, const std::string& option) {
  const std::string help = std::string(command.usage) + ' ' + std::string(command.meaning);
  return option.starts_with("--") && (help.contains(option + ' ') || help.contains(option + ']'));
}

// A command would otherwise take an option of the sqlite3 shell for a file or a pattern.
Status check_options(const Command& command, const Arguments& arguments) {
  const bool takes_names = std::ranges::any_of(
      std::array{"FILE", "TABLE", "NAME"}, [&](auto word) { return command.usage.contains(word); });
  for (const std::string& each : arguments) {
    const std::size_t dashes = each.find_first_not_of('-');
    const bool is_option =
        (dashes == 1 || dashes == 2) &&
        each.find_first_not_of("-abcdefghijklmnopqrstuvwxyz") == std::string::npos;
    if (takes_names && is_option && !has_option(command, each))
      return fail(Errc::invalid, "unknown option " + each + "; usage: " +
                                     std::string(command.name) + ' ' + std::string(command.usage));
  }
  return {};
}

constexpr Command kCommands[] = {
    {".bail", "[on|off]", "Show or set whether to stop at the first error", 0, 1,
     set_member<&Settings::bail>},
    {".blobarray", "[on|off]", "Show or set whether BLOBs are arrays of numbers", 0, 1,
     set_member<&Settings::blob_array>},
    {".changes", "[on|off]", "Show or set whether writes print the last insert ID", 0, 1,
     set_member<&Settings::changes>},
    {".consistency", "[LEVEL]",
     "Show or set the read consistency: none, weak, linearizable, strong, auto", 0, 1, set_level},
    {".echo", "off", "Do nothing, because the input is never echoed", 1, 1, refuse_echo},
    {".exit", "[CODE]", "Exit this program", 0, 1, quit},
    {".forcewrites", "[on|off]", "Show or set whether every statement is sent as a write", 0, 1,
     set_member<&Settings::force_writes>},
    {".headers", "[on|off]", "Show or set whether column names are printed", 0, 1, set_headers},
    {".help", "[WORD]", "List the commands, or those that match WORD", 0, 1, help},
    {".mode", "[MODE]",
     "Show or set the output format: column, box, markdown, csv, tabs, list, line, json", 0, 1,
     set_mode},
    {".nullvalue", "TEXT", "Set the text that stands for NULL in output and in .import", 1, 1,
     set_null},
    {".print", "TEXT...", "Print the text", 0, 999, print},
    {".quiet", "[on|off]", "Show or set whether status lines such as OK are left out", 0, 1,
     set_quiet},
    {".quit", "[CODE]", "Exit this program", 0, 1, quit},
    {".show", "", "Show the settings", 0, 0, show},
    {".timeout", "[MS]", "Do nothing, because a write always waits for other writes", 0, 1,
     ignore_timeout},
    {".timer", "[on|off]", "Show or set whether statements print their run time", 0, 1,
     set_member<&Settings::timer>},
};

}  // namespace

std::span<const Command> setting_commands() {
  return kCommands;
}

std::vector<Command> all_commands() {
  std::vector<Command> all;
  for (const auto part :
       {setting_commands(), cluster_commands(), schema_commands(), file_commands(), top_commands()})
    all.insert(all.end(), part.begin(), part.end());
  std::ranges::sort(all, {}, &Command::name);
  return all;
}

Result<Arguments> split_arguments(std::string_view text) {
  Arguments words;
  while (!(text = trimmed(text)).empty()) {
    const char first = text.front();
    const bool quote = first == '\'' || first == '"';
    if (quote) text.remove_prefix(1);
    const std::size_t end = quote ? text.find(first) : text.find_first_of(" \t");
    if (quote && end == std::string_view::npos)
      return fail(Errc::invalid, std::string("missing closing quote ") + first);
    words.emplace_back(text.substr(0, end));
    text.remove_prefix(std::min(end, text.size() - (quote ? 1 : 0)) + (quote ? 1 : 0));
  }
  return words;
}

Status run_command(Shell& shell, std::string_view line) {
  // Habit puts a semicolon behind them.
  while (line.ends_with(';')) line = trimmed(line.substr(0, line.size() - 1));
  const std::string_view name = line.substr(0, line.find_first_of(" \t"));
  const std::vector<Command> all = all_commands();
  // Many scripts for sqlite3 use this abbreviation.
  const std::string_view full_name = same_word(name, ".header") ? ".headers" : name;
  const auto found =
      std::ranges::find_if(all, [&](auto& each) { return same_word(full_name, each.name); });
  if (found == all.end())
    return fail(Errc::invalid,
                "unknown command " + std::string(name) + " (.help lists the commands)");
  TRY_ASSIGN(Arguments arguments, split_arguments(line.substr(name.size())));
  TRY(check_options(*found, arguments));
  if (!arguments.empty() && (found->usage.starts_with("FILE") || found->usage.starts_with("[FILE")))
    arguments[0] = expand_home(arguments[0]);
  if (arguments.size() < found->least || arguments.size() > found->most)
    return fail(Errc::invalid,
                "usage: " + std::string(found->name) + ' ' + std::string(found->usage));
  return found->run(shell, arguments);
}

}  // namespace lockstep::shell
