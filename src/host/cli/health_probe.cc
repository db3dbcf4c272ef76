#include "host/cli/health_probe.h"

#include <unistd.h>
#include <algorithm>
#include <cstdio>
#include <iterator>
#include <utility>
#include <vector>

#include "api/text/user_text.h"
#include "host/net/http_probe.h"
#include "host/net/https_client.h"
#include "host/os/address.h"
#include "host/runtime/loop.h"

namespace lockstep::host {

namespace {
constexpr Duration kProbePatience = seconds(2);

int complain(const std::string& text, int code) {
  std::fprintf(stderr, "probe: %s\n", api::escape_controls(text).c_str());
  return code;
}

// "user:password"; only the password may have colons.
api::Login parse_login(const std::string& text) {
  const std::size_t colon = std::min(text.find(':'), text.size());
  return {.user = text.substr(0, colon), .password = text.substr(std::min(colon + 1, text.size()))};
}

// Takes the flags out of the arguments.
Result<tls::Settings> take_flags(std::vector<std::string_view>& arguments) {
  tls::Settings settings;
  const std::pair<std::string_view, std::string&> files[] = {{"-http-ca-cert", settings.ca_file},
                                                             {"-http-cert", settings.cert_file},
                                                             {"-http-key", settings.key_file}};
  for (auto it = arguments.begin(); it != arguments.end();) {
    if (!it->starts_with('-')) {
      ++it;
      continue;
    }
    const auto* const file =
        std::ranges::find(files, *it, [](const auto& each) { return each.first; });
    if (*it == "-insecure") {
      settings.verify = false;
    } else if (file == std::end(files)) {
      return fail(Errc::invalid,
                  "unknown flag " + without_credentials(*it) + " (lockstepd -h shows the usage)");
    } else if (it + 1 == arguments.end()) {
      return fail(Errc::invalid, "flag " + std::string(*it) + " needs a file name");
    } else {
      file->second = *(it + 1);
      it = arguments.erase(it);
    }
    it = arguments.erase(it);
  }
  return settings;
}

ProbeResult ask(const HostPort& target, ProbeQuestion question, bool secure,
                const tls::Settings& settings) {
  Loop loop;
  HttpsClient https(loop, settings);
  if (secure) question.https = &https;
  ProbeResult result;
  http_probe(loop, target, question, kProbePatience, [&](ProbeResult answer) {
    result = std::move(answer);
    loop.stop();
  });
  loop.run();
  return result;
}

// A terminal gets control characters escaped; a pipe or a file gets the body as it is.
void print_body(std::string_view body) {
  const bool terminal = ::isatty(STDOUT_FILENO) == 1;
  do {
    const std::string_view line = body.substr(0, body.find('\n'));
    std::puts((terminal ? api::escape_controls(line) : std::string(line)).c_str());
    body.remove_prefix(std::min(line.size() + 1, body.size()));
  } while (!body.empty());
}
}  // namespace

int run_health_probe(std::span<const std::string_view> given, const std::string& address) {
  constexpr std::string_view kHttps = "https://";
  std::vector<std::string_view> arguments(given.begin(), given.end());
  auto settings = take_flags(arguments);
  if (!settings) return complain(settings.error().text, 2);
  ProbeQuestion question{.path = "/readyz"};
  std::string place = address;
  for (const std::string_view each : arguments)
    (each.starts_with('/') ? question.path : place) = each;
  const bool secure = place.starts_with(kHttps);
  if (secure || place.starts_with("http://")) place.erase(0, place.find("//") + 2);
  if (const std::size_t at = place.rfind('@'); at != std::string::npos) {
    question.login = parse_login(place.substr(0, at));
    place = at + 1 < place.size() ? place.substr(at + 1) : address;
  }
  if (const std::size_t slash = place.find('/');
      slash != std::string::npos && !place.contains("://")) {
    if (slash + 1 < place.size()) question.path = place.substr(slash);
    place.resize(slash);
  }
  auto target = parse_host_port(place);
  if (!target) return complain(target.error().text, 2);
  if (is_wildcard(*target)) target->host = "localhost";

  ProbeResult result = ask(*target, question, secure, *settings);
  // Whoever was told nothing of HTTPS wants a yes or a no, and shows nobody a password.
  if (wants_https(result) && !question.login) {
    if (settings->ca_file.empty()) settings->verify = false;
    result = ask(*target, question, true, *settings);
  }
  if (result.kind != ProbeResult::Kind::http)
    return complain(to_string(*target) + ": " + result.why, 1);
  print_body(result.body);
  if (wants_https(result))
    return complain("the node uses HTTPS; write https://" + to_string(*target), 1);
  if (result.status == 401)
    return complain("unauthorized; give a user with the needed permission as USER:PASSWORD@" +
                        to_string(*target),
                    1);
  return result.status / 100 == 2 ? 0 : complain(result.why, 1);
}

}  // namespace lockstep::host
