// What matters about a read besides its command and its level.
#pragma once

#include <memory>

#include "sql/result_stream.h"
#include "sql/stream.h"
#include "sql/util/lane_locks.h"

namespace lockstep::node {

struct ReadTerms {
  std::shared_ptr<sql::Demand> demand = nullptr;           // null: the answer is wanted in any case
  std::shared_ptr<sql::ResultStream> stream = nullptr;     // null: the answer is held whole
  bool first = false;                                      // before all reads that wait
  std::shared_ptr<sql::StreamRead> stream_read = nullptr;  // see sql::Asker
};

}  // namespace lockstep::node
