"""The cases of tests/deploy/discovery_test, which runs them in private namespaces."""
import base64
import json
import os
import pathlib
import shutil
import signal
import socket
import ssl
import subprocess
import sys
import tempfile
import time
import unittest
import urllib.request

from consul_server import Consul

BIN = pathlib.Path(os.environ["BIN"])
HTTP = urllib.request.build_opener(urllib.request.ProxyHandler({}))


def request(url, body=None):
    with HTTP.open(url, None if body is None else json.dumps(body).encode(), timeout=5) as response:
        return response.read().decode()


class Case(unittest.TestCase):
    def setUp(self):
        self.folder = pathlib.Path(tempfile.mkdtemp(prefix="lockstep-discovery."))
        self.addCleanup(shutil.rmtree, self.folder)
        self.processes = {}
        self.hosts = {}
        self.flags = []

    def spawn(self, name, *command, env=None):
        with open(self.folder / f"{name}.log", "a") as log:
            process = subprocess.Popen(
                command, stdout=log, stderr=log, env={**os.environ, **(env or {})}
            )
        self.processes[name] = process
        self.addCleanup(process.wait)
        self.addCleanup(process.kill)

    def kill(self, name):
        self.processes[name].kill()
        self.processes[name].wait()

    def log(self, name):
        return (self.folder / f"{name}.log").read_text()

    def wait_until(self, condition, what, seconds=40):
        deadline = time.monotonic() + seconds
        while time.monotonic() < deadline:
            try:
                if condition():
                    return
            except OSError:
                pass
            time.sleep(0.1)
        self.fail(
            f"timed out waiting for {what}\n"
            + "\n".join(f"== {n}\n{self.log(n)[-1500:]}" for n in self.processes)
        )

    def start(self, name, number, *flags, raft_port=4002, env=None):
        host = self.hosts[name] = f"127.0.0.{number}"
        self.spawn(
            name,
            BIN / "lockstepd",
            "-node-id",
            name,
            "-http-addr",
            f"{host}:4001",
            "-raft-addr",
            f"{host}:{raft_port}",
            *self.flags,
            *flags,
            self.folder / name,
            env=env,
        )

    def status(self, name):
        return json.loads(request(f"http://{self.hosts[name]}:4001/status"))

    def expect_waiting(self, name, reason):
        self.wait_until(
            lambda: reason in self.status(name)["store"]["waits_for"], f"{name} to report: {reason}"
        )

    def expect_cluster(self, *names, members=None):
        def formed():
            stores = [self.status(name)["store"] for name in names]
            return all(
                store["ready"] and len(store["nodes"]) == (members or len(names))
                for store in stores
            )

        self.wait_until(formed, f"a cluster of {names}")
        self.assertEqual(len({self.status(name)["store"]["cluster_id"] for name in names}), 1)
        reply = request(
            f"http://{self.hosts[names[-1]]}:4001/db/execute", ["CREATE TABLE IF NOT EXISTS t(x)"]
        )
        self.assertNotIn("error", reply)

    def check_key_value_cluster(self, mode):
        """A replica starts first, then three voters at once. One more joins after a failover."""
        self.start("replica", 19, "-raft-non-voter")
        self.expect_waiting("replica", "a voter must create it")
        for number, name in enumerate("abc", 11):
            self.start(name, number)
        self.expect_cluster("a", "b", "c", "replica")
        self.assertEqual(self.status("a")["disco"]["mode"], mode)
        leader = self.status("a")["store"]["leader"]["node_id"]
        self.kill(leader)
        self.start("d", 14, "-join-attempts=1")
        self.expect_cluster(*sorted(set("abcd") - {leader}), members=5)

    def make_certificates(self):
        subprocess.run(
            [BIN / "lockstep", "certs", self.folder / "keys"], check=True, stdout=subprocess.DEVNULL
        )
        return [str(self.folder / "keys" / name) for name in ("ca.pem", "node.pem", "node.key")]


