"""`manage.py dbshell` runs the lockstep shell."""
from collections.abc import Sequence
from urllib.parse import quote

from django.db.backends.base.client import BaseDatabaseClient

from .options import TLS_OPTIONS, Settings, connect_arguments, with_port

FILE_FLAGS = {"ca_file": "--ca-cert", "cert_file": "--client-cert", "key_file": "--client-key"}


class DatabaseClient(BaseDatabaseClient):
    executable_name = "lockstep"

    @classmethod
    def settings_to_cmd_args_env(cls, settings_dict: Settings,
                                 parameters: Sequence[str]) -> tuple[list[str], dict[str, str]]:
        arguments = connect_arguments(settings_dict)
        entries = arguments["hosts"].split(",")
        is_https = (any(arguments.get(name) for name in TLS_OPTIONS)
                    or any(entry.lower().startswith("https://") for entry in entries))
        first, *others = map(_without_scheme, entries)
        if arguments["user"]:
            login = (quote(str(arguments[name] or ""), safe="") for name in ("user", "password"))
            first = f"{':'.join(login)}@{first.rpartition('@')[2]}"
        command = [cls.executable_name]
        if others:
            command += ["--alternatives", ",".join(entry.rpartition("@")[2] for entry in others)]
        if arguments.get("cert_file") and not arguments.get("key_file"):
            arguments["key_file"] = arguments["cert_file"]
        for name, flag in FILE_FLAGS.items():
            if arguments.get(name):
                command += [flag, str(arguments[name])]
        # The password goes into the environment, because ps and Django's errors show the arguments.
        return [*command, *parameters], {"RQLITE_HOST": f"http{'s' if is_https else ''}://{first}"}


def _without_scheme(entry: str) -> str:
    """A URL without a port means the scheme's port to the client, but 4001 to the shell."""
    scheme, _, address = entry.rpartition("://")
    return with_port(address, {"http": 80, "https": 443}.get(scheme.lower(), 4001))
