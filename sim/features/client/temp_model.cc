#include "sim/features/client/temp_model.h"

#include <algorithm>

namespace lockstep::sim::real_client {

const TempObject* TempModel::find(std::string_view name) const {
  const auto found = std::ranges::find(objects_, name, &TempObject::name);
  return found == objects_.end() ? nullptr : &*found;
}

std::vector<std::string> TempModel::existing_names() const {
  std::vector<std::string> names;
  for (const TempObject& each : objects_)
    if (!each.is_lost) names.push_back('\'' + each.name + '\'');
  std::ranges::sort(names);
  return names;
}

// Without `table`, a trigger on any table counts.
bool TempModel::has_trigger(bool is_lost, bool is_on_temp_table, std::string_view table) const {
  return std::ranges::any_of(objects_, [&](const TempObject& each) {
    return each.type == TempObject::Type::trigger && each.is_lost == is_lost &&
           each.is_on_temp_table == is_on_temp_table && (table.empty() || each.table == table);
  });
}

TempModel::Verdict TempModel::verdict_on(const TempStep& step) const {
  using enum TempStep::Kind;
  if (step.kind == drop) return Verdict::succeeds;
  if (step.kind == drop_main_table)
    return has_trigger(true, false) ? Verdict::is_refused : Verdict::runs;
  const TempObject* const named = find(step.table);
  if (named != nullptr && named->is_lost && step.schema == TempStep::Schema::none &&
      step.table.starts_with(kHiddenTablePrefix))
    return Verdict::is_refused;
  return step.kind == insert || step.kind == other_change ? verdict_on_change(step) : Verdict::runs;
}

TempModel::Verdict TempModel::verdict_on_change(const TempStep& step) const {
  const bool is_of_main = step.schema == TempStep::Schema::main;
  const bool names_lost_trigger = has_trigger(true, true, step.table);
  if (names_lost_trigger && !is_of_main) return Verdict::is_refused;
  if (!has_trigger(true, false))
    return names_lost_trigger ? Verdict::may_be_refused : Verdict::runs;
  // Only filling a new TEMP table cannot reach a main one, and only if it has no trigger.
  const TempObject* const filled = is_of_main ? nullptr : find(step.table);
  if (step.kind != TempStep::Kind::insert || filled == nullptr || filled->is_lost ||
      has_trigger(false, true, step.table))
    return Verdict::is_refused;
  return has_trigger(false, false, step.table) ? Verdict::may_be_refused : Verdict::runs;
}

void TempModel::note_success(const TempStep& step) {
  using enum TempStep::Kind;
  if (step.kind == create || step.kind == drop || step.kind == rename) change_object(step);
  if (step.kind == begin || step.kind == savepoint) savepoints_.emplace_back(step.name, objects_);
  if (step.kind == commit) savepoints_.clear();
  if (step.kind == rollback) roll_back(false);
  if (step.kind != rollback_to && step.kind != release) return;
  while (savepoints_.back().first != step.name) savepoints_.pop_back();
  if (step.kind == rollback_to)
    objects_ = savepoints_.back().second;
  else
    savepoints_.pop_back();
}

void TempModel::change_object(const TempStep& step) {
  const std::string& name = step.object.name;
  const auto is_target = [&](const TempObject& each) { return each.name == name; };
  const auto is_its_trigger = [&](const TempObject& each) {
    return each.is_on_temp_table && each.table == name;
  };
  if (step.kind == TempStep::Kind::rename) {
    for (TempObject& each : objects_) {
      if (is_its_trigger(each)) each.table = step.name;
      if (is_target(each)) each.name = step.name;
    }
  } else if (step.kind == TempStep::Kind::drop) {
    std::erase_if(objects_, is_target);
    std::erase_if(objects_, is_its_trigger);
  } else if (const TempObject* const earlier = find(name); earlier == nullptr || earlier->is_lost) {
    std::erase_if(objects_, is_target);
    objects_.push_back(step.object);
  }
}

void TempModel::roll_back(bool may_have_committed) {
  if (savepoints_.empty()) return;
  if (!may_have_committed) objects_.clear();
  for (const TempObject& each : savepoints_.front().second)
    if (find(each.name) == nullptr) objects_.push_back(each);
  savepoints_.clear();
}

void TempModel::note_loss() {
  for (TempObject& each : objects_) each.is_lost = true;
}

}  // namespace lockstep::sim::real_client
