"""The life of a release of the Helm chart, beside a client that writes."""

import base64
import json
import ssl
from functools import partial

from containers.common import PATIENCE_S, REPOSITORY, Json, eventually, expect, expect_refusal, log, run
from containers.control_plane import CORE, NAMESPACE, ControlPlane
from containers.kubelet import Kubelet
from containers.ledger import Ledger
from containers.runtime import Runtime

CHART = REPOSITORY / "dist/helm/sharddb"
NAME = "sharddb"
EXTRAS = {
    "podLabels": {"team": "shop"},
    "serviceAccount": {"annotations": {"role": "backups"}},
    "extraVolumes": [{"name": "backups", "emptyDir": {}}],
    "extraVolumeMounts": [{"name": "backups", "mountPath": "/mnt"}],
}


class Release:
    def __init__(self, runtime: Runtime) -> None:
        self.plane = ControlPlane(runtime.folder)
        self.kubelet = Kubelet(runtime, self.plane)
        self.kubelet.start()

    def helm(self, action: str, *options: str) -> None:
        chart = [] if action == "rollback" else [CHART]
        run("helm", action, NAME, *chart, f"--timeout={PATIENCE_S}s", *options)
        self.settle()

    def upgrade(self, values: str) -> None:
        self.helm("upgrade", "--reuse-values", f"--set={values}")

    def run_job(self, step: str, values: str) -> None:
        """Runs a hook without Helm, as Argo CD or a user of `helm template` does."""
        rendered = self.plane.folder / "rendered.yaml"
        rendered.write_text(run("helm", "template", NAME, CHART, f"--set={values}"))
        run("kubectl", "create", f"--filename={rendered}", f"--selector=app.kubernetes.io/component={step}")
        run("kubectl", "wait", f"job/{NAME}-{step}", "--for=condition=complete", f"--timeout={PATIENCE_S}s")
        run("kubectl", "delete", f"job/{NAME}-{step}")

    def settle(self) -> None:
        def is_settled() -> bool:
            own = self.plane.call("GET", f"/apis/apps/v1/namespaces/{NAMESPACE}/statefulsets/{NAME}")
            counts = {own["status"].get(key) for key in ("replicas", "readyReplicas", "updatedReplicas")}
            is_seen = own["status"].get("observedGeneration") == own["metadata"]["generation"]
            return bool(is_seen) and counts | {len(self.endpoints())} == {own["spec"]["replicas"]}

        eventually("all pods are up to date and ready", is_settled)

    def endpoints(self) -> list[tuple[str, int]]:
        return self.kubelet.endpoints.get(NAME, [])

    def addresses(self) -> set[str]:
        return {address for address, _ in self.endpoints()}

    def secret(self, suffix: str, key: str) -> str:
        return base64.b64decode(self.plane.call("GET", f"{CORE}/secrets/{NAME}-{suffix}")["data"][key]).decode()

    def cluster(self, *command: str) -> Json:
        [first] = [pod for pod in list(self.kubelet.pods.values()) if pod.name == f"{NAME}-0"]
        return dict(json.loads(first.container.execute("sharddb", "cluster", *command, "--json")))

    def nodes(self) -> list[Json]:
        return list(self.cluster("nodes")["nodes"])

    def expect_size(self, count: int) -> None:
        expect("the nodes", [node["state"] for node in self.nodes()], ["live"] * count)
        eventually(f"there are {count} claims", lambda: len(self.plane.items(f"{CORE}/persistentvolumeclaims")) == count)

    def evict(self, ordinal: int) -> None:
        eviction = {"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": f"{NAME}-{ordinal}"}}
        self.plane.call("POST", f"{CORE}/pods/{NAME}-{ordinal}/eviction", eviction)


def check_values() -> None:
    def render(values: str) -> str:
        return run("helm", "template", NAME, CHART, f"--set={values}")

    run("helm", "lint", "--strict", CHART)
    for values, reason in [
        ("replicas=2", "replicas"),
        ("replica=5", "replica"),
        ("settings.join=a", "decided by the chart"),
        ("tls.source=secret", "need each other"),
        ("tls.issuerRef.name=own", "needs tls.source"),
    ]:
        expect_refusal(reason, partial(render, values))
    for values, count in [("tls.source=cert-manager", 4), ("tls.source=cert-manager,tls.issuerRef.name=own", 1)]:
        expect("the objects for cert-manager", render(values).count("cert-manager.io/v1"), count)
    for values, count in [("replicas=3", 1), ("settings.cores=2", 1), ("resources.limits.cpu=2", 0)]:
        expect("the settings of cores", render(values).count("SHARDDB_CORES"), count)
    expect("ConfigMaps, which would show the rules' passwords", render("replicas=3").count("kind: ConfigMap"), 0)


def check_extras(release: Release) -> None:
    expect("the pods with the label", len(release.plane.items(f"{CORE}/pods?labelSelector=team=shop")), 3)
    account = release.plane.call("GET", f"{CORE}/serviceaccounts/{NAME}")
    expect("the annotation", account["metadata"]["annotations"]["role"], "backups")
    [first] = [pod.container for pod in list(release.kubelet.pods.values()) if pod.name == f"{NAME}-0"]
    expect("the cores", first.environment["SHARDDB_CORES"], "1")
    first.execute("touch", "/mnt/writable")


