# Sourced by the other scripts. Derives the node's identity from its pod's name, and defines their shared functions.
id=$((FIRST_NODE_ID + ${POD_NAME##*-}))
host=$POD_NAME.$DOMAIN
# Exists once this run of the node has been ready, and so in all of its ISRs.
caught_up=/tmp/caught-up

if [ "$POOL" = controller ]; then
    roles=controller
elif [ "$id" -lt "$VOTERS" ]; then
    roles=broker,controller
else
    roles=broker
fi

contains() {
    case $1 in *"$2"*) ;; *) return 1 ;; esac
}

# Prints the items of the array $2 in the JSON text $1, one on each line. An item must have no comma or bracket.
items() {
    printf '%s\n' "$1" | awk -v RS=']' -v key="\"$2\":[" '(at = index($0, key)) {
        count = split(substr($0, at + length(key)), found, ",")
        for (i = 1; i <= count; i++) print found[i]
    }'
}
