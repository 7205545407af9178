# shellcheck shell=bash disable=SC2154 # the variables and functions are those of tools/quickstart
# What `tools/quickstart --byzantine` shows, once the cell is ready.

say "Member $liar runs a test program that lies. It signs two blocks or votes for one slot, tells"
say "waiting clients that they have the lock, changes what they read, and declares live sessions dead."
COORD_TLS=$top/cell/certs/dev
export COORD_TLS

has_told() { grep -qs " lie kind=$1\$" "$top/cell/$liar/log"; }

step "A server lies, and the answers are true"
coordctl put --parents /demo/colour blue >/dev/null || wrong "put"
colour=$(coordctl get /demo/colour) || wrong "get"
wait_for "member $liar has lied to a client" has_told false-report
[ "$colour" = blue ] || wrong "the client read '$colour'"
say "Member $liar answered 'a lie'. The client read '$colour', because four servers said so."

step "A lock holds all the same"
coordctl lock --ttl 60s /demo/lock >"$top/first" 2>"$top/first.err" &
first=$!
wait_for "the first client has the lock" has_lines "$top/first" 1
coordctl lock --ttl 60s /demo/lock >"$top/second" 2>"$top/second.err" &
second=$!
is_in_line() { coordctl locks /demo/lock | grep -q ' waits '; }
wait_for "the second client waits" is_in_line
wait_for "member $liar has declared a session dead" has_told over-at-once
coordctl check "$(cat "$top/first")" >/dev/null || wrong "the first client has lost the lock"
has_lines "$top/second" 1 && wrong "two clients have the lock"
say "The first client holds it, with generation $(generation "$(cat "$top/first")"). The second waits, whatever member $liar tells it."
kill -TERM $first
wait $first || wrong "the first client ended with $?"
wait_for "the second client has the lock" has_lines "$top/second" 1
coordctl check "$(cat "$top/first")" >/dev/null 2>&1 && wrong "the first sequencer is still valid"
say "The first has released it. The second holds it now, with generation $(generation "$(cat "$top/second")")."
kill -TERM $second
wait $second || wrong "the second client ended with $?"
"$helpers/contend" 10 2 || wrong "the lock did not hold under contention"

step "The proof"
is_named() { coordctl status | grep -q "^$liar .*lied"; }
wait_for "the status names the liar" is_named
say "\$ coordctl status"
coordctl status || wrong "the cell does not answer"
[ "$(coordctl status | grep -c '^[1-5] .*lied')" -eq 1 ] || wrong "an honest member is accused"
say "\$ coordctl evidence $liar"
coordctl evidence "$liar" || wrong "there is no proof against member $liar"
for ((id = 1; id <= members; id++)); do
    [ $id -eq "$liar" ] || ! coordctl evidence $id >/dev/null 2>&1 || wrong "there is a proof against member $id"
done
say "The client has checked the signatures itself. There is no proof against any other member."

if [ "$keep" = yes ]; then
    step "All checks passed. The cell stays up."
    cat <<END
    export PATH=$bin:\$PATH
    export COORD_ENDPOINTS=$COORD_ENDPOINTS COORD_TLS=$COORD_TLS

The server logs are $top/cell/1/log to $top/cell/$members/log.
To stop it:   kill $dev_pid
To remove it, once stopped:   rm -r $top
END
    exit 0
fi
stop
