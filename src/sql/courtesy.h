// A query may compute for minutes, and a thread that wakes up behind it waits for the system's next
// tick, 4 ms on many machines. So queries offer their processor now and then. Whether that means
// anything is for the world to say, which knows threads and time; nothing of an answer depends on
// it.
#pragma once

namespace lockstep::sql {

// Set once, before any query runs; null: nobody takes the offer.
inline void (*take_processor)() = nullptr;

// A read lane, with no lock held.
inline void offer_processor() {
  if (take_processor != nullptr) take_processor();
}

}  // namespace lockstep::sql
