#include "client/stream/temp_objects.h"

#include <algorithm>
#include <array>
#include <utility>

#include "base/bugs.h"
#include "base/text/json_string.h"
#include "base/text/sql_tokens.h"

namespace lockstep::client {

struct TempObjects::Target {
  // Reads `[SCHEMA.]NAME` at `words[at]`.
  static Target at(const SqlWords& words, std::size_t at, std::string type) {
    const bool has_schema = at + 2 < words.size() && words[at + 1] == ".";
    const std::size_t name = has_schema ? at + 2 : at;
    if (name >= words.size()) return {};
    return {std::move(type), has_schema ? words[at] : "", words[name], name + 1};
  }

  // The type is empty for a statement that is not about a table, view or trigger.
  static Target of(const SqlWords& words) {
    if (words.size() < 3 || !is_one_of(words[0], {"create", "drop", "alter"})) return {};
    const bool is_temp = is_one_of(words[1], {"temp", "temporary"});
    const std::size_t type = is_temp || words[1] == "virtual" ? 2 : 1;
    if (!is_one_of(words[type], {"table", "view", "trigger"})) return {};
    std::size_t name = type + 1;
    if (name + 2 < words.size() && words[name] == "if") name += words[name + 1] == "not" ? 3 : 2;
    Target target = at(words, name, words[type]);
    if (is_temp) target.schema = "temp";
    return target;
  }

