"""The scenarios of the failover benchmark: a fault, a route to the nodes, and a load.

A shape is a kind of transaction, which worker.py and go_worker/main.go define. Each worker repeats
one shape.
"""
from dataclasses import dataclass
from typing import Literal

# Other writers change what these shapes read all the time, so no client can repeat them.
UNPROMISED = ("contended", "report")
MIXED = ("insert", "insert", "stamped", "counter", "deferred", "blind", "auto", "lookup",
         *UNPROMISED)
# A distant client holds the writer for several round trips, so a longer queue adds only waiting.
FEW = ("insert", "stamped", "counter")


@dataclass(frozen=True)
class Scenario:
    title: str
    fault: Literal["none", "kill", "reset", "freeze", "partition"]
    target: Literal["few failures", "no more failures", "time", "rate"]
    route: Literal["direct", "followers", "relays", "balancer"] = "direct"
    shapes: tuple[str, ...] = MIXED
    round_trip: float = 0  # The seconds that the relays add between a client and a node.
    pause: float = 0.05  # The longest pause inside a transaction, in seconds.
    think: float = 0.02  # The longest pause between two transactions.
    lead: float = 0.15  # The load runs for one to two times this long before the fault.


SCENARIOS = {
    "leader": Scenario("kill of the leader", "kill", "few failures"),
    "follower": Scenario("kill of the clients' follower", "kill", "few failures", "followers"),
    "polling": Scenario("kill of the leader, with workers that poll", "kill", "few failures",
                        shapes=(*MIXED, "poll", "poll", "poll")),
    "reset": Scenario("reset of all client connections", "reset", "no more failures", "relays"),
    "freeze": Scenario("frozen leader", "freeze", "no more failures"),
    "partition": Scenario("leader cut off from its peers", "partition", "no more failures"),
    "balancer": Scenario("kill of the leader behind a load balancer", "kill", "no more failures",
                         "balancer"),
    "distant": Scenario("clients 120 ms away, no fault", "none", "no more failures", "relays",
                        FEW, round_trip=0.12, lead=1),
    "distant-kill": Scenario("clients 120 ms away, kill of the leader", "kill", "no more failures",
                             "relays", FEW, round_trip=0.12, lead=1),
    "idle": Scenario("kill of the leader, no open transaction", "kill", "time", shapes=("auto",)),
    "rate": Scenario("4 clients without pauses, no fault", "none", "rate", shapes=("insert",) * 4,
                     pause=0, think=0),
}
