#!/bin/bash
# The case `django` of ci/measure: the view of django_view.py on three nodes and on the PostgreSQL cluster of
# postgres_cluster.sh. Source after measure_postgres.sh.
# shellcheck disable=SC2154  # The options, the node tables and $work are set by ci/measure and measure_lib.sh.

row_django() {
  local variant ours theirs target python=/usr/bin/python3
  local -A titles=([persistent]="persistent connections" [atomic]="persistent connections, one transaction"
    [reconnecting]="a connection for each view")
  "$python" -c 'import django, psycopg2' 2>/dev/null || ci/setup postgres >&2
  start_contenders default postgres
  # Each round has six loads.
  PYTHONPATH=clients/python${PYTHONPATH:+:$PYTHONPATH} "$python" -B tests/bench/django_view.py \
    "127.0.0.1:${http[default1]},127.0.0.1:${http[default2]},127.0.0.1:${http[default3]}" "$postgres_url" \
    "$rounds" "$(calc "$write_seconds / 6" 2)" >"$work/django.txt" || die "the Django view failed"
  while read -r variant ours theirs; do
    target=()
    [[ $variant == atomic ]] || target=("<= 1.5 x" "$(verdict "$ours / $theirs <= 1.5")")
    figure django "five queries and one write, ${titles[$variant]}: p50 $(calc "$ours / 1000" 2) ms, \
$(calc "$ours / $theirs" 2) x PostgreSQL's $(calc "$theirs / 1000" 2) ms" "${target[@]}"
  done <"$work/django.txt"
  stop_postgres
}
