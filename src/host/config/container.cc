#include "host/config/container.h"

#include <netdb.h>
#include <sys/socket.h>
#include <unistd.h>

#include <array>
#include <utility>

#include "base/duration.h"

namespace lockstep::host {

namespace {

// A plain number means seconds, as for sleep(1), which reads it in rqlite's image.
Result<Duration> parse_delay(const std::string& text) {
  if (text.empty()) return Duration{};
  const bool plain = text.find_first_not_of("0123456789") == std::string::npos;
  auto parsed = parse_duration(plain ? text + "s" : text);
  if (!parsed || *parsed < Duration{})
    return fail(Errc::invalid, "START_DELAY: \"" + text + "\" is not a valid duration");
  return parsed;
}

}  // namespace

Result<Container> read_container(const Lookup& lookup, const std::string& short_name,
                                 const std::string& full_name) {
  for (const char* name : {"SQLITE_EXTENSIONS", "CUSTOM_SQLITE_EXTENSIONS_PATH"}) {
    if (!lookup(name).empty())
      return fail(Errc::invalid, std::string(name) + ": SQLite extensions are not supported yet");
  }
  const auto or_else = [&lookup](const char* name, const std::string& otherwise) {
    std::string value = lookup(name);
    return value.empty() ? otherwise : value;
  };
  Container container;
  container.flags = {"-node-id=" + or_else("NODE_ID", short_name),
                     "-http-addr=" + or_else("HTTP_ADDR", "0.0.0.0:4001"),
                     "-raft-addr=" + or_else("RAFT_ADDR", "0.0.0.0:4002")};
  constexpr std::array<std::pair<const char*, const char*>, 3> kOptional{
      {{"HTTP_ADV_ADDR", "-http-adv-addr="},
       {"RAFT_ADV_ADDR", "-raft-adv-addr="},
       {"ENABLE_FK", "-fk="}}};
  for (const auto& [name, flag] : kOptional) {
    if (const std::string value = lookup(name); !value.empty())
      container.flags.push_back(flag + value);
  }
  container.fallback = {.data_folder = or_else("DATA_DIR", "/lockstep/file/data"),
                        .host = full_name};
  TRY_ASSIGN(container.start_delay, parse_delay(lookup("START_DELAY")));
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
