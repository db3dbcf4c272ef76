# An overlay for docker-compose.yml: n1 to n3 run under agents, and the service `nemesis` injects faults and checks
# the history. Add -f chaos/power.yml for disk faults, which need more privileges. `ci/chaos --compose` runs both
# in a temporary project and removes it afterwards. By hand, give it a project name of its own:
#   mkdir -p chaos-out
#   docker compose -p lockstep-chaos -f docker-compose.yml -f chaos/agents.yml run --rm --user "$(id -u)" nemesis
#   docker compose -p lockstep-chaos -f docker-compose.yml -f chaos/agents.yml down -v
x-agent: &agent
  image: ${LOCKSTEP_CHAOS_IMAGE:-localhost/lockstep/chaos:latest}
  user: "0"
  entrypoint: ["/bin/lockstep-chaos", "agent", "--uid=1000", "--messages=1", "--", "/bin/lockstepd", "run"]
  cap_add: [NET_ADMIN]
  restart: "no"

services:
  # Separate volumes keep the data of an existing cluster safe, even in the same project.
  n1: {<<: *agent, volumes: ["chaos-n1:/lockstep/file"], build: {context: ., target: chaos}}
  n2: {<<: *agent, volumes: ["chaos-n2:/lockstep/file"]}
  n3: {<<: *agent, volumes: ["chaos-n3:/lockstep/file"]}
  nemesis:
    image: ${LOCKSTEP_CHAOS_IMAGE:-localhost/lockstep/chaos:latest}
    pull_policy: never
    depends_on: {n1: {condition: service_healthy}, n2: {condition: service_healthy}, n3: {condition: service_healthy}}
    command: ["run", "--backend=agents", "--minutes=${CHAOS_MINUTES:-1}", "--seed=${CHAOS_SEED:-1}", "--out=/out"]
    volumes: ["${CHAOS_OUT:-./chaos-out}:/out"]

volumes: {chaos-n1: {}, chaos-n2: {}, chaos-n3: {}}
