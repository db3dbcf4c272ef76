#!/bin/bash
# Provides programs from Debian packages that would start a service if they were installed. Source it after lib.sh.

# debian_program PATH PACKAGE...: prints the location of the program PATH, such as usr/bin/etcd. Unless it is installed,
# the first PACKAGE that apt knows is downloaded and unpacked into ${XDG_CACHE_HOME:-$HOME/.cache}/lockstep.
debian_program() {
  local path=$1 package folder work
  shift
  if [[ -x /$path ]]; then
    printf '%s' "/$path"
    return
  fi
  folder=${XDG_CACHE_HOME:-$HOME/.cache}/lockstep/programs
  if [[ ! -x $folder/${path##*/} ]]; then
    mkdir -p "$folder"
    work=$(mktemp -d "$folder/new.XXXXXX")
    for package in "$@"; do
      if (cd "$work" && apt-get -q -o APT::Sandbox::User="$(id -un)" download "$package") >>"$work/log" 2>&1; then
        dpkg-deb -x "$work"/*.deb "$work/root" && mv "$work/root/$path" "$folder"
        break
      fi
    done
    [[ -x $folder/${path##*/} ]] || tail -n 5 "$work/log" >&2
    rm -rf "$work"
    [[ -x $folder/${path##*/} ]] || die "could not get $path from the Debian package $*; run apt-get update, or install it"
  fi
  printf '%s' "$folder/${path##*/}"
}
