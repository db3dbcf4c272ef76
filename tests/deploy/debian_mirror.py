"""A Debian mirror and snapshot service on loopback, with stand-ins for the sqlite3 package."""
import functools
import hashlib
import io
import lzma
import shutil
import subprocess
import tarfile
import threading
from email.utils import formatdate
from http.server import SimpleHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

Files = dict[str, bytes]
POOL = "pool/main/s/sqlite3"
# The Makefile gives the right files only once this patch has been applied.
PATCH = """--- a/origin
+++ b/origin
@@ -1 +1 @@
-/nonexistent
+{folder}
"""


def sha256(data: bytes) -> str:
    return hashlib.sha256(data).hexdigest()


def checksums(files: Files) -> str:
    return "".join(f" {sha256(data)} {len(data)} {name}\n" for name, data in files.items())


def archive(files: dict[str, str]) -> bytes:
    packed = io.BytesIO()
    with tarfile.open(fileobj=packed, mode="w") as tar:
        for name, text in files.items():
            member = tarfile.TarInfo(name)
            member.size, member.mode = len(text), 0o755
            tar.addfile(member, io.BytesIO(text.encode()))
    return lzma.compress(packed.getvalue(), preset=0)


class Package:
    """A source package whose build copies the sqlite3.c and sqlite3.h of `folder`."""

    def __init__(self, version: str, folder: Path) -> None:
        self.version, self.folder = version, folder
        upstream = version.partition("-")[0]
        self.archives = {
            f"sqlite3_{upstream}.orig.tar.xz": archive({
                f"sqlite3-{upstream}/configure": "#!/bin/sh\n",
                f"sqlite3-{upstream}/origin": "/nonexistent\n",
                f"sqlite3-{upstream}/Makefile": 'sqlite3.%:\n\tcp "$$(cat origin)/$@" .\n'}),
            f"sqlite3_{version}.debian.tar.xz": archive({
                "debian/source/format": "3.0 (quilt)\n",
                "debian/patches/series": "#disabled.patch\norigin.patch\n",
                "debian/patches/origin.patch": PATCH.format(folder=folder)})}

    def lines_as_tested(self, suite: str) -> str:
        """Returns its part of deps/sqlite_sources.txt."""
        hashes = [sha256((self.folder / name).read_bytes()) for name in ("sqlite3.c", "sqlite3.h")]
        return f"source {suite} {self.version} {' '.join(hashes)}\n" + "".join(
            f"archive {self.version} {name} {sha256(data)} {hashlib.sha1(data).hexdigest()}\n"
            for name, data in self.archives.items())


class Mirror:
    """`requests` holds the path of each request, and `keyring` the key that signs the indexes."""

    def __init__(self, folder: Path) -> None:
        self.root, self.keyring, self.home = folder / "www", folder / "keys.gpg", folder / "gpg"
        self.home.mkdir(mode=0o700, parents=True)
        self.root.mkdir()
        requests: list[str] = []
        self.requests = requests

        class Handler(SimpleHTTPRequestHandler):
            def log_request(self, code: int | str = "", size: int | str = "") -> None:
                requests.append(self.path)

            def log_error(self, format: str, *args: object) -> None:
                pass

        self.server = ThreadingHTTPServer(("127.0.0.1", 0),
                                          functools.partial(Handler, directory=str(self.root)))
        self.url = f"http://127.0.0.1:{self.server.server_port}"
        threading.Thread(target=self.server.serve_forever, args=[0.05], daemon=True).start()
        for name in "stranger", "mirror":
            self.gpg("--passphrase", "", "--quick-generate-key", name, "ed25519")
        self.keyring.write_bytes(self.gpg("--export", "mirror"))

    def close(self) -> None:
        self.server.shutdown()
        self.server.server_close()
        subprocess.run(["gpgconf", "--homedir", self.home, "--kill", "gpg-agent"], check=True)

    def gpg(self, *arguments: str, text: str = "") -> bytes:
        return subprocess.run(["gpg", "--homedir", self.home, "--batch", *arguments],
                              input=text.encode(), capture_output=True, check=True).stdout

    def clear(self) -> None:
        self.requests.clear()
        for child in self.root.iterdir():
            shutil.rmtree(child)

    def put(self, path: str, data: bytes) -> None:
        (self.root / path).parent.mkdir(parents=True, exist_ok=True)
        (self.root / path).write_bytes(data)

    def add_to_pool(self, files: Files) -> None:
        for name, data in files.items():
            self.put(f"debian/{POOL}/{name}", data)

    def add_to_snapshots(self, files: Files) -> None:
        for data in files.values():
            self.put(f"snapshot/file/{hashlib.sha1(data).hexdigest()}", data)

    def publish(self, suite: str, package: Package, signer: str = "mirror") -> None:
        """Makes the package the current one of the suite."""
        fields = f"Format: 3.0 (quilt)\nBinary: sqlite3\nVersion: {package.version}\n"
        control = f"Source: sqlite3\n{fields}Checksums-Sha256:\n{checksums(package.archives)}"
        control += "Files:\n" + "".join(f" {hashlib.md5(data).hexdigest()} {len(data)} {name}\n"
                                        for name, data in package.archives.items())
        files = {f"sqlite3_{package.version}.dsc": control.encode(), **package.archives}
        self.add_to_pool(files)
        index = (f"Package: sqlite3\n{fields}Directory: {POOL}\n"
                 f"Checksums-Sha256:\n{checksums(files)}").encode()
        self.put(f"debian/dists/{suite}/main/source/Sources", index)
        release = (f"Suite: {suite}\nDate: {formatdate(usegmt=True)}\nComponents: main\n"
                   f"SHA256:\n{checksums({'main/source/Sources': index})}")
        self.put(f"debian/dists/{suite}/InRelease",
                 self.gpg("--local-user", signer, "--clearsign", text=release))
