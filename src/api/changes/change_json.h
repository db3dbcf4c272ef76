// Reads a page of the change log on this node, and renders its events in rqlite's JSON format.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "api/request/context.h"
#include "base/instruments.h"
#include "sql/changes/change_query.h"

namespace lockstep::api {

inline constexpr Tunable<std::uint64_t> kChangePageBytes{"feed_page_bytes", 256U << 10U};

struct EventStyle {
  std::vector<std::string> tables = {};  // Empty: all. LOAD and GAP concern every table.
  // If not set, a GAP event stands in for LOAD, and for a SCHEMA event that removes or moves rows.
  bool schema_events = true;
  bool blob_array = false;
  // If set, a REAL always has a fraction or an exponent, and infinity is 9e999. Otherwise numbers
  // are as Go prints them, and infinity is the string "+Inf" or "-Inf", which Go can decode.
  bool typed_reals = false;
};

// Returns the events of a stored part, separated by commas. Errc::corrupt: it is malformed.
Result<std::string> events_json(std::string_view part, const EventStyle& style);
// Appends the object for a commit or a part of one. `part.events` comes from events_json().
void append_group(std::string& out, const sql::ChangePart& part);
// Returns the JSON of a GAP event.
std::string gap_json(std::string_view reason);
// Returns the ID of the cluster whose log this node applies, or "" if it has none yet. Log indexes
// of different clusters are unrelated.
std::string cluster_id_of(const Context& context);

// Reads about `bytes` after the cursor, and replaces the `events` of each part by events_json().
// See sql::change_page() for `applied`. `done` is dropped if the handler is destroyed first.
using PageFn = std::move_only_function<void(Result<sql::ChangePage>)>;
struct PageRequest {
  sql::ChangeCursor cursor;
  EventStyle style;
  std::uint64_t bytes = kChangePageBytes();
  std::uint64_t applied = 0;
};
void read_changes(Context& context, PageRequest request, PageFn done);

// Calls `next` once the node has applied more than `applied`, or after about `limit`. It waits at
// least 10 ms, so that a busy cluster's commits are read together.
void await_changes(Context& context, LogIndex applied, Duration limit,
                   std::move_only_function<void()> next);

}  // namespace lockstep::api
