"""Keeps `migrate` from treating one cluster as two databases.

Aliases of one cluster share the table of applied migrations. If their routers differ, the alias
that is migrated second finds every migration applied, and never gets its tables.
"""
from contextlib import closing
from typing import Any

from django.apps import apps
from django.core.management import CommandError
from django.db import DEFAULT_DB_ALIAS, connections, router

import lockstep

from .options import Settings, addresses, connect_arguments

# Another alias may be out of reach where `migrate` runs.
PROBE_TIMEOUT = 2  # seconds


def refuse_second_alias(own: Any) -> None:
    """A cluster belongs to its first alias that has models, and `default` counts as the first.

    Another alias with the same NAME and models is only another way to connect, and may migrate.
    """
    owner = _owner(own)
    if owner is not own and (owner.settings_dict["NAME"], _models(owner.alias)) != (
            own.settings_dict["NAME"], _models(own.alias)):
        raise CommandError(
            f"The databases {owner.alias!r} and {own.alias!r} are the same Lockstep cluster, which "
            "has one database and one list of applied migrations. Nothing was changed. Give "
            f"{own.alias!r} its own cluster, or migrate all models with --database {owner.alias}.")


def _owner(own: Any) -> Any:
    for alias in sorted(connections, key=lambda each: bool(each != DEFAULT_DB_ALIAS)):
        if alias == own.alias and _models(alias):
            break
        other = connections[alias]
        if getattr(other, "Database", None) is lockstep and _models(alias) and _is_same_cluster(
                other.settings_dict, own.settings_dict):
            return other
    return own


def _models(alias: str) -> list[Any]:
    return [model for model in apps.get_models() if router.allow_migrate_model(alias, model)]


def _is_same_cluster(first: Settings, second: Settings) -> bool:
    """Is false if the addresses differ and a cluster's ID cannot be read."""
    if not addresses(first):
        return False
    if set(addresses(first)) & set(addresses(second)):
        return True
    try:
        first_id = _cluster_id(first)
        return first_id is not None and first_id == _cluster_id(second)
    except lockstep.Error:
        return False


def _cluster_id(settings: Settings) -> object:
    arguments = connect_arguments(settings)
    arguments["timeout"] = PROBE_TIMEOUT
    with closing(lockstep.connect(**arguments)) as connection:
        return connection.cluster_id
