// Keeps the results of a request, so that they can be printed later. They spill to a temporary
// file.
#pragma once

#include <cstddef>

#include "client/stream/spool.h"
#include "shell/output/results.h"

namespace lockstep::shell {

class KeptResults final : public Results {
 public:
  void begin_rows(const Json& columns) override;
  void row(const Json& cells) override;
  Status statement(const Json& result) override;

  // The size of the rows and of their column names in JSON.
  [[nodiscard]] std::size_t row_bytes() const { return row_bytes_; }
  // Passes everything on, once. It fails if the results could not be kept.
  Status replay(Results& results);

 private:
  enum class Part : char { columns = 'c', row = 'r', end = 'e' };

  void keep(Part part, const Json& value);

  client::Spool spool_;
  std::size_t row_bytes_ = 0;
  Status status_;
};

}  // namespace lockstep::shell
