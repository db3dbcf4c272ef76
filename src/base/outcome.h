// What is known about a failed request, as values. Code decides by these, and never by an error's text.
#pragma once

#include "base/result.h"

namespace lockstep {

enum class Reason : unsigned char { none };

}  // namespace lockstep
