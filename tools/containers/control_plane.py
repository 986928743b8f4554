"""A real etcd, API server, controller manager and scheduler, with machines and volumes that exist only as objects."""

import json
import os
import secrets
import ssl
from contextlib import closing
from http.client import HTTPSConnection
from pathlib import Path

from containers.common import Failure, Json, eventually, run, spawn
from containers.runtime import GATEWAY

NAMESPACE = "shop"
CORE = f"/api/v1/namespaces/{NAMESPACE}"
API_NAME = "kubernetes.default.svc"

CONTROLLERS = (
    "statefulset,job,disruption,endpointslice,garbagecollector,serviceaccount,root-ca-cert-publisher,"
    "persistentvolume-binder,pvc-protection"
)


class NotFound(Failure):
    """There is no such object, or another has taken its name."""


class ControlPlane:
    def __init__(self, folder: Path) -> None:
        self.folder, self.token = folder, secrets.token_hex()
        self.certificate, self.key, self.kubeconfig = folder / "api.crt", folder / "api.key", folder / "kubeconfig"
        self.write_credentials()
        self.tls = ssl.create_default_context(cafile=self.certificate)
        self.start()
        self.populate()

    def call(self, method: str, path: str, body: Json | None = None) -> Json:
        content = "application/strategic-merge-patch+json" if method == "PATCH" else "application/json"
        headers = {"Authorization": f"Bearer {self.token}", "Content-Type": content}
        with closing(HTTPSConnection(GATEWAY, context=self.tls)) as connection:
            connection.request(method, path, json.dumps(body) if body else None, headers)
            response = connection.getresponse()
            text = response.read().decode()
        if response.status >= 300:
            raise (NotFound if response.status == 404 or (method, response.status) == ("DELETE", 409) else Failure)(
                f"{method} {path}: {text}"
            )
        return dict(json.loads(text)) if response.getheader("Content-Type") == "application/json" else {"text": text}

    def items(self, path: str) -> list[Json]:
        return list(self.call("GET", path)["items"])

    def has(self, path: str) -> bool:
        try:
            return bool(self.call("GET", path))
        except (OSError, Failure):
            return False

    def write_credentials(self) -> None:
        key = ["-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-keyout", str(self.key)]
        names = ["-subj", "/CN=api", "-addext", f"subjectAltName=IP:{GATEWAY},DNS:{API_NAME}"]
        run("openssl", "req", "-x509", *key, *names, "-out", self.certificate)
        (self.folder / "tokens").write_text(f"{self.token},admin,admin,system:masters\n")
        config = {
            "clusters": [{"name": "own", "cluster": {"server": f"https://{GATEWAY}", "certificate-authority": "api.crt"}}],
            "users": [{"name": "own", "user": {"token": self.token}}],
            "contexts": [{"name": "own", "context": {"cluster": "own", "user": "own", "namespace": NAMESPACE}}],
            "current-context": "own",
        }
        self.kubeconfig.touch(0o600)
        self.kubeconfig.write_text(json.dumps(config))
        os.environ.update(KUBECONFIG=str(self.kubeconfig), KUBECACHEDIR=str(self.folder / "cache"))

    def start(self) -> None:
        def daemon(program: str, *options: str) -> None:
            spawn(self.folder / f"{program}.log", program, *options)

        daemon("etcd", f"--data-dir={self.folder}/etcd", "--unsafe-no-fsync")
        daemon(
            "kube-apiserver",
            "--etcd-servers=http://127.0.0.1:2379",
            f"--bind-address={GATEWAY}",
            f"--advertise-address={GATEWAY}",
            "--secure-port=443",
            f"--tls-cert-file={self.certificate}",
            f"--tls-private-key-file={self.key}",
            f"--token-auth-file={self.folder}/tokens",
            "--authorization-mode=RBAC",
            f"--service-account-issuer=https://{API_NAME}",
            f"--service-account-key-file={self.certificate}",
            f"--service-account-signing-key-file={self.key}",
            "--service-cluster-ip-range=10.78.0.0/24",
            # The machines send no heartbeats.
            "--disable-admission-plugins=TaintNodesByCondition",
        )
        eventually("the API server is ready", lambda: self.has("/readyz"))

        common = [f"--kubeconfig={self.kubeconfig}", "--leader-elect=false", "--secure-port=0"]
        daemon("kube-controller-manager", *common, f"--controllers={CONTROLLERS}", f"--root-ca-file={self.certificate}")
        daemon("kube-scheduler", *common)

    def populate(self) -> None:
        labels = {"pod-security.kubernetes.io/enforce": "restricted"}
        self.call("POST", "/api/v1/namespaces", {"metadata": {"name": NAMESPACE, "labels": labels}})
        for name in ("a1", "a2", "b1", "b2", "c1", "c2"):
            labels = {"kubernetes.io/hostname": name, "topology.kubernetes.io/zone": name[0]}
            labels["topology.kubernetes.io/region"] = name[0].upper()
            status = {"capacity": {"cpu": "8", "memory": "32Gi", "pods": "20"}}
            self.call("POST", "/api/v1/nodes", {"metadata": {"name": name, "labels": labels}, "status": status})

        for name in (f"disk-{number}" for number in range(8)):
            (self.folder / name / "lost+found").mkdir(parents=True)
            spec = {
                "capacity": {"storage": "20Gi"},
                "accessModes": ["ReadWriteOnce"],
                "hostPath": {"path": str(self.folder / name)},
            }
            self.call("POST", "/api/v1/persistentvolumes", {"metadata": {"name": name}, "spec": spec})
        eventually("the controllers run", lambda: self.has(f"{CORE}/configmaps/kube-root-ca.crt"))
