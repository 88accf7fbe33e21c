# The preStop hook. Delays SIGTERM for up to SAFE_STOP_SECONDS, while the cluster needs this node and that can still change.
# During an upgrade it also runs in the pods of the previous release, with their binary and their variables.
set -eu
. /etc/highwater/node.sh

deadline=$(($(date +%s) + SAFE_STOP_SECONDS))

# Runs a command for at most $1 seconds. All checks end 20 s after the deadline, to leave time for the controlled shutdown.
within() {
    limit=$1 left=$((deadline + 20 - $(date +%s)))
    shift
    [ "$left" -gt 0 ] && timeout "$((left < limit ? left : limit))" "$@"
}

get() {
    within 6 wget -q -Y off -O - "http://127.0.0.1:9644/$1" 2>/dev/null
}

cluster() {
    within 20 highwater cluster "$@" --output json
}

stop() {
    echo "stopping now: $1"
    exit 0
}

# Succeeds if only the cluster's layout causes $verdict: a single voter, or partitions that have no replica to spare even with a full
# ISR. Fails if in doubt.
is_permanent() {
    contains "$verdict" '"can_stop":false' || return 1
    if contains "$verdict" '"loses_quorum":true'; then
        [ "$(cluster | awk -v RS='{' '/"voter":/ { count++ } END { print count }')" = 1 ] || return 1
    fi
    health=$(cluster health) || true
    for field in unreachable_brokers corrupt_replicas failed_replicas lost_objects; do
        contains "$health" "\"$field\":[]" || return 1
    done
    if contains "$health" '"controller":null' || contains "$health" '"broker reports"'; then
        return 1
    fi
    # A partition in both lists is waiting for a replica.
    { items "$verdict" partitions_at_risk; items "$health" under_replicated_partitions; } | awk 'seen[$0]++ { exit 1 }' || return 1
    # A move may add replicas, or take them off this node.
    [ "$(cluster moves)" = "[]" ] || return 1
    # Another node may have stopped during these checks.
    [ "$(cluster health --can-stop "$id" 2>&1)" = "$verdict" ]
}

while :; do
    # Twice, so that one short stall does not skip the check.
    get health >/dev/null || get health >/dev/null || stop "the node does not respond"
    # An unready node that has a quorum may be part of its majority.
    if [ ! -e "$caught_up" ] && ! get ready >/dev/null; then
        get metrics | awk '$0 == "highwater_quorum_available 1" { found = 1 } END { exit !found }' ||
            stop "the node has not been ready since it started, and has no quorum"
    fi
    if verdict=$(cluster health --can-stop "$id" 2>&1); then
        exit 0
    fi
    if is_permanent 2>/dev/null; then
        stop "waiting would not make it safer: $verdict"
    fi
    if [ "$(date +%s)" -ge "$deadline" ]; then
        # Kubernetes records this in the event FailedPreStopHook, and stops the pod. The JSON could be too long for an event.
        reason=$(printf '%s\n' "${verdict:-the check timed out}" | awk '!/^[{]/')
        echo "stopping after $SAFE_STOP_SECONDS s, although it is not safe: $reason" >&2
        exit 1
    fi
    sleep 2
done
