# Functions that tests/run and tests/runner/ctest/supervise share.

# carriers MARK: prints the pids of the processes whose COORD_TEST_MARK begins with MARK.
carriers() {
    grep -lsF "COORD_TEST_MARK=$1" /proc/[0-9]*/environ | cut -d / -f 3
}

# use_scratch: puts temporary files in memory if there is room, and names their folder in $scratch.
# On a shared disk, one test's writes delay another's fsync for longer than a leader's lease.
scratch=""
use_scratch() {
    local kib_min=$((8 * 1024 * 1024))
    [ -z "${TMPDIR-}" ] && [ -w /dev/shm ] || return
    [ "$(df -k --output=avail /dev/shm | tail -n 1)" -ge $kib_min ] || return
    ! findmnt -no OPTIONS /dev/shm | grep -q noexec || return
    scratch=$(mktemp -d /dev/shm/coord-XXXXXX) && chmod 1777 "$scratch" && export TMPDIR=$scratch
}
