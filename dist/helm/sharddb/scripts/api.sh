# api PATH [curl's options]: a request to the API server, as the pod's service account.
api() {
  curl --silent --show-error --max-time 30 --retry 5 --cacert /api/ca.crt \
    --header @- "${@:2}" "https://kubernetes.default.svc/api/v1/$1" <<<"Authorization: Bearer $(</api/token)"
}
