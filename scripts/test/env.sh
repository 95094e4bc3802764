# shellcheck shell=bash
# Gives the tests a known environment, whatever the user's is. scripts/test.sh sources this file. A test of
# how Arion reacts to one of these variables, such as the time zone, sets that variable itself.

for variable in $(compgen -e); do
  case $variable in
    # These select what the tests do.
    ARION_BIN | ARION_FIRST_PORT | ARION_MINIO | ARION_SEED | ARION_SEEDS | ARION_SOAK | ARION_TEST_LOG) ;;
    # These would change the settings and the credentials of the programs under test, or direct them to real services.
    ARION_* | AWS_* | KRB5* | KUBERNETES_* | OTEL_* | NOTIFY_SOCKET | REDISCLI_*) unset "$variable" ;;
    # These change what programs print, and how they read a terminal.
    *_COLOR | CLICOLOR* | COLUMNS | LINES | EDITOR | VISUAL | PAGER | TMUX | LANG | LANGUAGE | LC_*) unset "$variable" ;;
    # Python may need these to find its libraries.
    PYTHONHOME | PYTHONPATH | PYTHONUSERBASE) ;;
    # These change how the helper programs run.
    BASH_ENV | CDPATH | GIT_DIR | GIT_INDEX_FILE | GIT_WORK_TREE | PYTEST_* | PYTHON*) unset "$variable" ;;
    # These change which packages Go finds, and what nproc prints.
    GOWORK | OMP_NUM_THREADS | OMP_THREAD_LIMIT) unset "$variable" ;;
  esac
done

export TZ=UTC LANG=C.UTF-8
export PIP_REQUIRE_VIRTUALENV=0 PIP_USER=0
# The user's current profile may name a real cluster.
export ARION_PROFILES=$PWD/.build/test/profiles.json
rm -f "$ARION_PROFILES"

# The tests put temporary paths into command lines without quotes, and into socket addresses, which hold 107 bytes.
for variable in TMPDIR GOTMPDIR; do
  if [[ -n ${!variable:-} && ! (-d ${!variable} && ${!variable} =~ ^/[A-Za-z0-9_./-]{0,23}$) ]]; then
    echo "note: the tests ignore $variable, because they need an existing directory with a plain path of at most 24 characters, such as /var/tmp" >&2
    unset "$variable"
  fi
done
unset variable

# All tests and servers are local. Go never uses a proxy for loopback addresses, but curl and Python do. The last range
# is that of the tests' network namespaces.
export no_proxy=${no_proxy:+$no_proxy,}localhost,127.0.0.1,::1,10.213.0.0/16
export NO_PROXY=${NO_PROXY:+$NO_PROXY,}$no_proxy

umask 022
ulimit -Sn "$(ulimit -Hn)" 2>/dev/null || true # fails if the hard limit is "unlimited"

# An ordinary user's PATH on Debian lacks the directories of ip and nft.
PATH=$PATH:/usr/sbin:/sbin
# Go's test cache is keyed on PATH for tests that look up a program. Remove duplicate and missing
# directories, so that PATH is the same however the tests were started.
PATH=$(tr : '\n' <<<"$PATH" | awk '!seen[$0]++' | while read -r dir; do [[ ! -d $dir ]] || echo "$dir"; done | paste -sd : -)

# A larger heap reduces the time that tests spend on garbage collection.
export GOGC=${GOGC:-300}

# Go derives the number of parallel tests in a package from GOMAXPROCS, and each test may start a cluster.
[[ ${GOMAXPROCS:-} =~ ^[1-9][0-9]*$ ]] || unset GOMAXPROCS # Go ignores such a value too
jobs=$(scripts/setup/jobs.sh)
((jobs > 1)) || jobs=2
if ((jobs < ${GOMAXPROCS:-$(nproc)})); then export GOMAXPROCS=$jobs; fi
unset jobs
