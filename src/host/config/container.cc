#include "host/config/container.h"

#include <netdb.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cctype>
#include <charconv>
#include <optional>
#include <sstream>
#include <utility>

#include "base/duration.h"
#include "host/config/flag_kinds.h"

namespace lockstep::host {

namespace {

// rqlite's image passes START_DELAY to sleep(1): a decimal number with an optional s, m, h or d.
std::optional<double> parse_sleep_seconds(std::string_view text) {
  constexpr std::array<std::pair<std::string_view, double>, 5> kUnits{
      {{"", 1}, {"s", 1}, {"m", 60}, {"h", 3600}, {"d", 86400}}};
  double number = 0;
  const auto [rest, error] = std::from_chars(text.begin(), text.end(), number);
  if (error != std::errc()) return std::nullopt;
  for (const auto& [unit, unit_seconds] : kUnits)
    if (std::string_view(rest, text.end()) == unit) return number * unit_seconds;
  return std::nullopt;
}

Result<Duration> parse_delay(const std::string& text) {
  constexpr double kSecondsMax = 9e9;  // what a Duration holds
  if (text.empty()) return Duration{};
  if (const auto duration = parse_duration(text)) return duration;
  if (const auto delay = parse_sleep_seconds(text); delay && *delay >= 0 && *delay <= kSecondsMax)
    return std::chrono::round<Duration>(std::chrono::duration<double>(*delay));
  return fail(Errc::invalid,
              "START_DELAY: \"" + text + "\" is not a valid duration (examples: 5, 0.5, 500ms)");
}

// In rqlite's image any value turns foreign keys on. The spellings of false keep them off here,
// because release 0.1.0 accepted them with that meaning.
void read_enable_fk(const std::string& value, Container& container) {
  if (value.empty()) return;
  const bool enabled = flag_kinds::parse_boolean(value).value_or(true);
  container.flags.emplace_back(enabled ? "-fk=true" : "-fk=false");
  std::string lower = value;
  for (char& c : lower) c = static_cast<char>(std::tolower(static_cast<unsigned char>(c)));
  constexpr std::array<std::string_view, 6> kPlainlyOn{"1", "t", "true", "y", "yes", "on"};
  if (std::ranges::find(kPlainlyOn, lower) != kPlainlyOn.end()) return;
  container.launch.warnings.push_back(
      "ENABLE_FK=" + value +
      (enabled ? " turns foreign keys on, as any value does in rqlite's image. Unset it to leave "
                 "them off"
               : " leaves foreign keys off, but in rqlite's image any value turns them on. Set "
                 "ENABLE_FK=true to enforce them, or unset it"));
}

bool has_flag(std::span<const std::string_view> arguments, std::string_view flag) {
  return std::ranges::any_of(arguments, [flag](std::string_view argument) {
    if (argument.starts_with("--")) argument.remove_prefix(1);
    return argument.substr(0, argument.find('=')) == flag;
  });
}

// As in rqlite's image, each key of SQLITE_EXTENSIONS stands for an archive in /opt/extensions.
Status read_extension_variables(const Lookup& lookup, bool has_path_flag, Container& container) {
  std::string keys = lookup("SQLITE_EXTENSIONS").value_or("");
  const std::string custom = lookup("CUSTOM_SQLITE_EXTENSIONS_PATH").value_or("");
  if (keys.empty() && custom.empty()) return {};
  const std::string names = keys.empty()     ? "CUSTOM_SQLITE_EXTENSIONS_PATH"
                            : custom.empty() ? "SQLITE_EXTENSIONS"
                                             : "SQLITE_EXTENSIONS or CUSTOM_SQLITE_EXTENSIONS_PATH";
  if (has_path_flag)
    return fail(Errc::invalid, names + " cannot be combined with -extensions-path; set only one");
  std::ranges::replace(keys, ',', ' ');
  std::istringstream words(keys);
  std::string paths;
  for (std::string key; words >> key;) paths += "/opt/extensions/" + key + ".zip,";
  paths += custom;
  if (paths.ends_with(',')) paths.pop_back();
  container.flags.push_back("-extensions-path=" + paths);
  container.launch.variables.push_back({names, "flag -extensions-path:"});
  return {};
}

void read_data_directory(const Lookup& lookup, const ContainerHost& host, Container& container) {
  const std::optional<std::string> given = lookup("DATA_DIR");
  container.fallback = {.data_folder = given.value_or(""), .host = host.full_name};
  container.usual_data_places = {container.fallback.data_folder, host.data.path};
  // systemd sets this variable, and lockstep.service keeps its data below that directory.
  if (const auto state = lookup("STATE_DIRECTORY"))
    container.usual_data_places.push_back(*state + "/data");
  if (given == "") container.data_doubt = "it is only the default, because DATA_DIR is empty";
  if (container.fallback.data_folder.empty()) {
    container.fallback.data_folder = host.data.path;
    container.data_warning = host.data.warning;
  } else {
    container.launch.variables.push_back(
        {"DATA_DIR", "data directory " + container.fallback.data_folder + " "});
  }
}

}  // namespace

Result<Container> read_container(const Lookup& lookup, const ContainerHost& host,
                                 std::span<const std::string_view> arguments) {
  struct Variable {
    const char* name;
    std::string flag;
    std::string otherwise;
  };
  const std::array<Variable, 5> variables{{{"NODE_ID", "-node-id", host.short_name},
                                           {"HTTP_ADDR", "-http-addr", "0.0.0.0:4001"},
                                           {"RAFT_ADDR", "-raft-addr", "0.0.0.0:4002"},
                                           {"HTTP_ADV_ADDR", "-http-adv-addr", ""},
                                           {"RAFT_ADV_ADDR", "-raft-adv-addr", ""}}};
  Container container;
  for (const auto& [name, flag, otherwise] : variables) {
    if (has_flag(arguments, flag)) continue;
    const std::optional<std::string> given = lookup(name);
    // An empty line in the service's settings replaces its localhost, and would select the default.
    if (given == "" && otherwise.starts_with("0.0.0.0:"))
      return fail(Errc::invalid, std::string(name) +
                                     " is empty; give it an address, such as localhost:PORT or, "
                                     "for all interfaces, " +
                                     otherwise);
    const std::string value = given.value_or("");
    if (!value.empty()) container.launch.variables.push_back({name, "flag " + flag + ":"});
    if (!value.empty() || !otherwise.empty())
      container.flags.push_back(flag + "=" + (value.empty() ? otherwise : value));
  }
  if (!has_flag(arguments, "-fk")) read_enable_fk(lookup("ENABLE_FK").value_or(""), container);
  TRY(read_extension_variables(lookup, has_flag(arguments, "-extensions-path"), container));
  read_data_directory(lookup, host, container);
  TRY_ASSIGN(container.start_delay, parse_delay(lookup("START_DELAY").value_or("")));
  return container;
}

std::string short_host_name() {
  std::array<char, 256> name{};
  if (::gethostname(name.data(), name.size() - 1) != 0) return "localhost";
  return name.data();
}

std::string full_host_name() {
  const std::string name = short_host_name();
  addrinfo hints{};
  hints.ai_socktype = SOCK_STREAM;
  hints.ai_flags = AI_CANONNAME;
  addrinfo* found = nullptr;
  if (::getaddrinfo(name.c_str(), nullptr, &hints, &found) != 0 || found == nullptr) return name;
  std::string full = found->ai_canonname != nullptr ? found->ai_canonname : name;
  ::freeaddrinfo(found);
  return full;
}

}  // namespace lockstep::host
