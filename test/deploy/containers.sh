# Sourced by the tests that boot Debian trees with their own systemd. They run as root, from the top
# of the repository, and keep their files in $work. The containers end with the script.

work=$(mktemp -d)
containers=()
cgroups=()

clean_up() {
  local dir
  kill "${containers[@]}" 2>/dev/null || true # they may have ended
  wait
  for dir in "${cgroups[@]}"; do find "$dir" -depth -type d -delete || true; done
  rm -rf --one-file-system "$work"
}
trap clean_up EXIT

# unpack_debian DIR makes a fresh tree.
unpack_debian() {
  local debian=.build/debian-12.tar
  if [[ ! -f $debian ]]; then
    mkdir -p .build
    mmdebstrap --variant=minbase --include=systemd,passwd,nftables bookworm .build/new.tar
    mv .build/new.tar "$debian"
  fi
  mkdir "$1"
  tar -xf "$debian" -C "$1"
}

# boot DIR ARGUMENT... starts a container in the background, for ten minutes at most.
boot() {
  local tree=$1 name nested=() own=() hierarchy
  name=arion-$(basename "$tree")-$RANDOM
  shift
  if [[ ! -d /run/systemd/system ]]; then # no systemd here gives each container a cgroup of its own
    nested=(--keep-unit)
    while IFS=: read -r _ controllers path; do
      case $controllers in
        name=systemd) hierarchy=/sys/fs/cgroup/systemd ;;
        '') hierarchy=$(findmnt -n -f -t cgroup2 -o TARGET) || continue ;;
        *) continue ;;
      esac
      own+=("$hierarchy$path/$name")
    done </proc/self/cgroup
    mkdir "${own[@]}"
    cgroups+=("${own[@]}")
  fi
  (
    for hierarchy in "${own[@]}"; do echo 0 >"$hierarchy/cgroup.procs"; done
    exec timeout --foreground 600 systemd-nspawn --quiet --boot --register=no "${nested[@]}" --console=passive --machine "$name" --directory "$tree" \
      "$@" systemd.show_status=no
  ) &
  containers+=($!)
}

# commands_of PAGE prints the blocks of a page that are marked sh.
commands_of() { awk '/^```/ { inside = $0 == "```sh"; next } inside' "$1"; }
