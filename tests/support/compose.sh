#!/bin/bash
# Shared by the tests of containers: a compose project of its own name and ports, which is removed however the test
# ends. Source after lib.sh and make_scratch.

# Compose v2 and later are a part of the docker command; Debian 12 has the older program. COMPOSE names another.
composer=(docker-compose)
command -v docker-compose >/dev/null || composer=(docker compose)
[[ -z ${COMPOSE:-} ]] || composer=("$COMPOSE")

# Without an engine there is nothing to test: says so and ends the script; an automatic run must have one.
need_engine() {
  docker info >/dev/null 2>&1 && "${composer[@]}" version >/dev/null 2>&1 && return
  [[ ${CI:-} != true ]] || die "cannot reach the Docker daemon (see 'docker info'), or Compose is not installed"
  say "SKIPPED: cannot reach the Docker daemon (see 'docker info'), or Compose is not installed"
  exit 0
}

project=lockstep-ci-$$
compose_files=(-f docker-compose.yml)
compose() { "${composer[@]}" -p "$project" "${compose_files[@]}" "$@"; }

# Also where the engine gave up in the middle: by label, not by what compose remembers.
remove_project() {
  compose --profile chaos down -v --remove-orphans -t 5 >>"$scratch/compose.log" 2>&1 || true
  local mine="label=com.docker.compose.project=$project"
  docker ps -aq --filter "$mine" | xargs -r docker rm -fv >/dev/null
  docker network ls -q --filter "$mine" | xargs -r docker network rm >/dev/null
  docker volume ls -q --filter "$mine" | xargs -r docker volume rm -f >/dev/null
}
clean_up_containers() { trap 'rc=$?; remove_project; [[ $rc != 0 ]] || rm -rf "$scratch"; exit $rc' EXIT; }

# What a run of chaos may never leave on the machine, and what is there of this project.
traces() {
  docker ps -aq --filter "label=com.docker.compose.project=$project" 2>/dev/null || true
  docker network ls -q --filter "label=com.docker.compose.project=$project" 2>/dev/null || true
  docker volume ls -q --filter "label=com.docker.compose.project=$project" 2>/dev/null || true
  grep -F "$scratch" /proc/self/mounts || true
  losetup -a 2>/dev/null | grep -F "$scratch" || true
  nft list tables 2>/dev/null | grep lockstep_chaos || true
  ip -o link 2>/dev/null | grep -E ': (lk0|to-n[0-9])' || true
}
no_traces() { [[ -z $(traces) ]]; }

# publish PORTS: compose's ports on this machine, for N = 1..3, in http_port.
publish_ports() {
  local node
  for node in 1 2 3; do
    pick_port && http_port[node]=$port
    export "LOCKSTEP_PORT$node=$port"
  done
}
