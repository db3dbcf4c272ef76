// RestoreScript: writes the SQL text that repeats a table restore (table_restore.h) or the reversal
// of a commit (commit_reversal.h) in the cluster. Other writes may arrive before it runs. It
// therefore fails as a whole, with kChangedSincePreview or a constraint's error, instead of
// overwriting one of them.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "restore/rows/table_shape.h"

namespace lockstep::restore {

class RestoreScript {
 public:
  using Put = std::function<Status(std::string_view)>;

  // Both arguments outlive it.
  RestoreScript(LocalFiles& files, const Put& put);

  void add(std::string_view statement);
  // Fails the script unless the SQL `condition` holds.
  void require(const std::string& condition);
  // Turns the rows of `current`, which is null for a new table, into those of `result`.
  Status add_rows(const TableShape* current, const TableShape& result);
  // No trigger of a table fires between these two.
  void drop_triggers(const std::vector<const SchemaObject*>& triggers);
  void create_triggers(const std::vector<const SchemaObject*>& triggers);
  // For a full-text index with external content.
  void rebuild_index(const TableShape& index);
  Status flush_if_long();
  Status finish();

 private:
  LocalFiles& files_;
  const Put& put_;
  std::string text_;
};

}  // namespace lockstep::restore
