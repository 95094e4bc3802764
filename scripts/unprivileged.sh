#!/usr/bin/env bash
# Runs a command under conditions that are common on developers' machines, but not in CI: without privileges, in a time
# zone with an odd offset, without colours, and with the temporary directory in memory.
#
#   unprivileged.sh COMMAND [ARGUMENT]...
set -euo pipefail

export TZ=Pacific/Chatham NO_COLOR=1

# Use a private tmpfs if possible, because a container's /dev/shm is small, and forbids running programs.
mount=(unshare --mount sh -ec 'mount -t tmpfs tmpfs /dev/shm; exec "$@"' sh)
"${mount[@]}" true 2>/dev/null || mount=()
if ((${#mount[@]} == 0)) && grep -q ' /dev/shm .*noexec' /proc/self/mounts; then
  echo 'note: /dev/shm forbids running programs, so the tests use the usual temporary directory' >&2
else
  export TMPDIR=/dev/shm
fi
((EUID == 0)) || exec "$@"

# In a user namespace, root's files belong to the ordinary user, so that Go's caches are shared.
as_user=(unshare --map-user=1000 --map-group=1000)
if ! "${as_user[@]}" true 2>/dev/null; then
  echo 'note: user namespaces are not allowed here, so the tests run as root without capabilities' >&2
  as_user=(setpriv --bounding-set=-all --inh-caps=-all)
fi
exec "${mount[@]}" "${as_user[@]}" "$@"