def check_restarts(release: Release, ledger: Ledger) -> None:
    with ledger.during("chart: rolling restart"):
        old = release.addresses()
        release.upgrade("settings.max_connections=77,settings.cache_bytes=67108864")
        expect("the addresses that stayed", old & release.addresses(), set())
        expect("the new setting", ledger.sql("SHOW max_connections"), ["77"])

    with ledger.during("chart: eviction"):
        old = release.addresses()
        budget = f"/apis/policy/v1/namespaces/{NAMESPACE}/poddisruptionbudgets/{NAME}"
        eventually("a pod may go", lambda: release.plane.call("GET", budget)["status"]["disruptionsAllowed"])
        release.evict(0)
        expect_refusal("disruption budget", partial(release.evict, 1))
        eventually("the pod is back", lambda: release.addresses() - old)
        release.settle()

    with ledger.during("chart: all pods killed, and back at new addresses", is_outage=True):
        old = release.addresses()
        release.plane.call("DELETE", f"{CORE}/pods", {"gracePeriodSeconds": 1})
        eventually("all are back", lambda: len(release.addresses() - old) == 3)
        release.settle()


def check_scaling(release: Release, ledger: Ledger) -> None:
    first = release.addresses()
    with ledger.during("chart: from 3 nodes to 5"):
        release.upgrade("replicas=5")
        eventually("all hold replicas", lambda: all(node["replicas"] for node in release.nodes()))
        release.expect_size(5)

    with ledger.during("chart: a refused drain takes no pod away"):
        ledger.sql("SELECT sharddb.set_setting('placement.mode', 'off')")
        expect_refusal("pre-upgrade hooks failed", partial(release.upgrade, "replicas=3"))
        release.expect_size(5)
        ledger.sql("SELECT sharddb.set_setting('placement.mode', 'default')")

    with ledger.during("chart: from 5 nodes to 3"):
        release.upgrade("replicas=3")
        release.expect_size(3)

    with ledger.during("chart: to 4 nodes, and back by a rollback"):
        release.upgrade("replicas=4")
        release.expect_size(4)
        release.helm("rollback")
        release.expect_size(3)

    with ledger.during("chart: to 4 nodes, and back without hooks"):
        release.upgrade("replicas=4")
        release.run_job("drain", "replicas=3")
        release.helm("upgrade", "--reuse-values", "--set=replicas=3", "--no-hooks")
        release.run_job("remove", "replicas=3")
        release.expect_size(3)
    expect("the pods that never restarted", release.addresses(), first)


def check_lost_volume(release: Release, ledger: Ledger) -> None:
    with ledger.during("chart: the founder loses its volume"):
        old = release.addresses()
        release.plane.call("DELETE", f"{CORE}/persistentvolumeclaims/data-{NAME}-0")
        release.plane.call("DELETE", f"{CORE}/pods/{NAME}-0")
        eventually("the pod is back", lambda: release.addresses() - old)
        release.settle()
        release.cluster("remove", "1")
        release.expect_size(3)


def check_secrets(release: Release, ledger: Ledger) -> None:
    with ledger.during("chart: a new certificate without a restart"):
        pods, old = release.addresses(), release.secret("tls", "tls.crt")
        release.upgrade("tls.revision=2")
        new = release.secret("tls", "tls.crt")
        expect("the certificate has changed", new != old, True)
        eventually("all show it", lambda: all(ssl.get_server_certificate((address, 8080)) == new for address in pods))

    with ledger.during("chart: uninstall, and install with the user's secrets", is_outage=True):
        data = {key: release.secret("tls", key) for key in ("ca.crt", "tls.crt", "tls.key")}
        release.plane.call("POST", f"{CORE}/secrets", {"metadata": {"name": "own"}, "stringData": data})
        run("helm", "uninstall", NAME)
        nodes = f"{CORE}/pods?labelSelector=app.kubernetes.io/component=node"
        eventually("the pods are gone", lambda: not release.plane.items(nodes))
        release.helm("install", f"--set=tls.source=secret,tls.secretName=own,auth.passwordSecret={NAME}-password")
        release.expect_size(3)


def check_chart(runtime: Runtime) -> None:
    release = Release(runtime)
    check_values()
    release.run_job("drain", "replicas=3")
    log("chart: the drain passes before the installation")
    release.helm("install", "--set=zones.enabled=true,regions.enabled=true", f"--set-json={json.dumps(EXTRAS)}")
    check_extras(release)
    eventually("each node has its zone", lambda: {node["zone"] for node in release.nodes()} == {"a", "b", "c"})
    eventually("each node has its region", lambda: {node["region"] for node in release.nodes()} == {"A", "B", "C"})
    log("chart: installed in three zones")

    authority = runtime.folder / "ca.crt"
    authority.write_text(release.secret("tls", "ca.crt"))
    password, key = release.secret("password", "password"), release.secret("tls", "tls.key")
    ledger = Ledger(f"{NAME}.{NAMESPACE}.svc", release.endpoints, authority, password)
    check_restarts(release, ledger)
    check_scaling(release, ledger)
    check_lost_volume(release, ledger)
    are_kept = (release.secret("password", "password"), release.secret("tls", "tls.key")) == (password, key)
    expect("upgrades keep the secrets", are_kept, True)
    check_secrets(release, ledger)
