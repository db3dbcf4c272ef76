"""Runs the StatefulSets of Kubernetes manifests as Docker containers, for tests without a cluster.

A pod gets the arguments, environment, secrets, volume, user, memory limit and DNS names that
Kubernetes would give it, and an IP address that no pod had before. Its probes and preStop hook
come from the manifest too. There is no scheduler, no DNS cache and no restart after a crash.
"""
import http.client
import ipaddress
import os
import re
import subprocess
import time
from collections.abc import Callable, Iterable
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from pathlib import Path
from typing import Any

Object = dict[str, Any]
WAIT_SECONDS = 60


class Failure(Exception):
    """An expectation of a test did not hold."""


def run(*command: str | Path, stdin: str = "") -> str:
    done = subprocess.run(command, input=stdin, capture_output=True, text=True)
    if done.returncode != 0:
        raise Failure(f"{' '.join(map(str, command))} exited with {done.returncode}: "
                      f"{done.stdout}{done.stderr}")
    return done.stdout.strip()


def wait_until(what: str, condition: Callable[[], bool]) -> None:
    deadline = time.monotonic() + WAIT_SECONDS
    while not condition():
        if time.monotonic() > deadline:
            raise Failure(f"waited {WAIT_SECONDS} s until {what}")
        time.sleep(0.1)


def expand(text: str, environment: dict[str, str]) -> str:
    """Replaces $(NAME). Like Kubernetes, it leaves a reference to an unknown variable as it is."""
    return re.sub(r"\$\((\w+)\)", lambda found: environment.get(found[1], found[0]), text)


@dataclass
class Pod:
    name: str
    template: Object
    address: str
    # Whether the services route to it: it has been ready, and is not terminating.
    is_endpoint: bool = False

    @property
    def container(self) -> Object:
        first: Object = self.template["spec"]["containers"][0]
        return first

    def is_selected_by(self, service: Object) -> bool:
        return bool(service["spec"]["selector"].items()
                    <= self.template["metadata"]["labels"].items())

    def passes(self, probe_name: str) -> bool:
        if (probe := self.container.get(probe_name)) is None:
            return True
        ports = {port["name"]: port["containerPort"] for port in self.container["ports"]}
        connection = http.client.HTTPConnection(self.address, ports[probe["httpGet"]["port"]],
                                                timeout=probe["timeoutSeconds"])
        try:
            connection.request("GET", probe["httpGet"]["path"])
            return 200 <= connection.getresponse().status < 400
        except (OSError, http.client.HTTPException):
            return False
        finally:
            connection.close()


