# Starts the node with the settings that differ between pods.
set -eu
. /etc/highwater/node.sh
# /tmp outlives a restart of the container.
rm -f "$caught_up"

export KAFKA_NODE_ID="$id" KAFKA_PROCESS_ROLES="$roles"
if [ "$roles" = controller ]; then
    export KAFKA_LISTENERS="CONTROLLER://:9093" KAFKA_ADVERTISED_LISTENERS="CONTROLLER://$host:9093"
else
    export KAFKA_LISTENERS="CLIENTS://:9092,CONTROLLER://:9093" KAFKA_ADVERTISED_LISTENERS="CLIENTS://$host:9092,CONTROLLER://$host:9093"
fi

if [ -n "${EXTERNAL_ADDRESS:-}" ]; then
    ordinal=${POD_NAME##*-} port=$EXTERNAL_FIRST_PORT
    if [ "$EXTERNAL_TYPE" = NodePort ]; then port=$((port + ordinal)); fi
    if contains "$HOST_IP" :; then HOST_IP="[$HOST_IP]"; fi
    address=$(echo "$EXTERNAL_ADDRESS" | sed "s/{ordinal}/$ordinal/g; s/{port}/$port/g; s/{hostIP}/$HOST_IP/g")
    KAFKA_LISTENERS=$KAFKA_LISTENERS,EXTERNAL://:9094 KAFKA_ADVERTISED_LISTENERS=$KAFKA_ADVERTISED_LISTENERS,EXTERNAL://$address
fi

if [ -n "${RACK_LABEL:-}" ]; then
    if [ -z "${RACK:-}" ]; then
        echo "racks are enabled, but the pod has no label $RACK_LABEL; see docs/kubernetes.md#racks" >&2
        exit 1
    fi
    export KAFKA_BROKER_RACK="$RACK"
fi

if [ -n "${HIGHWATER_NODE_PASSWORD+set}" ]; then
    # These characters have a meaning in a JAAS entry, a placeholder or the list of initial users.
    case $HIGHWATER_NODE_PASSWORD in
        "" | *[!!-~]* | *[]\"\\,\$]*)
            echo 'the password in sasl.secretName must be printable ASCII, without spaces, line breaks or any of " \ , ] $' >&2
            exit 1
            ;;
    esac
    login="org.apache.kafka.common.security.scram.ScramLoginModule required username=\"highwater\" password=\"$HIGHWATER_NODE_PASSWORD\";"
    export KAFKA_LISTENER_NAME_CONTROLLER_SCRAM___SHA___512_SASL_JAAS_CONFIG="$login"
    if [ "$roles" != broker ]; then
        export KAFKA_SASL_SCRAM_INITIAL_USERS="SCRAM-SHA-512=[name=highwater,password=$HIGHWATER_NODE_PASSWORD]"
    fi
fi

exec highwater start /etc/highwater/server.properties --environment --log-format json
