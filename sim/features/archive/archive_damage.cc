#include "sim/features/archive/archive_damage.h"

#include <algorithm>

#include "node/archive/catalog.h"
#include "node/archive/settings_record.h"

namespace lockstep::sim {

void ArchiveDamage::add(const std::string& name) {
  ++count_;
  if (const auto object = node::parse_object_name(name))
    objects_.push_back(*object);
  else if (const auto record = node::parse_settings_record(name))
    settings_histories_.insert(record->history);
  else
    marks_.insert(name);
}

bool ArchiveDamage::touches(std::string_view scope, LogIndex first, LogIndex last) const {
  return std::ranges::any_of(objects_, [&](const node::ObjectName& object) {
    return object.history.starts_with(scope) && node::state_index(object) >= first &&
           object.first <= last;
  });
}

}  // namespace lockstep::sim