class Namespace:
    """One namespace on its own Docker network. Leaving the `with` block removes everything."""

    def __init__(self, name: str, folder: Path) -> None:
        self.name = name
        self.pods: dict[str, Pod] = {}
        self._folder = folder / name
        self._network = f"lockstep-ci-{os.getpid()}-{name}"
        self._label = f"lockstep.test={self._network}"
        self._objects: list[Object] = []

    def __enter__(self) -> "Namespace":
        self._folder.mkdir()
        # Docker assigns fixed addresses only in a named subnet, so let it find a free one first.
        run("docker", "network", "create", "--internal", self._network)
        subnet = run("docker", "network", "inspect", "-f", "{{(index .IPAM.Config 0).Subnet}}",
                     self._network)
        run("docker", "network", "rm", self._network)
        run("docker", "network", "create", "--internal", "--subnet", subnet, self._network)
        self._addresses = iter(ipaddress.ip_network(subnet).hosts())
        next(self._addresses)  # The first address is the host's.
        return self

    def __exit__(self, *_: object) -> None:
        for pod in self.pods:
            self._save_log(pod)
        for kind, flags in ("container", "-aq"), ("volume", "-q"):
            if left := run("docker", kind, "ls", flags, "--filter", f"label={self._label}").split():
                run("docker", kind, "rm", "-f", *left)
        run("docker", "network", "rm", self._network)

    def create_secret(self, name: str, keys: dict[str, str]) -> None:
        folder = self._folder / f"secret-{name}"
        folder.mkdir()
        folder.chmod(0o755)
        for key, text in keys.items():
            (folder / key).write_text(text)
            (folder / key).chmod(0o644)

    def apply(self, objects: list[Object]) -> None:
        """Stores the objects. reconcile() then starts and stops the pods."""
        self._objects = objects

    def reconcile(self) -> list[str]:
        """Scales the StatefulSets, then updates outdated pods one at a time and returns those."""
        wanted = self._wanted_pods()
        self.delete([name for name in self.pods if name not in wanted])
        for name in wanted:
            if name not in self.pods:
                self.start(name)
        self.wait_ready(wanted)
        outdated = [name for name in reversed(wanted)
                    if self.pods[name].template != wanted[name]["spec"]["template"]]
        for name in outdated:
            self.delete([name])
            self.start(name)
            self.wait_ready([name])
        return outdated

    def endpoints(self, service_name: str) -> list[Pod]:
        service = self._find("Service", service_name)
        return [pod for pod in list(self.pods.values())
                if pod.is_endpoint and pod.is_selected_by(service)]

    def start(self, name: str, address: str = "") -> None:
        spec = self._wanted_pods()[name]["spec"]
        pod = Pod(name, spec["template"], address or str(next(self._addresses)))
        environment = self._environment(pod)
        arguments = [expand(text, environment) for text in pod.container["args"]]
        self.pods[name] = pod
        run("docker", "run", "-d", "--pull=never", "--name", self._docker_name(name),
            "--label", self._label, *self._network_options(pod, spec["serviceName"]),
            *self._limit_options(pod), *self._mount_options(pod),
            *(f"--env={key}={value}" for key, value in environment.items()),
            pod.container["image"], *arguments)

    def wait_ready(self, names: Iterable[str]) -> None:
        for pod in [self.pods[name] for name in names]:
            for probe in "startupProbe", "livenessProbe", "readinessProbe":
                wait_until(f"{pod.name} passes its {probe}", lambda: pod.passes(probe))
            pod.is_endpoint = True

    def delete(self, names: list[str]) -> None:
        """Terminates the pods together. Each must exit with code 0 within its grace period."""
        with ThreadPoolExecutor() as pool:
            list(pool.map(self._terminate, names))

    def delete_claim(self, pod_name: str) -> None:
        run("docker", "volume", "rm", self._docker_name(f"file-{pod_name}"))

    def execute(self, pod_name: str, *command: str) -> str:
        return run("docker", "exec", self._docker_name(pod_name), *command)

    def log(self, pod_name: str) -> str:
        return subprocess.run(["docker", "logs", self._docker_name(pod_name)], text=True,
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT).stdout

    def _terminate(self, name: str) -> None:
        pod, container = self.pods[name], self._docker_name(name)
        pod.is_endpoint = False
        lifecycle = pod.container.get("lifecycle")
        pause = lifecycle["preStop"]["sleep"]["seconds"] if lifecycle else 0
        time.sleep(pause)
        grace = pod.template["spec"]["terminationGracePeriodSeconds"] - pause
        run("docker", "stop", "-t", str(grace), container)
        if (code := run("docker", "wait", container)) != "0":
            raise Failure(f"{name} exited with code {code} when it was deleted")
        self._save_log(name)
        run("docker", "rm", container)
        del self.pods[name]

    def _save_log(self, pod_name: str) -> None:
        with (self._folder / f"{pod_name}.log").open("a") as file:
            file.write(f"--- at {self.pods[pod_name].address}\n{self.log(pod_name)}")

    def _docker_name(self, name: str) -> str:
        return f"{self._network}-{name}"

    def _all(self, kind: str) -> list[Object]:
        return [each for each in self._objects if each["kind"] == kind]

    def _find(self, kind: str, name: str) -> Object:
        for each in self._all(kind):
            if each["metadata"]["name"] == name:
                return each
        raise Failure(f"the manifests have no {kind} named {name}")

    def _wanted_pods(self) -> dict[str, Object]:
        return {f"{each['metadata']['name']}-{ordinal}": each
                for each in self._all("StatefulSet") for ordinal in range(each["spec"]["replicas"])}

    def _environment(self, pod: Pod) -> dict[str, str]:
        environment = {}
        for variable in pod.container.get("env", []):
            match variable:
                case {"value": value}:
                    pass
                case {"valueFrom": {"fieldRef": {"fieldPath": "metadata.name"}}}:
                    value = pod.name
                case {"valueFrom": {"configMapKeyRef": {"name": name, "key": key}}}:
                    value = self._find("ConfigMap", name)["data"][key]
                case _:
                    raise Failure(f"pods.py cannot provide the variable {variable}")
            environment[variable["name"]] = value
        return environment

    def _network_options(self, pod: Pod, subdomain: str) -> list[str]:
        suffix = f"{self.name}.svc.cluster.local"
        # Docker's DNS server answers a name with the addresses of all containers that have it as
        # an alias. Aliases cannot follow readiness, so a service that does gets none.
        names = []
        for service in self._all("Service"):
            name, spec = service["metadata"]["name"], service["spec"]
            if (spec.get("clusterIP") == "None" and spec.get("publishNotReadyAddresses")
                    and pod.is_selected_by(service)):
                names += [name, f"{pod.name}.{name}"] if name == subdomain else [name]
        # Other names go to a closed port in the container, so no lookup leaves the network.
        return ["--network", self._network, "--ip", pod.address, "--hostname", pod.name,
                "--domainname", f"{subdomain}.{suffix}", "--dns=127.0.0.1", "--dns-search", suffix,
                "--dns-option=timeout:1", "--dns-option=attempts:1",
                *(f"--network-alias={name}.{suffix}" for name in names)]

    def _limit_options(self, pod: Pod) -> list[str]:
        user = pod.template["spec"]["securityContext"]
        options = [f"--user={user['runAsUser']}:{user['runAsGroup']}"]
        context = pod.container.get("securityContext", {})
        if context.get("readOnlyRootFilesystem"):
            options.append("--read-only")
        if context.get("allowPrivilegeEscalation") is False:
            options.append("--security-opt=no-new-privileges")
        for capability in context.get("capabilities", {}).get("drop", []):
            options.append(f"--cap-drop={capability}")
        if memory := pod.container["resources"].get("limits", {}).get("memory"):
            options.append(f"--memory={memory.removesuffix('i')}")
        return options

    def _mount_options(self, pod: Pod) -> list[str]:
        volumes = pod.template["spec"].get("volumes", [])
        secrets = {each["name"]: each["secret"]["secretName"]
                   for each in volumes if "emptyDir" not in each}
        options = []
        for mount in pod.container["volumeMounts"]:
            if secret := secrets.get(mount["name"]):
                source = f"type=bind,readonly,source={self._folder}/secret-{secret}"
            elif any(each["name"] == mount["name"] for each in volumes):
                source = "type=tmpfs"
            else:
                claim = self._docker_name(f"{mount['name']}-{pod.name}")
                source = f"type=volume,source={claim},volume-label={self._label}"
            options.append(f"--mount={source},target={mount['mountPath']}")
        return options
