"""Creates and destroys test databases.

A cluster has one database, so a test database is another cluster: the simulator's, the one in
TEST["HOST"], or a private node. Its address replaces the configured one in the settings.
"""
import hashlib
import os
import sys
from contextlib import nullcontext
from pathlib import Path
from typing import Any, Optional

from django.core.exceptions import ImproperlyConfigured
from django.db import DEFAULT_DB_ALIAS, connections
from django.db.backends.base.creation import BaseDatabaseCreation

from ..options import TLS_OPTIONS, Settings, addresses
from . import runner, simulator
from .private_node import PrivateNode
from .shared_cluster import MARKER, SharedCluster

ADDRESS_KEYS = ("HOST", "PORT", "USER", "PASSWORD", "OPTIONS")
# This entry of the settings exists while they name a test cluster. It holds only plain data,
# because Django copies the settings and sends them to its workers.
STATE = "LOCKSTEP_TEST"


def test_state(settings: Settings) -> Optional[dict[str, Any]]:
    return settings.get(STATE)


def _configured(settings: Settings) -> Settings:
    configured: Settings = settings[STATE]["configured"] if STATE in settings else settings
    return configured


class DatabaseCreation(BaseDatabaseCreation):
    def __init__(self, connection: Any) -> None:
        super().__init__(connection)
        self._shared: Optional[SharedCluster] = None
        self._nodes: dict[Optional[str], PrivateNode] = {}  # By suffix; None is the original.

    def test_db_signature(self) -> tuple[object, ...]:
        settings = self.connection.settings_dict
        return (settings["ENGINE"], *addresses(_configured(settings)), None,
                *addresses(settings["TEST"]), settings["TEST"].get("NAME"))

    def _get_test_db_name(self) -> str:
        return str(self.connection.settings_dict["TEST"].get("NAME")
                   or f"test_{self.connection.alias}")

    def create_test_db(self, *args: Any, **kwargs: Any) -> Any:
        if not self._gets_simulator():
            return super().create_test_db(*args, **kwargs)
        runner.install()
        with simulator.without_faults():
            return super().create_test_db(*args, **kwargs)

    def _create_test_db(self, verbosity: int, autoclobber: bool, keepdb: bool = False) -> str:
        settings = self.connection.settings_dict
        configured = {key: _configured(settings)[key] for key in ADDRESS_KEYS}
        is_simulated = self._gets_simulator()
        given = {"HOST": simulator.cluster()} if is_simulated else settings["TEST"]
        # The credentials and certificates of the configured cluster are not sent to another.
        target = {key: given.get(key, "") for key in ADDRESS_KEYS}
        target["OPTIONS"] = {name: value for name, value in configured["OPTIONS"].items()
                             if name not in TLS_OPTIONS} | (given.get("OPTIONS") or {})
        if target["HOST"]:
            self._take_shared(target, is_simulated, autoclobber, keepdb)
        else:
            self._nodes[None] = node = PrivateNode()
            target["HOST"] = node.address
            if keepdb and self._kept_file().exists():
                node.load(self._kept_file())
            elif self._kept_file().exists():
                self._kept_file().unlink()
        self.connection.close()
        settings.update(target)
        settings[STATE] = {"configured": configured, "is_simulated": is_simulated, "clones": {},
                           "alias": self.connection.alias}
        return self._get_test_db_name()

    def _gets_simulator(self) -> bool:
        """The simulator has one cluster. It goes to `default`, or else to the first alias."""
        aliases = list(_lockstep_creations())
        chosen = [DEFAULT_DB_ALIAS] if DEFAULT_DB_ALIAS in aliases else aliases[:1]
        return simulator.cluster() is not None and self.connection.alias in chosen

    def _take_shared(self, target: Settings, is_simulated: bool, autoclobber: bool,
                     keepdb: bool) -> None:
        alias = self.connection.alias
        if os.environ.get("PYTEST_XDIST_WORKER_COUNT", "1") != "1":
            raise _not_parallel()
        cluster = SharedCluster(target)
        contents = cluster.contents()
        if contents.tables and contents.token is None:
            raise ImproperlyConfigured(
                f"The test cluster of the database {alias!r} has tables that no test created, such "
                f"as {contents.tables[0]!r}. Nothing was changed. Give the tests an empty cluster.")
        for name, other in _lockstep_creations().items():
            if name != alias and other._shared and other._shared.token == contents.token:
                raise ImproperlyConfigured(f"The databases {name!r} and {alias!r} have the same "
                                           "test cluster. Give each its own.")
            # Settings may take HOST from the simulator, whose data ends with the run anyway.
            if not is_simulated and cluster.is_same_as(
                    _configured(other.connection.settings_dict), name):
                raise ImproperlyConfigured(
                    f"The test cluster of the database {alias!r} is the configured cluster of "
                    f'{name!r}. Nothing was changed. Name another cluster in TEST["HOST"], or '
                    "remove that setting to test on a private node.")
        if contents.token and not (keepdb or autoclobber or is_simulated):
            question = f"The test cluster of {alias!r} holds the data of other tests. Delete it? "
            if input(question + "Type 'yes' or 'no': ") != "yes":
                self.log("Tests cancelled.")
                sys.exit(1)
        cluster.take(contents, keep=keepdb)
        self._shared = cluster

    def _kept_file(self) -> Path:
        """Where --keepdb keeps the database of a private node."""
        identity = (os.getcwd(), os.environ.get("DJANGO_SETTINGS_MODULE"), self.connection.alias,
                    self._get_test_db_name())
        cache = os.environ.get("XDG_CACHE_HOME") or os.path.expanduser("~/.cache")
        name = hashlib.sha256(repr(identity).encode()).hexdigest()[:16]
        return Path(cache, "lockstep", "django", f"{name}.sqlite3")

    def set_as_test_mirror(self, primary_settings_dict: Settings) -> None:
        if STATE not in primary_settings_dict:
            return  # The primary has no test database, so this alias stays read-only too.
        settings = self.connection.settings_dict
        configured = {key: _configured(settings)[key] for key in ADDRESS_KEYS}
        self.connection.close()
        settings.update({key: primary_settings_dict[key] for key in ("NAME", *ADDRESS_KEYS)})
        primary = primary_settings_dict[STATE]
        settings[STATE] = {**primary, "configured": configured, "source": primary["alias"]}

    def _clone_test_db(self, suffix: str, verbosity: int, keepdb: bool = False) -> None:
        if self._shared:
            self.destroy_test_db(verbosity=0, keepdb=keepdb)
            raise _not_parallel()
        self._nodes[suffix] = node = PrivateNode()
        node.copy_from(self._nodes[None])
        self.connection.settings_dict[STATE]["clones"][suffix] = node.address

    def get_test_db_clone_settings(self, suffix: str) -> Settings:
        settings: Settings = self.connection.settings_dict
        if STATE not in settings:
            return settings
        return {**settings, "NAME": f"{settings['NAME']}_{suffix}",
                "HOST": settings[STATE]["clones"][str(suffix)]}

    def destroy_test_db(self, old_database_name: Optional[str] = None, verbosity: int = 1,
                        keepdb: bool = False, suffix: Optional[str] = None) -> None:
        settings = self.connection.settings_dict
        super().destroy_test_db(old_database_name, verbosity, keepdb, suffix)
        node = self._nodes.pop(suffix, None)
        if node and keepdb and suffix is None:
            self._kept_file().parent.mkdir(parents=True, exist_ok=True)
            node.save(self._kept_file())
        if node:
            node.stop()
        if suffix is None and STATE in settings:
            self._shared = None
            settings.update(settings.pop(STATE)["configured"])

    def _destroy_test_db(self, test_database_name: str, verbosity: int) -> None:
        if self._shared:
            with simulator.without_faults() if self._gets_simulator() else nullcontext():
                self._shared.release()

    def unmark(self) -> None:
        """Removes the marker of a test cluster, so that no later test run takes it."""
        with self.connection.cursor() as cursor:
            if cursor.execute("SELECT 1 FROM sqlite_master WHERE name = %s", [MARKER]).fetchone():
                cursor.execute(f"DROP TABLE {MARKER}")


def _lockstep_creations() -> dict[str, DatabaseCreation]:
    creations = {alias: connections[alias].creation for alias in connections}
    return {alias: each for alias, each in creations.items() if isinstance(each, DatabaseCreation)}


def _not_parallel() -> ImproperlyConfigured:
    return ImproperlyConfigured(
        "Parallel tests need a database for each worker, and a cluster has only one. Run them "
        'in one process, or on private nodes: without TEST["HOST"] and lockstep-sim.')
