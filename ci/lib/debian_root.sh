#!/bin/bash
# Minimal Debian systems in a folder, for tests of building and installing. Needs root. Source it after lib.sh.

# can_make_roots: this process may create mount and PID namespaces, and devices.
can_make_roots() { [[ $(id -u) == 0 ]] && unshare --mount --pid --fork --mount-proc true 2>/dev/null; }

# make_root SUITE FOLDER [DEBOOTSTRAP_OPTION...]: creates the system unless FOLDER has it already. DEBIAN_MIRROR
# overrides the mirror.
make_root() {
  local suite=$1 folder=$2 mirror=${DEBIAN_MIRROR:-}
  shift 2
  [[ ! -f $folder/etc/debian_version || -d $folder/debootstrap ]] || return 0
  command -v debootstrap >/dev/null || die "debootstrap is not installed; run 'ci/setup test'"
  # shellcheck disable=SC2016 # apt expands the field.
  [[ -n $mirror ]] || mirror=$(apt-get indextargets --format '$(REPO_URI)' 'Origin: Debian' 'Label: Debian' | sed -n 1p)
  mkdir -p "$folder"
  # In a mount namespace, so that an interrupted run leaves no mount behind.
  unshare --mount debootstrap --variant=minbase "$@" "$suite" "$folder" ${mirror:+"$mirror"} >"$folder.log" 2>&1 ||
    die "debootstrap of $suite failed: $(tail -n 3 "$folder.log")"
  # The system uses this machine's mirror, so it also takes apt's setting for a mirror that is a dated snapshot.
  apt-config dump Acquire::Check-Valid-Until >"$folder/etc/apt/apt.conf.d/50mirror"
  # An installer would write this file.
  printf '127.0.0.1 localhost %s\n' "$HOSTNAME" >"$folder/etc/hosts"
}

# Pairs of OUTSIDE INSIDE: folders that in_root mounts.
root_mounts=()
# If true, in_root provides only a loopback interface of its own.
root_is_offline=false

# in_root FOLDER SCRIPT: runs a bash script in the system, with a clean environment. Its mounts and processes end with it.
in_root() {
  local namespaces=(--mount --pid)
  if $root_is_offline; then namespaces+=(--net); fi
  # shellcheck disable=SC2016 # The inner shell expands these.
  unshare "${namespaces[@]}" --fork --kill-child bash -ec '
    root=$1 script=$2
    if $3; then ip link set lo up; fi
    shift 3
    mount --bind "$root" "$root"
    mount -t proc proc "$root/proc"
    mount --rbind /dev "$root/dev"
    for ((; $# > 0; )); do
      mkdir -p "$root$2"
      mount --bind "$1" "$root$2"
      shift 2
    done
    exec chroot "$root" env -i HOME=/root PATH=/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin LANG=C.UTF-8 \
      DEBIAN_FRONTEND=noninteractive bash -euo pipefail -c "$script"' in_root "$1" "$2" "$root_is_offline" "${root_mounts[@]}"
}

# boot_root FOLDER ARGUMENT...: boots the system's systemd in a container without a network, for at most two minutes.
# The ARGUMENTs are its kernel command line. It uses the system's own systemd-nspawn (package systemd-container), because
# installing that package on this machine would start a service.
boot_root() {
  local root=$1 options=(--quiet --register=no --private-network --console=pipe --link-journal=no) loader
  shift
  [[ -d /run/systemd/system ]] || options+=(--keep-unit)
  loader=$(compgen -G "$root/usr/lib/*/ld-linux-*.so.?" | sed -n 1p)
  timeout -k 10 120 "$loader" --library-path "${loader%/*}:${loader%/*}/systemd" "$root/usr/bin/systemd-nspawn" \
    "${options[@]}" --machine="lockstep-$$" --directory="$root" --boot -- "$@" </dev/null
}
