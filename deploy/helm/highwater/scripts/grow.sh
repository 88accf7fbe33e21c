# Completes the growth of a small cluster: adds the new voters, and gives existing topics as many replicas as new ones get.
# An operator runs it, because it copies data. It is safe to run again. See docs/kubernetes.md#grow-from-one-pod.
set -eu
. /etc/highwater/node.sh

setting() {
    awk -F = -v key="$1" '$1 == key { print $2 }' /etc/highwater/server.properties
}

nodes=$(highwater cluster --output json | tr '}' ',')
voter=0
while [ "$voter" -lt "$VOTERS" ]; do
    contains "$nodes" "\"voter\":$voter," || highwater cluster add-voter "$voter"
    voter=$((voter + 1))
done

topics=$(highwater topics list --internal --output json)
printf '%s' "$topics" | tr -d '"' | awk -v RS='{' -F '[:,}]' '/topic:/ {
    for (i = 1; i < NF; i += 2) row[$i] = $(i + 1)
    print row["topic"], row["replicas"]
}' | while read -r topic replicas; do
    case $topic in
        __consumer_offsets) wanted=$(setting offsets.topic.replication.factor) ;;
        __transaction_state) wanted=$(setting transaction.state.log.replication.factor) ;;
        *) wanted=$(setting default.replication.factor) ;;
    esac
    if [ "$replicas" -lt "$wanted" ]; then
        highwater topics set-replicas -- "$topic" "$wanted"
    fi
done
# An interrupted run leaves moves behind.
highwater cluster moves --wait

# This topic keeps the value that it was created with.
if contains "$topics" '"__transaction_state"'; then
    highwater configs set topic __transaction_state "min.insync.replicas=$(setting transaction.state.log.min.isr)"
fi
highwater cluster rebalance
