// Transactions over lists, the requests that say most about isolation: each appends to some of the
// lists in two tables and reads some, in one transaction. What was seen is judged by
// check::check_isolation().
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "sim/clients/workload.h"

namespace lockstep::sim {

inline constexpr std::array<const char*, 2> kListTables = {"la", "lb"};
inline constexpr std::int64_t kListsEach = 3;
// Step i of a transaction appends the element Task::value * kListStepsMax + i.
inline constexpr std::int64_t kListStepsMax = 4;

// `list` and `element` are SQL expressions.
std::string read_list_sql(std::string_view table, std::string_view list);
std::string append_sql(std::string_view table, std::string_view list, std::string_view element);

// The statements that make its tables, as the body of one request. They may be repeated.
std::string transactions_setup();
// Act::transaction. What it does follows from task.value alone; 0 reads all lists. Some end with a
// statement that fails, after which nothing of them may be left.
api::Request transaction_request(const Task& task, Duration timeout, bool unified);
// As add_to_record().
std::optional<std::string> add_transaction(const Observed& seen, Record& record);

}  // namespace lockstep::sim
