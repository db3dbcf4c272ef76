#include "sim/features/transactions/program_families.h"

#include <initializer_list>
#include <string_view>

namespace lockstep::sim::hrana {
namespace {

constexpr std::string_view kNote = "INSERT INTO pr_notes(op, value) VALUES(:op, :val)";
constexpr std::string_view kOrder = "INSERT INTO pr_orders(total, op) VALUES(0, :op)";
constexpr std::string_view kItem = "INSERT INTO pr_items(parent, op) VALUES(:key, :op)";
constexpr std::string_view kAudit = "INSERT INTO pr_history(was, op) VALUES(0, :op)";
constexpr std::string_view kOwnItems = "SELECT op FROM pr_items WHERE parent = :key ORDER BY id";
constexpr std::string_view kTakeStock =
    "UPDATE pr_stocks SET value = value - 1, op = :op WHERE id = :row";
constexpr std::string_view kNewest = "SELECT balance FROM pr_ledger ORDER BY id DESC LIMIT 1";
constexpr std::string_view kEntry = "INSERT INTO pr_ledger(balance, op) VALUES(:val + 1, :op)";
constexpr std::string_view kReprice = "UPDATE pr_prices SET value = 1, op = :op WHERE id = :row";
constexpr std::string_view kEdit = "UPDATE pr_pages SET value = 1, op = :op WHERE id = :row";
constexpr std::string_view kBlind = "UPDATE pr_stocks SET value = 9, op = :op WHERE id = :row";
constexpr std::string_view kEnqueue =
    "INSERT INTO pr_jobs(queue, worker, op) VALUES(:topic, 0, :op)";
constexpr std::string_view kPost = "INSERT INTO pr_posts(topic, op) VALUES(:topic, :op)";
constexpr std::string_view kStock = "SELECT value FROM pr_stocks WHERE id = :row";
constexpr std::string_view kFirstJob =
    "SELECT op FROM pr_jobs WHERE queue = :topic AND worker = 0 ORDER BY id LIMIT 1";
constexpr std::string_view kClaimJob =
    "UPDATE pr_jobs SET worker = :op WHERE id = (SELECT min(id) FROM pr_jobs "
    "WHERE queue = :topic AND worker = 0) RETURNING op";
constexpr std::string_view kThread = "SELECT op FROM pr_posts WHERE topic = :topic ORDER BY id";
constexpr std::string_view kLastPost =
    "SELECT op FROM pr_posts WHERE topic = :topic ORDER BY id DESC LIMIT 1";
constexpr std::string_view kLastOrder = "SELECT op FROM pr_orders ORDER BY id DESC LIMIT 1";
constexpr std::string_view kOrderTotal = "UPDATE pr_orders SET total = :val WHERE id = :key";
constexpr std::string_view kSale = "INSERT INTO pr_sales(op, value) VALUES(:op, :row)";

Program program_of(std::initializer_list<std::string_view> statements) {
  Program program;
  for (const std::string_view sql : statements) program.steps.push_back({.sql = sql});
  return program;
}

ProgramFamily ledgers() {
  return {program_of({"INSERT INTO pr_ledger(balance, op) VALUES(1 + coalesce((SELECT balance FROM "
                      "pr_ledger ORDER BY id DESC LIMIT 1), 0), :op)"}),
          program_of({kNewest, kEntry}), program_of({kEntry}), program_of({kEntry, kNewest})};
}

// Each of these takes the highest key for its own.
ProgramFamily newest_orders() {
  return {
      program_of({kOrder, "INSERT INTO pr_items(parent, op) SELECT max(id), :op FROM pr_orders"}),
      program_of({kOrder, kLastOrder}),
      program_of({kOrder,
                  "UPDATE pr_orders SET total = total + 1 WHERE id = (SELECT max(id) FROM "
                  "pr_orders)"}),
      program_of({kOrder,
                  "SELECT op FROM pr_orders WHERE id = (SELECT seq FROM sqlite_sequence WHERE name "
                  "= 'pr_orders')"})};
}

// The client sees neither the old value nor the key that the trigger stores.
ProgramFamily history_triggers() {
  return {program_of({kReprice}), program_of({kReprice, kNote}), program_of({kTakeStock, kAudit})};
}

// A trigger or a default stores the time, and no statement generates a key.
ProgramFamily stored_times() {
  return {program_of({kEdit}), program_of({kEdit, kNote}),
          program_of({kTakeStock, "INSERT INTO pr_edits(was, op) VALUES(0, :op)"})};
}

// Each kind of change precedes each way to draw a key or a time. Only the old values show that a
// blind write was overtaken.
ProgramFamily final_changes() {
  constexpr std::string_view kTime = "INSERT INTO pr_edits(was, op) VALUES(0, :op)";
  ProgramFamily family;
  for (const std::string_view change : {kTakeStock, kBlind, kBlind})
    for (const std::string_view draw : {kOrder, kAudit, kTime})
      family.push_back(program_of({change, draw}));
  return family;
}

ProgramFamily job_queues() {
  const Program asks_if_first = program_of({kEnqueue, kFirstJob});
  return {asks_if_first, asks_if_first, program_of({kEnqueue}), program_of({kClaimJob, kNote})};
}

// An index finds the rows of a topic in the order of their keys.
ProgramFamily shared_lookups() {
  return {program_of({kPost, kThread}), program_of({kPost, kLastPost, kNote}), program_of({kPost})};
}

ProgramFamily orders_with_items() {
  ProgramFamily family = {
      program_of({kOrder, kItem, kItem, kAudit, kOwnItems}),
      program_of(
          {kOrder, kItem, "SELECT count(*) FROM pr_items WHERE parent = :key", kOrderTotal})};
  for (Program& program : family) program.is_independent = true;
  family.push_back(program_of({kTakeStock, kOrder, kItem, kAudit, kOwnItems}));
  family.push_back(program_of({kTakeStock, kOrder}));
  return family;
}

// The value of a stock is its version.
ProgramFamily optimistic_locking() {
  using enum ProgramStep::When;
  const auto decides = [](std::string_view on_success) {
    return Program{
        .steps = {{"UPDATE pr_stocks SET value = value - 1, op = :op WHERE id = :row AND value = "
                   ":val"},
                  {on_success, changed},
                  {"INSERT INTO pr_notes(op, value) VALUES(:op, 'stale')", unchanged}},
        .lookup = "SELECT value FROM pr_stocks WHERE id = :row"};
  };
  return {decides(kOrder), decides(kNote), program_of({kTakeStock})};
}

// Each reader copies what it has read into another table, while the writers change only the table
// that was read.
ProgramFamily readers_beside(ProgramFamily writers, std::initializer_list<std::string_view> reads) {
  for (const std::string_view read : reads) writers.push_back(program_of({read, kNote}));
  return writers;
}

ProgramFamily cascades() {
  Program joins = program_of({"INSERT INTO pr_groups(op, topic) VALUES(:op, :topic)",
                              "INSERT INTO pr_members(op, member_of) VALUES(:op, :op - 1)"});
  Program dissolves =
      program_of({"DELETE FROM pr_groups WHERE op = (SELECT min(op) FROM pr_groups)", kNote});
  joins.needs_foreign_keys = dissolves.needs_foreign_keys = true;
  return readers_beside({joins, dissolves},
                        {"SELECT count(*) FROM pr_members", "SELECT min(op) FROM pr_members"});
}

std::vector<ProgramFamily> all_families() {
  return {ledgers(),
          newest_orders(),
          history_triggers(),
          stored_times(),
          final_changes(),
          job_queues(),
          shared_lookups(),
          orders_with_items(),
          optimistic_locking(),
          readers_beside({program_of({kTakeStock})}, {kStock}),
          readers_beside({program_of({kSale})}, {"SELECT value FROM pr_totals WHERE id = :row",
                                                 "SELECT value FROM pr_revenue"}),
          cascades(),
          readers_beside({program_of({"INSERT INTO pr_cart(op, value) VALUES(:op, 1)"}),
                          program_of({"DELETE FROM pr_cart", kNote})},
                         {"SELECT count(*) FROM pr_cart", "SELECT max(op) FROM pr_cart"}),
          readers_beside({program_of({kNote})}, {kStock})};
}

// The statements from which the programs of one drawn family are made.
struct Subject {
  std::string_view opening;  // The first statement of each program. It provides :key.
  std::vector<std::string_view> writes;
  std::vector<std::string_view> reads;
};

Subject draw_subject(Rng& rng) {
  switch (rng.below(6)) {
    case 0:
      return {kEnqueue,
              {kEnqueue, kEnqueue, kClaimJob},
              {kFirstJob, "SELECT op FROM pr_jobs WHERE queue = :topic ORDER BY id"}};
    case 1:
      return {kOrder,
              {kOrder, kItem, kOrderTotal},
              {kOwnItems, kLastOrder, "SELECT op FROM pr_orders WHERE id >= :key ORDER BY id"}};
    case 2:
      return {kEntry, {kEntry, kAudit}, {kNewest, "SELECT count(*) FROM pr_ledger"}};
    case 3:
      return {kTakeStock,
              {kTakeStock, kBlind, kReprice, kEdit, kSale},
              {kStock, "SELECT value FROM pr_revenue",
               "SELECT op FROM pr_history ORDER BY id DESC LIMIT 2"}};
    default:
      return {kPost,
              {kPost, kPost, kPost, kNote},
              {kThread, kThread, kLastPost, "SELECT count(*) FROM pr_posts WHERE topic = :topic"}};
  }
}

Program draw_long_program(Rng& rng, const Subject& subject) {
  Program program = program_of({subject.opening});
  const auto add = [&](const std::vector<std::string_view>& choices) {
    program.steps.push_back({.sql = choices[rng.below(choices.size())]});
  };
  for (std::uint64_t left = rng.between(1, 3); left > 0; --left) {
    if (rng.chance(1, 5)) add(subject.reads);
    add(subject.writes);
  }
  add(subject.reads);
  if (rng.chance(1, 3)) program.steps.push_back({.sql = kNote});
  return program;
}

}  // namespace

ProgramFamily draw_program_family(Rng& rng) {
  const Subject subject = draw_subject(rng);
  ProgramFamily family(2, program_of({subject.opening}));
  family.push_back(draw_long_program(rng, subject));
  family.push_back(draw_long_program(rng, subject));
  return family;
}

const std::vector<ProgramFamily>& program_families() {
  static const std::vector<ProgramFamily> kFamilies = all_families();
  return kFamilies;
}

}  // namespace lockstep::sim::hrana
