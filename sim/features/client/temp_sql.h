// Draws the statements of the drill of lost objects, in many of the spellings that SQLite accepts.
#pragma once

#include <array>
#include <vector>

#include "base/rng.h"
#include "sim/features/client/temp_model.h"

namespace lockstep::sim::real_client {

inline constexpr std::array kLostObjectSchema = {
    "CREATE TABLE IF NOT EXISTS lo_both_1(a INTEGER PRIMARY KEY)",
    "CREATE TABLE IF NOT EXISTS lo_both_2(a INTEGER PRIMARY KEY)",
    "CREATE TABLE IF NOT EXISTS lo_main(a INTEGER PRIMARY KEY)"};

// Returns a query or a change of rows.
TempStep draw_table_use(Rng& rng);
// Returns statements of which at least one must be refused for each kind of lost object.
std::vector<TempStep> probes_of_losses();
// Returns any statement that fits the connection's state.
TempStep draw_temp_step(Rng& rng, const TempModel& model);

}  // namespace lockstep::sim::real_client
