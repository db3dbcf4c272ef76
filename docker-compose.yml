# A three-node cluster: `docker compose up` (or docker-compose 1.29) serves localhost:4001, 4011 and 4021.
# The nodes have no passwords, so their ports are published on loopback only. LOCKSTEP_PORT1 to LOCKSTEP_PORT3
# take another PORT, or ADDRESS:PORT. See docs/operations/deploy.md.
#
# The chaos test drops tables and wipes disks, so it has its own cluster, c1 to c3 (docs/testing/chaos.md):
#   mkdir -p chaos-out
#   docker compose --profile chaos run --rm --user "$(id -u)" chaos
#   docker compose --profile chaos rm -sfv c1 c2 c3
#
# Image names start with localhost/ so that a missing image is never requested from a public registry.
# Only one service builds each image, because parallel builds of the same tag can fail in Compose v2.
x-node: &node
  image: ${LOCKSTEP_IMAGE:-localhost/lockstep/lockstep:latest}
  pull_policy: never
  command: ["-bootstrap-expect=3", "-join=n1:4002,n2:4002,n3:4002"]
  restart: unless-stopped
  stop_grace_period: 35s
  healthcheck: {test: ["CMD", "/bin/lockstepd", "probe", "/readyz"], interval: 2s, timeout: 3s, retries: 15, start_period: 10s}
  logging: {driver: json-file, options: {max-size: 10m, max-file: "3"}}

x-twin: &twin
  <<: *node
  profiles: [chaos]
  image: ${LOCKSTEP_CHAOS_IMAGE:-localhost/lockstep/chaos:latest}
  entrypoint: ["/bin/lockstep-chaos", "agent", "--uid=1000", "--messages=1", "--", "/bin/lockstepd", "run"]
  command: ["-bootstrap-expect=3", "-join=c1:4002,c2:4002,c3:4002"]
  cap_add: [NET_ADMIN]
  restart: "no"

services:
  n1:
    <<: *node
    build: {context: ., target: server, args: [LOCKSTEP_COMMIT]}
    hostname: n1
    ports: ["${LOCKSTEP_PORT1:-127.0.0.1:4001}:4001"]
    volumes: ["n1:/lockstep/file"]
  n2:
    <<: *node
    hostname: n2
    ports: ["${LOCKSTEP_PORT2:-127.0.0.1:4011}:4001"]
    volumes: ["n2:/lockstep/file"]
  n3:
    <<: *node
    hostname: n3
    ports: ["${LOCKSTEP_PORT3:-127.0.0.1:4021}:4001"]
    volumes: ["n3:/lockstep/file"]

  c1: {<<: *twin, hostname: c1, build: {context: ., target: chaos, args: [LOCKSTEP_COMMIT]}}
  c2: {<<: *twin, hostname: c2}
  c3: {<<: *twin, hostname: c3}
  chaos:
    profiles: [chaos]
    image: ${LOCKSTEP_CHAOS_IMAGE:-localhost/lockstep/chaos:latest}
    pull_policy: never
    depends_on: {c1: {condition: service_healthy}, c2: {condition: service_healthy}, c3: {condition: service_healthy}}
    command: ["run", "--backend=agents", "--nodes=c1,c2,c3", "--minutes=${CHAOS_MINUTES:-1}", "--seed=${CHAOS_SEED:-1}", "--out=/out"]
    volumes: ["${CHAOS_OUT:-./chaos-out}:/out"]

networks:
  default:
    # A port that is given without an address, as in LOCKSTEP_PORT1=5001, also stays on loopback.
    driver_opts: {com.docker.network.bridge.host_binding_ipv4: 127.0.0.1}

volumes: {n1: {}, n2: {}, n3: {}}
