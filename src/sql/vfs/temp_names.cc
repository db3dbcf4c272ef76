#include "sql/vfs/temp_names.h"

#include "sql/vfs/temp_files.h"

namespace lockstep::sql {

bool is_temp_file_name(std::string_view name) {
  return name.starts_with(kTempPrefix);
}

}  // namespace lockstep::sql
