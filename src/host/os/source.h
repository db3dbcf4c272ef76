// Source: who connects, as far as its address tells; of IPv6 the network, which is one customer's.
#pragma once

#include <array>

namespace lockstep::host {

using Source = std::array<unsigned char, 8>;

// Of a connected socket; all zeros if that cannot be told. Any thread.
Source source_of(int fd);

}  // namespace lockstep::host
