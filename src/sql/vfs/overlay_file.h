// An overlay reads as another file does, but keeps what is written to it apart, block by block: the
// other one stays as it is, for the next attempt.
#pragma once

#include <memory>

#include "env/disk.h"

namespace lockstep::sql {

// `under` outlives it, and does not change. `own` is empty, and takes what is written; null: no
// write finds room. What neither has, reads as zeros, whatever the size; nothing is ever synced.
std::unique_ptr<env::File> overlay(env::File& under, std::unique_ptr<env::File> own);

}  // namespace lockstep::sql
