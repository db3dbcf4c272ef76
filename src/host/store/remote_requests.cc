#include "host/store/remote_requests.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <boost/json/parse.hpp>
#include <boost/json/serialize.hpp>
#include <boost/json/value.hpp>
#include <cctype>
#include <cstdint>
#include <ctime>
#include <utility>

namespace lockstep::host {
namespace {

constexpr int kAttempts = 4;

bool is_transient(const Result<CurlResponse>& response) {
  if (!response) return response.error().code == Errc::io || response.error().code == Errc::timeout;
  return response->status == 408 || response->status == 429 ||
         (response->status >= 500 && response->status != 501) ||
         xml_text(response->body, "Code") == "RequestTimeout";
}

Status pause_after(CurlClient& client, int attempt) {
  if (client.sleep(milliseconds(100) * (1 << attempt))) return {};
  return fail(Errc::cancelled, "the request was cancelled");
}

}  // namespace

Result<CurlResponse> send_with_retries(CurlClient& client, const MakeRequest& make) {
  for (int attempt = 1;; ++attempt) {
    TRY_ASSIGN(const CurlRequest request, make());
    auto response = client.send(request);
    if (response && response->ok() && !xml_elements(response->body, "Error").empty() &&
        !response->body.starts_with('{'))
      response->status = 500;
    if (attempt == kAttempts || !is_transient(response)) return response;
    TRY(pause_after(client, attempt));
  }
}

Result<CurlResponse> download_with_retries(
    CurlClient& client, const std::function<Result<CurlRequest>(const CurlHeaders&)>& make,
    std::string_view version_header, const env::ObjectSink& sink) {
  std::uint64_t delivered = 0;
  std::string version;
  Status accepted;
  for (int attempt = 1;; ++attempt) {
    const std::uint64_t offset = delivered;
    CurlHeaders range;
    if (offset > 0) range.emplace_back("range", fmt::format("bytes={}-", offset));
    TRY_ASSIGN(CurlRequest request, make(range));
    request.on_head = [&](const CurlResponse& head) {
      if (offset == 0) version = head.header(version_header);
      if (offset > 0 &&
          (version.empty() || version != head.header(version_header) ||
           !head.header("content-range").starts_with(fmt::format("bytes {}-", offset))))
        accepted = fail(Errc::io,
                        "the download broke off and cannot be continued, because the object was "
                        "replaced or the server does not support ranges");
      return accepted;
    };
    request.on_body = [&](std::string_view piece) {
      delivered += piece.size();
      accepted = sink(piece);
      return accepted;
    };
    auto response = client.send(request);
    if (delivered > offset) attempt = 1;
    if (!accepted || attempt == kAttempts || !is_transient(response)) return response;
    TRY(pause_after(client, attempt));
  }
}

Result<std::string_view> PartReader::next(std::size_t bytes) {
  part_.clear();
  while (!has_ended_) {
    if (pending_.empty()) {
      TRY_ASSIGN(pending_, source_());
      has_ended_ = pending_.empty();
    }
    const std::string_view taken = pending_.substr(0, bytes - part_.size());
    if (taken.empty()) break;
    if (!part_.empty()) part_.reserve(bytes);
    part_ += taken;
    pending_.remove_prefix(taken.size());
  }
  return part_;
}

Result<bool> ListingOrder::admits(const std::string& key) {
  if (key < last_)
    return fail(Errc::io,
                "the server does not list objects in the order of their names; use a bucket that "
                "does, such as a general purpose bucket of S3");
  return std::exchange(last_, key) != key && key > after_;
}

std::optional<Endpoint> parse_store_endpoint(std::string_view text) {
  Endpoint endpoint{.scheme = "https", .host = {}, .path = {}};
  if (const std::size_t end = text.find("://"); end != std::string_view::npos) {
    endpoint.scheme = text.substr(0, end);
    text.remove_prefix(end + 3);
  }
  while (text.ends_with('/')) text.remove_suffix(1);
  endpoint.host = text.substr(0, text.find('/'));
  endpoint.path = text.substr(endpoint.host.size());
  if ((endpoint.scheme != "http" && endpoint.scheme != "https") || endpoint.host.empty() ||
      percent_encode(text, ":/[]") != text)
    return std::nullopt;
  return endpoint;
}

std::string percent_encode(std::string_view text, std::string_view kept) {
  std::string encoded;
  for (const char each : text) {
    const auto byte = static_cast<unsigned char>(each);
    if ((byte < 128 && std::isalnum(byte) != 0) || std::string_view("-._~").contains(each) ||
        kept.contains(each))
      encoded += each;
    else
      encoded += fmt::format("%{:02X}", byte);
  }
  return encoded;
}

std::vector<std::string_view> xml_elements(std::string_view xml, std::string_view tag) {
  const std::string open = fmt::format("<{}>", tag);
  const std::string close = fmt::format("</{}>", tag);
  std::vector<std::string_view> elements;
  while (xml.contains(open)) {
    xml.remove_prefix(xml.find(open) + open.size());
    const std::size_t end = xml.find(close);
    if (end == std::string_view::npos) break;
    elements.push_back(xml.substr(0, end));
  }
  return elements;
}

std::string xml_text(std::string_view xml, std::string_view tag) {
  using Entity = std::pair<std::string_view, char>;
  static constexpr std::array kEntities = {
      Entity{"&amp;", '&'},   Entity{"&lt;", '<'},  Entity{"&gt;", '>'},  Entity{"&quot;", '"'},
      Entity{"&apos;", '\''}, Entity{"&#34;", '"'}, Entity{"&#39;", '\''}};
  const auto elements = xml_elements(xml, tag);
  std::string text;
  for (std::string_view rest = elements.empty() ? "" : elements.front(); !rest.empty();) {
    const auto* entity = std::ranges::find_if(
        kEntities, [&](const Entity& each) { return rest.starts_with(each.first); });
    text += entity != kEntities.end() ? entity->second : rest.front();
    rest.remove_prefix(entity != kEntities.end() ? entity->first.size() : 1);
  }
  return text;
}

std::string json_text_at(std::string_view json, std::string_view pointer) {
  boost::system::error_code error;
  const boost::json::value document = boost::json::parse(json, error);
  const auto* value = document.find_pointer(pointer, error);
  if (value == nullptr) return "";
  if (value->is_string()) return std::string(value->get_string());
  return value->is_number() ? boost::json::serialize(*value) : "";
}

std::string utc_now(const char* format) {
  const std::time_t now = std::time(nullptr);
  std::tm parts{};
  ::gmtime_r(&now, &parts);
  std::array<char, 64> text{};
  return {text.data(), std::strftime(text.data(), text.size(), format, &parts)};
}

}  // namespace lockstep::host
