#!/bin/bash
# A private PostgreSQL cluster on loopback: a primary and two streaming standbys, one of which must confirm each
# commit. Its processes are postgres1 to postgres3. Source after measure_lib.sh.
# shellcheck disable=SC2154  # $work and the node tables are set by measure_lib.sh, and $port by pick_port.
# shellcheck disable=SC2034  # lib.sh reads pid_of.

declare -A http pid_of relay

# Sets `postgres_bin` to the newest of Debian's installations, and installs one if there is none.
find_postgres() {
  local pattern='/usr/lib/postgresql/*/bin/initdb'
  compgen -G "$pattern" >/dev/null || ci/setup postgres >&2
  postgres_bin=$(dirname "$(compgen -G "$pattern" | sort -V | tail -n 1)")
}

# exec_postgres PROGRAM ARGUMENT...: replaces the calling subshell. PostgreSQL refuses to run as root.
exec_postgres() {
  local as=()
  ((UID != 0)) || as=(setpriv --reuid postgres --regid postgres --init-groups)
  cd "$work/postgres" && exec "${as[@]}" "$postgres_bin/$1" "${@:2}"
}

postgres_says() { [[ $("$postgres_bin/psql" -XAtc "$1" "$postgres_url" 2>/dev/null) == "$2" ]]; }

# serve_postgres NAME OPTION...
serve_postgres() {
  pick_port && http[$1]=$port
  exec_postgres postgres -D "$1" -p "$port" -h 127.0.0.1 -k '' -c "cluster_name=$1" -c max_connections=300 "${@:2}" \
    >>"$work/postgres.log" 2>&1 &
  pid_of[$1]=$!
}

postgres_failed() { die "$1: $(tail -n 5 "$work/postgres.log")"; }

# start_postgres ROUND_TRIP_MS: sets `postgres_url`, and exports the password for it. Unless that is 0, the standbys
# reach the primary through a relay of measure_distance.sh.
start_postgres() {
  local standby replication_url
  find_postgres
  PGPASSWORD=$(od -An -N16 -tx1 /dev/urandom | tr -d ' ')
  export PGPASSWORD
  install -d -m 700 "$work/postgres"
  printf '%s\n' "$PGPASSWORD" >"$work/postgres/password"
  if ((UID == 0)); then chmod o+x "$work" && chown -R postgres "$work/postgres"; fi
  (exec_postgres initdb -U postgres -A scram-sha-256 --pwfile password --no-locale postgres1) >>"$work/postgres.log" 2>&1 ||
    postgres_failed "initdb failed"
  serve_postgres postgres1 -c 'synchronous_standby_names=ANY 1 (postgres2, postgres3)'
  postgres_url="postgres://postgres@127.0.0.1:${http[postgres1]}/postgres?sslmode=disable"
  wait_for 60 postgres_says 'SELECT 1' 1 || postgres_failed "PostgreSQL did not start"
  replication_url=$postgres_url
  if [[ $1 != 0 ]]; then
    start_relay postgres1 "${http[postgres1]}" "$1"
    replication_url=${postgres_url/:${http[postgres1]}\//:${relay[postgres1]}/}
  fi
  for standby in postgres2 postgres3; do
    (exec_postgres pg_basebackup -d "$replication_url" -R -c fast -D $standby) >>"$work/postgres.log" 2>&1 ||
      postgres_failed "pg_basebackup failed"
    serve_postgres $standby
  done
  wait_for 60 postgres_says "SELECT count(*) FROM pg_stat_replication WHERE sync_state = 'quorum'" 2 ||
    postgres_failed "the standbys of PostgreSQL did not connect"
}

# SIGKILL would leave shared memory behind.
stop_postgres() {
  local name
  for name in postgres3 postgres2 postgres1; do stop $name QUIT; done
}
