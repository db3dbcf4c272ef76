#include "sim/clients/requests.h"
#include <fmt/format.h>
#include <boost/json/parse.hpp>
#include <boost/json/serialize.hpp>
#include <utility>

namespace lockstep::sim {

api::Request http_request(std::string method, std::string target, std::string body) {
  api::Request request{.method = std::move(method),
                       .target = std::move(target),
                       .headers = {},
                       .body = std::move(body)};
  if (!request.body.empty()) request.headers.emplace_back("content-type", "application/json");
  return request;
}

std::string header_of(const api::Response& response, std::string_view name) {
  std::string values;
  const auto add = [&](const api::Headers& headers) {
    for (const auto& [each, value] : headers)
      if (each == name) values.append(values.empty() ? "" : ", ").append(value);
  };
  if (response.common) add(*response.common);
  add(response.headers);
  return values;
}

struct JsonCheck::Parsed {
  boost::json::value value;

  [[nodiscard]] const boost::json::value* find(const std::string& pointer) const {
    boost::system::error_code error;
    return value.find_pointer(pointer, error);
  }
};

JsonCheck::JsonCheck(std::string_view body) {
  boost::system::error_code error;
  parsed_ = std::make_shared<const Parsed>(Parsed{.value = boost::json::parse(body, error)});
  require(!error, "the body is not JSON");
}

std::string JsonCheck::at(const std::string& pointer) const {
  const boost::json::value* const found = parsed_->find(pointer);
  if (found == nullptr) return "absent";
  return found->is_string() ? std::string(found->get_string()) : boost::json::serialize(*found);
}

std::uint64_t JsonCheck::number(const std::string& pointer) const {
  const boost::json::value* const found = parsed_->find(pointer);
  return found != nullptr && found->is_int64() ? static_cast<std::uint64_t>(found->get_int64()) : 0;
}

std::size_t JsonCheck::size(const std::string& pointer) const {
  const boost::json::value* const found = parsed_->find(pointer);
  if (found != nullptr && found->is_array()) return found->get_array().size();
  return found != nullptr && found->is_object() ? found->get_object().size() : 0;
}

void JsonCheck::expect(const std::string& pointer, std::string_view expected) {
  const std::string got = at(pointer);
  if (got != expected)
    require(false, fmt::format("{} is {:.200}, expected {:.200}", pointer, got, expected));
}

void JsonCheck::expect(const std::string& pointer, std::uint64_t expected) {
  expect(pointer, std::to_string(expected));
}

void JsonCheck::require(bool holds, std::string_view otherwise) {
  if (!holds && problem_.empty()) problem_ = otherwise;
}

}  // namespace lockstep::sim
