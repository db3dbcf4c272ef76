#!/bin/bash
# The case `autobackup` of ci/measure: the memory that a compressed automatic backup needs, with a directory and with
# gofakes3 on loopback as its target. Source after measure_lib.sh. It needs Go.
# shellcheck disable=SC2154  # The options, the node tables and $work are set by ci/measure and measure_lib.sh.

uploader_count() { curl -sf "127.0.0.1:${http[a]}/debug/vars?key=uploader" | sed -n "s/.*\"$1\": *\([0-9]*\).*/\1/p"; }

# auto_backup_to TYPE SUB: starts node a with that target, and waits for its first backup.
auto_backup_to() {
  local before more
  printf '{"type": "%s", "interval": "2s", "sub": %s}' "$1" "$2" >"$work/backup.json"
  serve a -auto-backup "$work/backup.json" && await_ready a
  before=$(resident a)
  reset_peak a
  until [[ $(uploader_count num_uploads_ok) == 1 ]]; do
    [[ $(uploader_count num_uploads_fail) == 0 ]] || die "the backup failed: $(tail -n 3 "$work/a.log")"
    sleep 0.5
  done
  more=$(($(peak a) - before))
  figure autobackup "$1: $(($(uploader_count last_upload_bytes) / 1000000)) MB in \
$(status_of a auto_backups.last_upload_duration | tr -d '"'), $(mib "$more") MiB more memory" \
    "64 MiB" "$(verdict "$more <= 64 * 1024")"
  stop a TERM
}

row_autobackup() {
  local s3_port
  CGO_ENABLED=0 go build -C tests/e2e/backup/go -o "$work/fakes3" || die "cannot build gofakes3; it needs Go"
  database a "$megabytes"
  auto_backup_to file "{\"dir\": \"$work/backups\", \"name\": \"db.gz\"}"
  rm -r "$work/backups"
  coproc FAKE_S3 { exec "$work/fakes3"; }
  # shellcheck disable=SC2034  # lib.sh reads pid_of.
  pid_of[fakes3]=$FAKE_S3_PID
  read -r s3_port <&"${FAKE_S3[0]}"
  auto_backup_to s3 "{\"endpoint\": \"http://127.0.0.1:$s3_port\", \"bucket\": \"backups\", \"path\": \"db.gz\",
    \"access_key_id\": \"id\", \"secret_access_key\": \"secret\"}"
}
