// The Hrana requests of the clients of an availability seed.
#pragma once

#include <initializer_list>
#include <string>
#include <string_view>

#include "api/http/message.h"
#include "base/rng.h"
#include "base/time.h"

namespace lockstep::sim {

// An empty baton opens a stream. The request has the default timeout.
api::Request pipeline_of(const std::string& baton, std::initializer_list<std::string> sql,
                         bool closes);

// The first string that is the value of a member with this name, or "".
std::string text_of_member(std::string_view json, std::string_view name);

// One of the three forms of BEGIN, followed by a space.
const char* draw_begin(Rng& rng);
// A client's think time, below `most`.
Duration draw_pause(Rng& rng, Duration most);

}  // namespace lockstep::sim
