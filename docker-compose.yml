# A cluster of three nodes: `docker compose up` (or docker-compose 1.29), then localhost:4001, 4011, 4021.
# The image comes from `docker compose build`, or quicker from ci/images. More: docs/containers.md.
#
# `docker compose --profile chaos up --exit-code-from chaos` breaks a cluster for a minute and judges it (docs/chaos.md).
# That is a twin of this one, c1 to c3: chaos drops tables and wipes disks, and the data of n1 to n3 may be dear to you.
x-node: &node
  image: ${LOCKSTEP_IMAGE:-lockstep/lockstep:latest}
  command: ["-bootstrap-expect=3", "-join=n1:4002,n2:4002,n3:4002"]
  restart: unless-stopped
  stop_grace_period: 15s
  healthcheck: {test: ["CMD", "/bin/lockstepd", "probe", "/readyz"], interval: 2s, timeout: 3s, retries: 15, start_period: 10s}
  logging: {driver: json-file, options: {max-size: 10m, max-file: "3"}}

x-twin: &twin
  <<: *node
  profiles: [chaos]
  image: ${LOCKSTEP_CHAOS_IMAGE:-lockstep/chaos:latest}
  build: {context: ., target: chaos}
  entrypoint: ["/bin/lockstep-chaos", "agent", "--uid=1000", "--messages=1", "--", "/bin/lockstepd", "run"]
  command: ["-bootstrap-expect=3", "-join=c1:4002,c2:4002,c3:4002"]
  cap_add: [NET_ADMIN]
  restart: "no"

services:
  n1:
    <<: *node
    build: {context: ., target: server}
    hostname: n1
    ports: ["${LOCKSTEP_PORT1:-4001}:4001"]
    volumes: ["n1:/lockstep/file"]
  n2:
    <<: *node
    hostname: n2
    ports: ["${LOCKSTEP_PORT2:-4011}:4001"]
    volumes: ["n2:/lockstep/file"]
  n3:
    <<: *node
    hostname: n3
    ports: ["${LOCKSTEP_PORT3:-4021}:4001"]
    volumes: ["n3:/lockstep/file"]

  c1: {<<: *twin, hostname: c1}
  c2: {<<: *twin, hostname: c2}
  c3: {<<: *twin, hostname: c3}
  chaos:
    profiles: [chaos]
    image: ${LOCKSTEP_CHAOS_IMAGE:-lockstep/chaos:latest}
    build: {context: ., target: chaos}
    depends_on: {c1: {condition: service_healthy}, c2: {condition: service_healthy}, c3: {condition: service_healthy}}
    command: ["swarm", "--backend=agents", "--nodes=c1,c2,c3", "--minutes=${CHAOS_MINUTES:-1}", "--seed=${CHAOS_SEED:-1}", "--out=/out"]
    volumes: ["${CHAOS_OUT:-./chaos-out}:/out"]

volumes: {n1: {}, n2: {}, n3: {}}
