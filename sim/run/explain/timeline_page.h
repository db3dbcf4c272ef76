// The HTML, CSS and JavaScript of the page that --report writes.
#pragma once

#include <string>
#include <string_view>

namespace lockstep::sim {

// `data` is three JSON script elements: `run` (see Timeline::html), and `events` and `messages`,
// which are arrays of trace events as event_json() writes them.
std::string timeline_page(std::string_view data);

}  // namespace lockstep::sim