  std::string type;
  std::string schema;
  std::string name;
  std::size_t end = 0;  // The index of the next word.
};

namespace {

// This many words reach the table of a trigger that lists all 2,000 columns after UPDATE OF.
constexpr std::size_t kHeadWordsMax = 4100;

Outcome refusal_for(const std::string& type, const std::string& name, const std::string& danger) {
  return {Outcome::Kind::error, Code::sqlite_error,
          "the statement did not run, because the connection has lost its TEMP " + type + ' ' +
              json_string(name) + ", " + danger + ". Create the " + type +
              " again, drop it, or open a new connection"};
}

Statement main_table_query(const std::string& name) {
  return Statement(
      "SELECT 1 FROM main.sqlite_master WHERE type <> 'trigger' AND name = ? COLLATE NOCASE",
      std::array{Value{Value::Type::text, name}});
}

}  // namespace

// Tables and views share their names, and triggers have their own.
const TempObjects::Object* TempObjects::find(const Target& target) const {
  if (target.type.empty() || (!target.schema.empty() && target.schema != "temp")) return nullptr;
  const auto found = std::ranges::find_if(objects_, [&](const Object& each) {
    return each.name == target.name && (each.type == "trigger") == (target.type == "trigger");
  });
  return found == objects_.end() ? nullptr : &*found;
}

bool TempObjects::has_lost() const {
  return std::ranges::any_of(objects_, [this](const Object& each) { return is_lost(each); });
}

bool TempObjects::drops_lost(const Statement& statement) const {
  if (!has_lost()) return false;
  const SqlWords words = words_of(statement.sql, kHeadWordsMax);
  const Target target = Target::of(words);
  const Object* const named = find(target);
  return named != nullptr && words[0] == "drop" && is_lost(*named) && named->type == target.type;
}

std::optional<Outcome> TempObjects::intercept(const Statement& statement, const Ask& ask) const {
  // This includes its description, because the server could not compile it.
  if (drops_lost(statement)) return Outcome{};
  if ((statement.kind != Statement::Kind::read && statement.kind != Statement::Kind::write) ||
      !has_lost())
    return std::nullopt;
  const SqlWords words = words_of(statement.sql, kHeadWordsMax);
  const Object* const named = find(Target::of(words));
  for (const Object& each : objects_) {
    if (!is_lost(each) || each.type != "trigger") continue;
    if (may_fire(each, statement, words) && !LOCKSTEP_BUG(client_writes_without_lost_trigger))
      return refusal_for(each.type, each.name, "which it could have fired");
  }
  // A query can end the transaction, which changes `objects_`.
  std::vector<Object> mentioned;
  for (const Object& each : objects_)
    if (is_lost(each) && each.type != "trigger" && (&each != named || words[0] != "create") &&
        has_unqualified_name(statement.sql, each.name))
      mentioned.push_back(each);
  for (const Object& each : mentioned) {
    bool is_in_main = false;
    if (Outcome asked = ask(main_table_query(each.name), is_in_main); !asked) return asked;
    if (is_in_main || LOCKSTEP_BUG(client_refuses_any_lost_name))
      return refusal_for(each.type, each.name, "and the main database has a table of that name");
  }
  return std::nullopt;
}

// A change can reach any main table through triggers and foreign keys, and so can DROP TABLE. But a
// program may fill a new TEMP table before it creates its triggers again.
bool TempObjects::may_fire(const Object& trigger, const Statement& statement,
                           const SqlWords& words) const {
  if (!statement.changes_rows) {
    const Target target = Target::of(words);
    return target.type == "table" && words[0] == "drop" && find(target) == nullptr &&
           !trigger.is_on_temp_table;
  }
  if (trigger.is_on_temp_table) return std::ranges::count(words, trigger.table) > 0;
  const auto into = std::ranges::find(words, "into");
  const Object* const filled =
      find(Target::at(words, static_cast<std::size_t>(into - words.begin()) + 1, "table"));
  return filled == nullptr || is_lost(*filled) ||
         std::ranges::any_of(objects_, [&](const Object& each) {
           return each.table == filled->name && !is_lost(each);
         });
}

void TempObjects::note_success(const Statement& statement) {
  using enum Statement::Kind;
  if (statement.kind == savepoint || statement.kind == release || statement.kind == rollback_to)
    return note_savepoint(statement);
  if (statement.kind != write || statement.changes_rows ||
      (objects_.empty() && !statement.creates_objects))
    return;
  const SqlWords words = words_of(statement.sql, kHeadWordsMax);
  const Target target = Target::of(words);
  if (target.type.empty()) return;
  if (words[0] == "create") return note_creation(target, words);
  const Object* const named = find(target);
  const bool is_temp = named != nullptr;
  const auto is_target = [&](const Object& each) {
    return is_temp && each.name == target.name && each.type == target.type;
  };
  const auto is_its_trigger = [&](const Object& each) {
    return target.type != "trigger" && each.table == target.name &&
           each.is_on_temp_table == is_temp;
  };
  if (words[0] == "drop") {
    std::erase_if(objects_,
                  [&](const Object& each) { return is_target(each) || is_its_trigger(each); });
  } else if (words.size() == target.end + 3 && words[target.end] == "rename" &&
             words[target.end + 1] == "to") {
    for (Object& each : objects_) {
      if (is_its_trigger(each)) each.table = words.back();
      if (is_target(each)) each.name = words.back();
    }
  }
}

// The name is the last word of SAVEPOINT, RELEASE and ROLLBACK TO.
void TempObjects::note_savepoint(const Statement& statement) {
  std::string name = words_of(statement.sql, kHeadWordsMax).back();
  if (statement.kind == Statement::Kind::savepoint)
    return savepoints_.push_back({std::move(name), objects_});
  for (std::size_t level = savepoints_.size(); level-- > 0;) {
    if (savepoints_[level].name != name) continue;
    const bool rolls_back = statement.kind == Statement::Kind::rollback_to;
    if (rolls_back && !LOCKSTEP_BUG(client_objects_ignore_savepoint))
      objects_ = savepoints_[level].objects;
    return savepoints_.resize(rolls_back ? level + 1 : level);
  }
}

void TempObjects::note_creation(const Target& target, const SqlWords& words) {
  Object made{.type = target.type, .name = target.name, .generation = generation_};
  if (target.type == "trigger") {
    const auto on =
        std::find(words.begin() + static_cast<std::ptrdiff_t>(target.end), words.end(), "on");
    const Target table =
        Target::at(words, static_cast<std::size_t>(on - words.begin()) + 1, "table");
    made.table = table.name;
    made.is_on_temp_table = find(table) != nullptr;
  }
  // A trigger on a TEMP table is temporary even without that word.
  if (target.schema != "temp" && !made.is_on_temp_table) return;
  const Object* const earlier = find(target);
  if (earlier != nullptr && !is_lost(*earlier)) return;  // IF NOT EXISTS has done nothing.
  if (earlier != nullptr) objects_.erase(objects_.begin() + (earlier - objects_.data()));
  objects_.push_back(std::move(made));
}

void TempObjects::commit() {
  committed_ = objects_;
  savepoints_.clear();
  is_commit_in_doubt_ = false;
}

void TempObjects::roll_back() {
  if (!is_commit_in_doubt_) objects_.clear();
  for (const Object& each : committed_)
    if (find({each.type, "temp", each.name}) == nullptr) objects_.push_back(each);
  commit();
}

}  // namespace lockstep::client
