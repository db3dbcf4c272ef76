#include "host/store/file_labels.h"

#include <fmt/format.h>

#include <boost/json/parse.hpp>
#include <boost/json/serialize.hpp>
#include <boost/json/value.hpp>
#include <chrono>
#include <cstddef>
#include <map>
#include <utility>

namespace lockstep::host {
namespace {

// Backups with timestamps each have a new name, so the oldest labels are dropped.
constexpr std::size_t kFileLabelsMax = 256;

boost::json::object metadata_object(std::string_view metadata) {
  boost::system::error_code malformed;
  boost::json::value json = boost::json::parse(metadata, malformed);
  return json.is_object() ? std::move(json.get_object()) : boost::json::object();
}

std::string member_text(const boost::json::value& json, std::string_view name) {
  const auto* member = json.is_object() ? json.get_object().if_contains(name) : nullptr;
  return member != nullptr && member->is_string() ? std::string(member->get_string()) : "";
}

// The newest label comes first.
boost::json::array labels_in(const boost::json::object& metadata) {
  const auto* labels = metadata.if_contains("labels");
  return labels != nullptr && labels->is_array() ? labels->get_array() : boost::json::array();
}

std::string file_version(const struct stat& file) {
  return fmt::format("{} {}.{:09}", file.st_size, file.st_mtim.tv_sec, file.st_mtim.tv_nsec);
}

}  // namespace

env::ObjectLabel find_file_label(std::string_view metadata, const std::string& key,
                                 const struct stat& file) {
  const boost::json::value json = metadata_object(metadata);
  bool is_listed = false;
  for (const boost::json::value& label : labels_in(json.get_object())) {
    if (member_text(label, "name") != key) continue;
    is_listed = true;
    if (member_text(label, "version") == file_version(file))
      return {.id = member_text(label, "id"), .cluster = member_text(label, "cluster")};
  }
  // Release 0.2.0 and rqlite record only the last backup.
  if (is_listed || std::filesystem::path(member_text(json, "name")).filename() != key) return {};
  return {.id = member_text(json, "id"), .cluster = {}};
}

std::string with_file_label(std::string_view metadata, const std::string& key,
                            const struct stat& file, const env::ObjectLabel& label) {
  boost::json::object json = metadata_object(metadata);
  boost::json::array labels;
  labels.push_back(boost::json::object{{"name", key},
                                       {"version", file_version(file)},
                                       {"id", label.id},
                                       {"cluster", label.cluster}});
  // Failed uploads add labels too, so the label of the present file need not be the newest.
  constexpr std::size_t kLabelsOfOneName = 8;
  std::map<std::string, std::size_t> counts;
  for (const boost::json::value& older : labels_in(json))
    if (++counts[member_text(older, "name")] < kLabelsOfOneName && labels.size() < kFileLabelsMax)
      labels.push_back(older);
  json["labels"] = std::move(labels);
  return boost::json::serialize(json);
}

std::string with_last_backup(std::string_view metadata, const std::filesystem::path& path,
                             const std::string& id) {
  const auto now = std::chrono::system_clock::now().time_since_epoch();
  boost::json::object json = metadata_object(metadata);
  json["id"] = id;
  json["timestamp"] = std::chrono::floor<std::chrono::milliseconds>(now).count();
  json["name"] = path.string();
  return boost::json::serialize(json);
}

}  // namespace lockstep::host
