#include "api/http/cross_site.h"

#include <algorithm>
#include <string>

namespace lockstep::api {
namespace {

const std::string* first_header(const Request& request, std::string_view name) {
  const auto found = std::ranges::find(request.headers, name, &Headers::value_type::first);
  return found == request.headers.end() ? nullptr : &found->second;
}

bool needs_no_preflight(const std::string* content_type) {
  if (content_type == nullptr) return true;
  std::string type = *content_type;
  for (char& c : type)
    if (c >= 'A' && c <= 'Z') c = static_cast<char>(c - 'A' + 'a');
  return type.empty() || type.contains("text/plain") || type.contains("multipart/form-data") ||
         type.contains("application/x-www-form-urlencoded");
}

}  // namespace

bool is_foreign_origin(std::string_view origin, std::string_view fetch_site,
                       std::string_view host) {
  if (origin.empty()) return false;
  if (!fetch_site.empty()) return fetch_site != "same-origin" && fetch_site != "none";
  constexpr std::string_view kAfterScheme = "://";
  const auto scheme_end = origin.find(kAfterScheme);
  return scheme_end == std::string_view::npos ||
         origin.substr(scheme_end + kAfterScheme.size()) != host;
}

bool may_be_forged(const Request& request, std::string_view allowed_origin) {
  const std::string* const origin = first_header(request, kForeignOriginHeader);
  if (origin == nullptr || allowed_origin == "*" || allowed_origin == *origin) return false;
  return request.method == "POST" && first_header(request, "authorization") != nullptr &&
         needs_no_preflight(first_header(request, "content-type"));
}

}  // namespace lockstep::api
