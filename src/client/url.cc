#include "client/url.h"

#include <algorithm>
#include <cctype>
#include <charconv>

namespace lockstep::client {

std::string percent_decoded(std::string_view text) {
  std::string out;
  for (std::size_t at = 0; at < text.size(); ++at) {
    unsigned byte = 0;
    const char* const digits = text.data() + at + 1;
    if (text[at] == '%' && at + 2 < text.size() &&
        std::from_chars(digits, digits + 2, byte, 16).ptr == digits + 2) {
      out += static_cast<char>(byte);
      at += 2;
    } else {
      out += text[at];
    }
  }
  return out;
}

namespace {

// The length of "scheme://" at the start of `text`, or 0.
std::size_t scheme_length(std::string_view text) {
  const std::size_t colon = text.find(':');
  return colon != std::string_view::npos && text.substr(colon).starts_with("://") ? colon + 3 : 0;
}

}  // namespace

Result<NodeUrl> parse_node_url(std::string_view text, const std::string& default_port) {
  const auto refuse = [shown = without_password(text)](const char* why) {
    return fail(Errc::invalid, "address \"" + shown + "\": " + why);
  };
  NodeUrl url;
  std::string scheme(text.substr(0, scheme_length(text)));
  for (char& c : scheme) c = static_cast<char>(std::tolower(static_cast<unsigned char>(c)));
  if (!scheme.empty() && scheme != "http://" && scheme != "https://")
    return refuse("the scheme must be http or https");
  if (!scheme.empty()) url.https = scheme == "https://";
  text.remove_prefix(scheme.size());
  if (const std::size_t at = text.rfind('@'); at != std::string_view::npos) {
    if (!text.substr(0, at).contains(':')) return refuse("credentials must be USER:PASSWORD@");
    url.credentials = percent_decoded(text.substr(0, at));
    text.remove_prefix(at + 1);
  }
  if (const std::size_t mark = text.find('?'); mark != std::string_view::npos) {
    url.query = text.substr(mark + 1);
    text = text.substr(0, mark);
  }
  while (text.ends_with('/')) text.remove_suffix(1);
  const std::size_t slash = std::min(text.find('/'), text.size());
  url.path = text.substr(slash);
  std::string address(text.substr(0, slash));
  if (!address.contains(':') || address.ends_with(']')) address += ':' + default_port;
  TRY_ASSIGN(url.address, parse_host_port(address));
  if (url.address.host.empty()) return refuse("the host is missing");
  return url;
}

std::vector<std::string_view> split_node_list(std::string_view list) {
  std::vector<std::string_view> entries;
  while (!list.empty()) {
    if (list.front() == ' ' || list.front() == ',') {
      list.remove_prefix(1);
      continue;
    }
    // An @ that comes before the next URL ends this entry's credentials.
    const std::size_t at = list.substr(0, list.find("://", scheme_length(list))).find('@');
    const std::size_t comma = list.find(',', at == std::string_view::npos ? 0 : at);
    const std::string_view entry = list.substr(0, comma);
    entries.push_back(entry.substr(0, entry.find_last_not_of(' ') + 1));
    list.remove_prefix(entry.size());
  }
  return entries;
}

std::string without_password(std::string_view text) {
  const std::size_t at = text.rfind('@');
  if (at == std::string_view::npos) return std::string(text);
  return std::string(text.substr(0, std::min(scheme_length(text), at))) + "***" +
         std::string(text.substr(at));
}

}  // namespace lockstep::client