class Dns(Case):
    def serve(self, records, *options):
        (self.folder / "hosts").write_text(
            "".join(f"{address} {name}\n" for name, address in records)
        )
        if "dnsmasq" in self.processes:
            self.processes["dnsmasq"].send_signal(signal.SIGHUP)
            return
        self.spawn(
            "dnsmasq",
            "dnsmasq",
            "--no-daemon",
            "--conf-file=/dev/null",
            "--no-resolv",
            "--no-hosts",
            "--local=/#/",
            "--listen-address=127.0.0.1",
            "--bind-interfaces",
            f"--addn-hosts={self.folder}/hosts",
            *options,
        )
        self.wait_until(lambda: socket.gethostbyname(records[0][0]), "dnsmasq")

    def serve_nodes(self, *numbers):
        # The nodes do not listen on the IPv6 address.
        self.serve([("db.test", f"127.0.0.{number}") for number in numbers] + [("db.test", "::1")])

    def test_address_records_through_scaling_and_new_addresses(self):
        self.flags = ["-disco-mode=dns", '-disco-config={"name": "db"}']
        self.serve([("other.test", "127.0.0.9")])
        self.start("a", 11, "-bootstrap-expect=3")
        self.expect_waiting("a", "the DNS lookup of db failed")
        self.serve_nodes(11, 12, 13)
        self.start("b", 12, "-bootstrap-expect=3")
        self.expect_waiting("a", "no reply from 127.0.0.13:4002")
        self.start("c", 13, "-bootstrap-expect=3")
        self.expect_cluster("a", "b", "c")
        self.assertEqual(
            self.status("a")["disco"]["last_addresses"], [f"127.0.0.{n}:4002" for n in (11, 12, 13)]
        )
        self.start("d", 14, "-bootstrap-expect=3")
        self.start("replica", 15, "-raft-non-voter")
        self.expect_cluster("a", "b", "c", "d", "replica")
        for name in self.hosts:
            self.kill(name)
        for number, name in enumerate("abcd", 21):
            self.start(name, number, "-bootstrap-expect=3")
        self.start("replica", 25, "-raft-non-voter")
        self.expect_waiting("a", "leader")
        self.serve_nodes(21, 22, 23, 24)
        self.expect_cluster("a", "b", "c", "d", "replica")

    def test_srv_records(self):
        self.flags = [
            "-disco-mode=dns-srv",
            '-disco-config={"name": "db", "service": "raft"}',
            "-bootstrap-expect=3",
        ]
        self.serve(
            [(f"n{n}.test", f"127.0.0.{n}") for n in range(11, 16)],
            *(f"--srv-host=_raft._tcp.db.test,n{n}.test,{5000 + n}" for n in range(11, 16)),
        )
        for number, name in enumerate("abcde", 11):
            self.start(name, number, raft_port=5000 + number)
        self.expect_cluster(*"abcde")
        self.assertEqual(self.status("a")["disco"]["dns_name:"], "_raft._tcp.db")

    def test_variable_replaces_the_lookup(self):
        hosts = {"RQLITE_DISCO_DNS_HOSTS": "localhost:5001,localhost:5002"}
        self.flags = ["-disco-mode=dns", "-bootstrap-expect=2"]
        self.start("a", 11, "-raft-addr=127.0.0.1:5001", env=hosts)
        self.start("b", 12, "-raft-addr=localhost:5002", env=hosts)
        self.expect_cluster("a", "b")

    def test_own_name_on_loopback_is_reported(self):
        self.serve([("a.test", "127.0.1.1")])
        self.start("a", 11, "-raft-addr=a:4002")
        self.expect_cluster("a")
        self.assertIn("-raft-addr a:4002 resolves to the loopback address 127.0.1.1", self.log("a"))
        self.assertNotIn("-http-addr", self.log("a"))

    def test_timeout_says_what_is_missing(self):
        self.serve([("rqlite.test", "127.0.0.11")])
        self.start(
            "a", 11, "-disco-mode=dns", "-bootstrap-expect=3", "-bootstrap-expect-timeout=3s"
        )
        self.assertEqual(self.processes["a"].wait(30), 1)
        self.assertRegex(self.log("a"), "fatal: boot timeout: .*DNS leads to 1 of the 3 voters")


class Etcd(Case):
    def serve(self, url="http://127.0.0.1:2379", *options):
        self.spawn(
            "etcd",
            os.environ["ETCD"],
            f"--data-dir={self.folder}/etcd",
            f"--listen-client-urls={url}",
            f"--advertise-client-urls={url}",
            *options,
        )

    def call(self, path, **body):
        return json.loads(request(f"http://127.0.0.1:2379/v3/{path}", body))

    def test_default_endpoint(self):
        self.flags = ["-disco-mode=etcd-kv"]
        self.serve()
        self.check_key_value_cluster("etcd-kv")
        value = self.call("kv/range", key=base64.b64encode(b"/rqlite/leader").decode())["kvs"][0][
            "value"
        ]
        store = self.status("d")["store"]
        leader = store["leader"]
        self.assertEqual(
            json.loads(base64.b64decode(value)),
            {
                "id": leader["node_id"],
                "addr": leader["addr"],
                "cluster_id": store["cluster_id"],
                "api_addr": f"http://{self.hosts[leader['node_id']]}:4001",
            },
        )

    def test_password_and_second_endpoint(self):
        self.serve()
        self.wait_until(lambda: self.call("auth/user/add", name="root", password="hunter2"), "etcd")
        self.call("auth/role/add", name="root")
        self.call("auth/user/grant", user="root", role="root")
        self.call("auth/enable")
        self.flags = [
            "-disco-mode=etcd-kv",
            "-disco-config",
            json.dumps(
                {
                    "endpoints": ["127.0.0.1:9", "http://127.0.0.1:2379"],
                    "username": "root",
                    "password": "${SECRET}2",
                }
            ),
        ]
        self.start("wrong", 19, env={"SECRET": "other"})
        self.expect_waiting("wrong", "authentication failed")
        self.start("a", 11, env={"SECRET": "hunter"})
        self.expect_cluster("a")
        # A restart of etcd invalidates the tokens.
        self.kill("etcd")
        self.start("b", 12, env={"SECRET": "hunter"})
        self.expect_waiting("b", "Connection refused")
        self.serve()
        self.expect_cluster("a", "b")
        for text in (
            self.log("a"),
            request("http://127.0.0.11:4001/status"),
            request("http://127.0.0.11:4001/debug/vars"),
        ):
            self.assertNotRegex(text, "hunter|SECRET")

    def test_tls(self):
        ca, certificate, key = self.make_certificates()
        self.serve("https://127.0.0.1:2379", f"--cert-file={certificate}", f"--key-file={key}")
        endpoints = {"endpoints": ["https://localhost:2379"]}
        self.start("wrong", 19, "-disco-mode=etcd-kv", "-disco-config", json.dumps(endpoints))
        self.expect_waiting("wrong", "TLS handshake failed")
        self.flags = [
            "-disco-mode=etcd-kv",
            "-disco-config",
            json.dumps({**endpoints, "tls_config": {"ca_file": ca}}),
        ]
        self.start("a", 11)
        self.start("b", 12)
        self.expect_cluster("a", "b")


