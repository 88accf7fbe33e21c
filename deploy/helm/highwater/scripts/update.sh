# Replaces the outdated pods of these StatefulSets one at a time, and never stops a pod while another is down:
#
#   sh update.sh NAMESPACE STATEFULSET...
#
# It needs kubectl, and is safe to interrupt and to run again. The chart runs it in a Job. See docs/kubernetes.md#rolling-restarts.
set -eu
if [ $# -lt 2 ]; then
    echo "usage: sh update.sh NAMESPACE STATEFULSET..." >&2
    exit 2
fi
namespace=$1
shift
# Process 1 ignores a signal that has no handler.
trap 'exit 1' TERM

# Prints the given fields of the objects $2, with <none> for a missing one.
get() {
    kubectl --namespace "$namespace" get $2 --no-headers --output "custom-columns=$1"
}

# Sets `down` to the pods that are not ready. Sets `next` to the pod to replace, which is an outdated one that is down if there is any.
survey() {
    down= next= is_next_down=false
    for set in "$@"; do
        fields=:.metadata.generation,:.status.observedGeneration,:.spec.replicas,:.status.replicas,:.status.updateRevision
        state=$(get "$fields,:.spec.template.spec.containers[0].readinessProbe.httpGet.path" "statefulset/$set") || return 1
        read -r generation observed replicas existing wanted probed_path <<END
$state
END
        if [ "$generation" != "$observed" ] || [ "$replicas" != "$existing" ]; then
            echo "Kubernetes is still changing the StatefulSet $set"
            return 1
        fi
        pods= ordinal=0
        while [ "$ordinal" -lt "$replicas" ]; do
            pods="$pods pod/$set-$ordinal" ordinal=$((ordinal + 1))
        done
        fields=:.metadata.name,:.metadata.uid,:.metadata.labels.controller-revision-hash,:.metadata.deletionTimestamp
        state=$(get "$fields"',:.status.conditions[?(@.type=="Ready")].status' "$pods") || return 1
        while read -r pod uid revision deleted ready; do
            if [ "$deleted" != "<none>" ]; then
                down="$down $pod"
            elif [ "$ready" != True ]; then
                down="$down $pod"
                [ "$revision" = "$wanted" ] || next=$pod is_next_down=true
            elif [ "$revision" != "$wanted" ] && ! $is_next_down; then
                next=$pod next_uid=$uid next_probed_path=$probed_path
            fi
        done <<END
$state
END
    done
}

# Replaces at most one pod. Fails with the reason if it has to wait, and prints nothing if the update is complete.
step() {
    survey "$@" || return 1
    if $is_next_down && [ "$down" = " $next" ]; then
        # The update may be what repairs this pod. A disruption budget can forbid its eviction, although it is down.
        kubectl --namespace "$namespace" delete pod "$next" --wait=false >/dev/null || return 1
    elif [ -n "$down" ]; then
        echo "not ready:$down"
        return 1
    elif [ -n "$next" ]; then
        # Unlike the chart's probe, /ready does not wait for the ISR.
        if [ "$next_probed_path" = /ready ] &&
            ! kubectl --namespace "$namespace" exec "$next" -- highwater cluster health --can-stop "${next##*-}"; then
            echo "To stop $next anyway, delete it."
            return 1
        fi
        # An eviction obeys the disruption budget, so it fails if a drain has taken another pod since the survey.
        printf '{"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": "%s"}, "deleteOptions": %s}' \
            "$next" "{\"preconditions\": {\"uid\": \"$next_uid\"}}" |
            kubectl create --raw "/api/v1/namespaces/$namespace/pods/$next/eviction" --filename - >/dev/null || return 1
    else
        return 0
    fi
    echo "replacing $next"
}

last=
while :; do
    said=$(step "$@" 2>&1) || said="waiting: $said"
    [ -n "$said" ] || break
    [ "$said" = "$last" ] || printf '%s\n' "$said"
    last=$said
    sleep 2
done
echo "all pods are up to date and ready"
