#include "base/flags/command_line.h"

#include <algorithm>
#include <boost/program_options/cmdline.hpp>
#include <boost/program_options/parsers.hpp>

namespace lockstep {

namespace po = boost::program_options;

Result<std::vector<Argument>> split_command_line(std::span<const std::string> words,
                                                 const std::vector<std::string_view>& with_value,
                                                 const std::vector<std::string_view>& switches) {
  po::options_description known;
  known.add_options()("help,h", "");
  for (const std::string_view name : switches)
    known.add_options()(std::string(name.substr(2)).c_str(), "");
  for (const std::string_view name : with_value)
    known.add_options()(std::string(name.substr(2)).c_str(), po::value<std::string>());
  // Boost refuses "--name=", which scripts use for an empty value.
  std::vector<std::string> tokens;
  for (const std::string& word : words) {
    const std::string name = word.substr(0, word.size() - 1);
    const bool is_empty = word.ends_with('=') && std::ranges::count(with_value, name) > 0;
    tokens.push_back(is_empty ? name : word);
    if (is_empty) tokens.emplace_back();
  }
  std::vector<Argument> arguments;
  try {
    const int style = po::command_line_style::unix_style & ~po::command_line_style::allow_guessing;
    for (const po::option& each :
         po::command_line_parser(tokens).options(known).style(style).run().options)
      arguments.push_back({each.string_key.empty() ? "" : "--" + each.string_key,
                           each.value.empty() ? "" : each.value.front()});
  } catch (const po::unknown_option& error) {
    const std::string word = error.get_option_name();
    return fail(Errc::invalid, "unknown option " + word.substr(0, word.find_first_of("=:")));
  } catch (const po::invalid_syntax& error) {
    const bool is_missing = error.kind() == po::invalid_syntax::missing_parameter;
    return fail(Errc::invalid,
                is_missing ? error.get_option_name() + " needs a value" : error.what());
  } catch (const po::error& error) {
    return fail(Errc::invalid, error.what());
  }
  return arguments;
}

}  // namespace lockstep
