#!/bin/sh
# Records stay in /var/lib/arion, also when settings are purged: they may be the last copy.
set -e
if [ -d /run/systemd/system ]; then systemctl daemon-reload; fi
if [ "$1" = purge ] && [ -d /var/lib/arion ]; then
  echo "Arion's data is still in /var/lib/arion; delete it manually if you no longer need it"
fi
