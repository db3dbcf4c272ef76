#include "api/admin/status_warnings.h"

#include <boost/json/parse.hpp>
#include <cstdint>
#include <string>

namespace lockstep::api {
namespace {

bool names_warning(std::string_view name) {
  return name == "differs" || name == "out_of_service" || name == "waits_for" ||
         name.ends_with("warning") || name.ends_with("error") || name.ends_with("trouble");
}

// `prefix` is the dotted path of `object` with a final dot, or empty at the top of the page.
void write_warnings_in(MetricsText& out, const boost::json::object& object,
                       const std::string& prefix) {
  for (const auto& member : object) {
    const std::string_view name = member.key();
    if (const auto* inner = member.value().if_object())
      write_warnings_in(out, *inner, prefix + std::string(name) + '.');
    if (const auto* text = member.value().if_string(); text != nullptr && names_warning(name))
      out.sample(std::uint64_t{text->empty() ? 0U : 1U}, {{"key", prefix + std::string(name)}});
  }
}

}  // namespace

void write_status_warnings(MetricsText& out, std::string_view status) {
  out.family("lockstep_status_warning", "gauge",
             "1 while GET /status has a warning or an error at this key, otherwise 0 or absent.");
  boost::json::parse_options options;
  options.allow_invalid_utf8 = true;  // The page repeats file names, which may hold any bytes.
  boost::system::error_code problem;
  const auto page = boost::json::parse({status.data(), status.size()}, problem, {}, options);
  if (const auto* object = page.if_object()) write_warnings_in(out, *object, "");
}

}  // namespace lockstep::api