class ConsulStandIn(Case):
    def serve(self, *arguments):
        consul = Consul(*arguments)
        self.addCleanup(consul.server_close)
        self.addCleanup(consul.shutdown)
        return consul

    def test_default_address_and_a_lost_response(self):
        consul = self.serve(8500)
        consul.loses_response = True
        self.flags = ["-disco-mode=consul-kv", "-disco-key=team a/db"]
        self.check_key_value_cluster("consul-kv")
        self.assertEqual(list(consul.values), ["team a/db/leader"])

    def test_token_datacenter_and_client_certificate(self):
        ca, certificate, key = self.make_certificates()
        tls = ssl.create_default_context(ssl.Purpose.CLIENT_AUTH, cafile=ca)
        tls.load_cert_chain(certificate, key)
        tls.verify_mode = ssl.CERT_REQUIRED
        consul = self.serve(8501, "token-1", tls)
        pems = {
            f"{name}_pem": base64.b64encode(pathlib.Path(path).read_bytes()).decode()
            for name, path in (("ca", ca), ("cert", certificate), ("key", key))
        }
        (self.folder / "consul.json").write_text(
            json.dumps(
                {
                    "address": "localhost:8501",
                    "scheme": "https",
                    "datacenter": "east",
                    "tls_config": pems,
                }
            )
        )
        self.flags = ["-disco-mode=consul-kv", f"-disco-config={self.folder}/consul.json"]
        self.start("wrong", 19)
        self.expect_waiting("wrong", "status 403: ACL not found")
        (self.folder / "token").write_text("token-1\r\n")
        self.start("a", 11, env={"CONSUL_HTTP_TOKEN": "token-1"})
        self.start("b", 12, env={"CONSUL_HTTP_TOKEN_FILE": str(self.folder / "token")})
        self.expect_cluster("a", "b")
        self.assertEqual({query["dc"][0] for query in consul.queries}, {"east"})

    def test_second_cluster_leaves_the_key_alone(self):
        consul = self.serve(8500)
        self.flags = ["-disco-mode=consul-kv"]
        self.start("a", 11)
        self.start("b", 12, "-disco-key=other")
        self.expect_cluster("a")
        self.expect_cluster("b")
        self.wait_until(lambda: b"cluster_id" in consul.values["rqlite/leader"], "the key of a")
        self.kill("a")
        self.kill("b")
        self.start("b", 12)
        self.wait_until(
            lambda: "Give each cluster its own -disco-key" in self.log("b"), "the warning"
        )
        self.assertEqual(json.loads(consul.values["rqlite/leader"])["id"], "a")

    def test_key_of_a_wiped_cluster_is_not_taken_over(self):
        consul = self.serve(8500)
        self.flags = ["-disco-mode=consul-kv"]
        consul.values["rqlite/leader"] = b"<html>"
        self.start("a", 11)
        self.expect_waiting("a", "its value is not a JSON object")
        consul.values[
            "rqlite/leader"
        ] = b'{"id": "a", "api_addr": "http://127.0.0.11:4001", "addr": "127.0.0.11:4002"}'
        self.expect_waiting("a", "delete the key or change -disco-key")
        del consul.values["rqlite/leader"]
        self.expect_cluster("a")


def isolate():
    """Brings up the private loopback interface and points the resolver at it."""
    if [name for _, name in socket.if_nameindex() if name.startswith(("eth", "en", "wl"))]:
        sys.exit("this script changes mounts; run it through tests/deploy/discovery_test")
    subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
    files = {
        "/etc/resolv.conf": "nameserver 127.0.0.1\nsearch test\n",
        "/etc/nsswitch.conf": "hosts: files dns\n",
    }
    for target, text in files.items():
        with tempfile.NamedTemporaryFile("w") as file:
            file.write(text)
            file.flush()
            subprocess.run(["mount", "--bind", file.name, target], check=True)


if __name__ == "__main__":
    isolate()
    unittest.main()
