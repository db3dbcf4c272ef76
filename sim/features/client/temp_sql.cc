#include "sim/features/client/temp_sql.h"

#include <fmt/format.h>

#include <cctype>
#include <cstdint>
#include <string>
#include <utility>

#include "sim/machine/util/draws.h"

namespace lockstep::sim::real_client {
namespace {

using StepKind = TempStep::Kind;
using StepSchema = TempStep::Schema;
using ObjectType = TempObject::Type;

constexpr std::array kObjectTypeWords = {"TABLE", "VIEW", "TRIGGER"};

const char* draw_temp_name(Rng& rng) {
  return one_of(rng, {"lo_both_1", "lo_both_1", "lo_both_2", "lo_temp"});
}

std::string spelled(Rng& rng, std::string name, StepSchema schema = StepSchema::none) {
  constexpr std::array kPrefixes = {"", "main.", "temp."};
  if (rng.chance(1, 4))
    for (char& c : name) c = static_cast<char>(std::toupper(c));
  return kPrefixes.at(std::to_underlying(schema)) +
         fmt::format(fmt::runtime(one_of(rng, {"{}", "{}", "{}", R"("{}")", "[{}]", "`{}`"})),
                     name);
}

std::string spelled_temp(Rng& rng, const std::string& name) {
  return spelled(rng, name, rng.chance(1, 3) ? StepSchema::temp : StepSchema::none);
}

TempStep draw_table_creation(Rng& rng) {
  const TempObject object{.type = rng.chance(1, 4) ? ObjectType::view : ObjectType::table,
                          .name = draw_temp_name(rng)};
  const bool is_qualified = rng.chance(1, 4);
  const char* const temp = is_qualified ? "" : one_of(rng, {"TEMP ", "temporary "});
  const char* const condition = one_of(rng, {"", "IF NOT EXISTS "});
  const std::string name =
      spelled(rng, object.name, is_qualified ? StepSchema::temp : StepSchema::none);
  return {StepKind::create,
          fmt::format(
              "CREATE {}{} {}{}{}", temp, kObjectTypeWords.at(std::to_underlying(object.type)),
              condition, name,
              object.type == ObjectType::view ? " AS SELECT 1 AS a" : "(a INTEGER PRIMARY KEY)"),
          object};
}

// SQLite would move a trigger on an unqualified main table to a later TEMP table of that name.
TempStep draw_trigger_creation(Rng& rng, const TempModel& model) {
  TempStep step{.kind = StepKind::create, .table = draw_temp_name(rng)};
  const TempObject* const table = rng.chance(1, 5) ? nullptr : model.find(step.table);
  if (table == nullptr) {
    step.table = one_of(rng, {"lo_main", "lo_both_1"});
    if (step.table != "lo_main") step.schema = StepSchema::main;
  }
  step.object = {.type = ObjectType::trigger,
                 .name = one_of(rng, {"lo_hook_1", "lo_hook_2"}),
                 .table = step.table,
                 .is_on_temp_table = table != nullptr};
  // A trigger on a TEMP table is temporary even without that word.
  const char* const temp = table != nullptr && !table->is_lost && rng.chance(1, 2) ? "" : "TEMP ";
  const char* const condition = one_of(rng, {"", "IF NOT EXISTS "});
  const std::string name = spelled(rng, step.object.name);
  const char* const event = one_of(rng, {"AFTER INSERT", "BEFORE UPDATE OF a"});
  step.sql = fmt::format("CREATE {}TRIGGER {}{} {} ON {} BEGIN SELECT 1; END", temp, condition,
                         name, event, spelled(rng, step.table, step.schema));
  return step;
}

TempStep draw_object_change(Rng& rng, const TempModel& model) {
  const TempObject& object = model.objects()[rng.below(model.objects().size())];
  const std::string name = spelled_temp(rng, object.name);
  const std::string new_name = draw_temp_name(rng);
  if (object.type == ObjectType::table && !object.is_lost && model.find(new_name) == nullptr)
    return {.kind = StepKind::rename,
            .sql = fmt::format("ALTER TABLE {} RENAME TO {}", name, spelled(rng, new_name)),
            .object = object,
            .name = new_name};
  return {StepKind::drop,
          fmt::format("DROP {} {}{}", kObjectTypeWords.at(std::to_underlying(object.type)),
                      one_of(rng, {"", "IF EXISTS "}), name),
          object};
}

TempStep draw_control(Rng& rng, const TempModel& model) {
  if (!model.is_in_transaction())
    return {StepKind::begin, one_of(rng, {"BEGIN", "BEGIN", "BEGIN IMMEDIATE"})};
  // A rollback to a savepoint is of interest only if that exists.
  if (!model.has_savepoint() && rng.chance(1, 2))
    return {.kind = StepKind::savepoint, .sql = "SAVEPOINT s", .name = "s"};
  using Control = std::pair<StepKind, const char*>;
  const auto [kind, verb] = one_of<Control>(rng, {{StepKind::savepoint, "SAVEPOINT "},
                                                  {StepKind::savepoint, "SAVEPOINT "},
                                                  {StepKind::rollback_to, "ROLLBACK TO "},
                                                  {StepKind::rollback_to, "ROLLBACK TO SAVEPOINT "},
                                                  {StepKind::release, "RELEASE "},
                                                  {StepKind::commit, "COMMIT"},
                                                  {StepKind::commit, "END"},
                                                  {StepKind::rollback, "ROLLBACK"}});
  if (kind == StepKind::commit || kind == StepKind::rollback) return {kind, verb};
  const std::string name = one_of(rng, {"s", "s", "t"});
  return {.kind = kind, .sql = verb + spelled(rng, name), .name = name};
}

}  // namespace

TempStep draw_table_use(Rng& rng) {
  using Use = std::pair<StepKind, const char*>;
  const auto [kind, pattern] = one_of<Use>(
      rng, {{StepKind::insert, "INSERT OR IGNORE INTO {} VALUES(1)"},
            {StepKind::insert, "REPLACE INTO {}(a) SELECT 2"},
            {StepKind::insert, "WITH v(a) AS (VALUES(3)) REPLACE INTO {} SELECT a FROM v"},
            {StepKind::other_change, "UPDATE {} SET a = a"},
            {StepKind::other_change, "/* A comment. */ DELETE FROM {} WHERE a = 1"},
            {StepKind::query, "SELECT count(*) FROM {}"},
            {StepKind::query, "SELECT 'lo_both_2', count(*) FROM (SELECT 1) JOIN {}"}});
  TempStep step{.kind = kind, .table = rng.chance(1, 5) ? "lo_main" : draw_temp_name(rng)};
  if (rng.chance(1, 4)) step.schema = rng.chance(1, 2) ? StepSchema::main : StepSchema::temp;
  // Where SQLite expects a table, it takes a string for a name.
  const bool is_string = step.schema == StepSchema::none && rng.chance(1, 8);
  step.sql = fmt::format(fmt::runtime(pattern), is_string ? '\'' + step.table + '\''
                                                          : spelled(rng, step.table, step.schema));
  return step;
}

std::vector<TempStep> probes_of_losses() {
  std::vector<TempStep> all;
  for (const std::string table : {"lo_both_1", "lo_both_2"})
    all.push_back({.sql = "SELECT count(*) FROM " + table, .table = table});
  for (const std::string table : {"lo_main", "lo_temp"})
    all.push_back(
        {.kind = StepKind::other_change, .sql = "UPDATE " + table + " SET a = a", .table = table});
  return all;
}

TempStep draw_temp_step(Rng& rng, const TempModel& model) {
  const std::uint64_t percent = rng.below(100);
  if (percent < (model.is_in_transaction() ? 35U : 10U)) return draw_control(rng, model);
  if (percent < (model.is_in_transaction() ? 48U : 60U)) return draw_table_use(rng);
  const std::uint64_t choice = rng.below(40);
  if (choice < 3) return {StepKind::drop_main_table, "DROP TABLE IF EXISTS lo_missing"};
  if (choice < 11) return draw_trigger_creation(rng, model);
  if (choice < 25 || model.objects().empty()) return draw_table_creation(rng);
  return draw_object_change(rng, model);
}

}  // namespace lockstep::sim::real_client
