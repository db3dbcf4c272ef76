// Some PRAGMAs report a value of the connection that runs them, and readers and the writer have
// different ones. No other transaction can change such a value, so a record leaves these out.
#pragma once

#include <string_view>

namespace lockstep::node {

// Whether the statement only reads such a value.
[[nodiscard]] bool reads_connection_pragma(std::string_view sql);

}  // namespace lockstep::node
