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
}

# Pairs of OUTSIDE INSIDE: folders that in_root mounts.
root_mounts=()

# in_root FOLDER SCRIPT: runs a bash script in the system, with a clean environment. Its mounts and processes end with it.
in_root() {
  # shellcheck disable=SC2016 # The inner shell expands these.
  unshare --mount --pid --fork --kill-child bash -ec '
    root=$1 script=$2
    shift 2
    mount --bind "$root" "$root"
    mount -t proc proc "$root/proc"
    mount --rbind /dev "$root/dev"
    for ((; $# > 0; )); do
      mkdir -p "$root$2"
      mount --bind "$1" "$root$2"
      shift 2
    done
    exec chroot "$root" env -i HOME=/root PATH=/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin LANG=C.UTF-8 \
      DEBIAN_FRONTEND=noninteractive bash -euo pipefail -c "$script"' in_root "$1" "$2" "${root_mounts[@]}"
}
