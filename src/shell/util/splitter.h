// The shell's names for the shared splitter.
#pragma once

#include "base/text/sql_splitter.h"

namespace lockstep::shell {

using Splitter = SqlSplitter;
using Statement = SplitStatement;

}  // namespace lockstep::shell
