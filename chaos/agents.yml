# Over docker-compose.yml: each node has an agent beside it, and `nemesis` breaks the cluster and judges it.
#   docker compose -f docker-compose.yml -f chaos/agents.yml up --exit-code-from nemesis
# With power cuts and full disks, which take more privileges, add -f chaos/power.yml.
x-agent: &agent
  image: ${LOCKSTEP_CHAOS_IMAGE:-lockstep/chaos:latest}
  build: {context: ., target: chaos}
  user: "0"
  entrypoint: ["/bin/lockstep-chaos", "agent", "--uid=1000", "--messages=1", "--", "/bin/lockstepd", "run"]
  cap_add: [NET_ADMIN]
  restart: "no"

services:
  n1: {<<: *agent}
  n2: {<<: *agent}
  n3: {<<: *agent}
  nemesis:
    image: ${LOCKSTEP_CHAOS_IMAGE:-lockstep/chaos:latest}
    build: {context: ., target: chaos}
    depends_on: {n1: {condition: service_healthy}, n2: {condition: service_healthy}, n3: {condition: service_healthy}}
    command: ["swarm", "--backend=agents", "--minutes=${CHAOS_MINUTES:-1}", "--seed=${CHAOS_SEED:-1}", "--out=/out"]
    volumes: ["${CHAOS_OUT:-./chaos-out}:/out"]
