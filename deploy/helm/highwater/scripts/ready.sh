# The readiness probe. A broker that has just started must also be back in the ISR of all its partitions, because a rolling
# update and the disruption budget take a ready pod as permission to stop the next one.
set -eu
. /etc/highwater/node.sh

wget -q -Y off -O /dev/null http://127.0.0.1:9644/ready
if [ "$roles" = controller ] || [ -e "$caught_up" ]; then
    touch "$caught_up"
    exit 0
fi

partitions=$(highwater topics describe --under-replicated --output json --bootstrap "$host:9092")
# Each partition is one JSON object, and so one record for awk.
behind=$(printf '%s' "$partitions" | tr -d ' \n' | awk -v RS='{' -v id="$id" '
    function lists(field) { return $0 ~ ("\"" field "\":\\[([0-9]+,)*" id "(,|\\])") }
    lists("replicas") && !lists("in_sync") { count++ }
    END { print count + 0 }')
if [ "$behind" != 0 ]; then
    echo "broker $id is not yet in the ISR of $behind partitions"
    exit 1
fi
touch "$caught_up"
