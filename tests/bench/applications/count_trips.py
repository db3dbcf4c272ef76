"""Counts the round trips between machines that each case takes in sequence, and prints JSON.

The links between the servers must have a long round trip. The delay of a response then tells how
often its server has waited for another one. A request or a TCP handshake is one more trip, unless
it goes to the voter beside the program.
"""
import json
import select
import socket
import threading
import time
from dataclasses import dataclass, replace

from cases import warm_cases
from workers import BESIDE, parser_of_servers, servers_of

RUNS = 2


@dataclass(frozen=True)
class Trip:
    server: int
    seconds: float = 0  # From the end of the request to the start of the response.


def relay(client: socket.socket, server_port: int, trips: list[Trip]) -> None:
    trips.append(Trip(server_port))
    with client, socket.create_connection(("127.0.0.1", server_port)) as server:
        for each in (client, server):
            each.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        asked_at = None
        while True:
            source = select.select([client, server], [], [])[0][0]
            try:
                data = source.recv(1 << 18)
            except ConnectionError:
                return
            if not data:
                return
            if source is client:
                asked_at = time.monotonic()
            elif asked_at is not None:
                trips.append(Trip(server_port, time.monotonic() - asked_at))
                asked_at = None
            (server if source is client else client).sendall(data)


def start_relay(port: int, server_port: int, trips: list[Trip]) -> int:
    listener = socket.create_server(("127.0.0.1", port))

    def accept() -> None:
        while True:
            threading.Thread(target=relay, args=(listener.accept()[0], server_port, trips),
                             daemon=True).start()

    threading.Thread(target=accept, daemon=True).start()
    return port


def count(runs: list[list[Trip]], round_trip: float, local_server: int | None) -> int:
    """A lookup of the leader can only add requests, and a slow machine can only add time."""
    shortest = [run for run in runs if len(run) == min(map(len, runs))]
    return sum((same[0].server != local_server) + int(min(t.seconds for t in same) / round_trip)
               for same in zip(*shortest))


def main() -> None:
    parser = parser_of_servers(__doc__)
    parser.add_argument("round_trip", type=float, help="between the servers, in ms")
    parser.add_argument("port", type=int, help="the first of three unused ports")
    arguments = parser.parse_args()
    servers, port = servers_of(arguments), arguments.port
    trips: list[Trip] = []
    relayed = replace(servers, follower=start_relay(port, servers.follower, trips),
                      leader=start_relay(port + 1, servers.leader, trips),
                      postgres=start_relay(port + 2, servers.postgres, trips))
    counts: dict[str, dict[str, int]] = {}
    for case, workers in warm_cases(relayed):
        for placement, worker in workers.items():
            if placement == BESIDE and not case.beside:
                continue
            runs = []
            for _ in range(RUNS):
                trips.clear()
                worker.run(case.work, case.size)
                runs.append(trips.copy())
            counts.setdefault(case.name, {})[placement] = count(
                runs, arguments.round_trip / 1000,
                servers.follower if placement == BESIDE else None)
    print(json.dumps(counts))


if __name__ == "__main__":
    main()
