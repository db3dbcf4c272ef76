"""Generates Django migrations for the models Parent and Item. It knows nothing of any back end."""
# mypy: disable-error-code="import"
import datetime
import decimal
import random
import uuid
from typing import Any

import django
from django.db import migrations, models
from django.db.migrations.state import ProjectState
from django.db.models import F, Q

APP = "shop"
TEXTS = ["", "plain", "it's", "50%", "a, , b", "ends with \\", "x COLLATE y", "é€", "1.50", "("]
KINDS: list[tuple[Any, dict[str, Any], list[Any]]] = [
    (models.IntegerField, {}, [0, -5, 2**40]),
    (models.PositiveIntegerField, {}, [0, 3, -1]),
    (models.FloatField, {}, [0.0, 1.0, -2.5, 1e-7, 1e22]),
    (models.BooleanField, {}, [True, False]),
    (models.CharField, {"max_length": 30}, TEXTS),
    (models.TextField, {"db_collation": "nocase"}, TEXTS),
    (models.DecimalField, {"max_digits": 8, "decimal_places": 2}, [decimal.Decimal("1.50"), 3]),
    (models.BinaryField, {}, [b"", b"\x00\xff"]),
    (models.DateField, {}, [datetime.date(2020, 2, 29)]),
    (models.UUIDField, {}, [uuid.UUID(int=12345), uuid.UUID(int=2**127)]),
    (models.JSONField, {}, [dict, [1, 2, 3], {"a": "b", "c": None}, 1.0]),
    (models.ForeignKey, {"to": f"{APP}.Parent", "on_delete": models.CASCADE}, [1, 99])]


def check(name: str, condition: Q) -> Any:
    keyword = "condition" if django.VERSION >= (5, 1) else "check"
    return models.CheckConstraint(name=name, **{keyword: condition})


def migration(name: str, *operations: Any, atomic: bool = True) -> Any:
    made = migrations.Migration(name, APP)
    made.operations, made.atomic = list(operations), atomic
    return made


def initial() -> Any:
    key = ("id", models.AutoField(primary_key=True))
    return migration(
        "initial", migrations.CreateModel("Parent", [key]),
        migrations.CreateModel("Item", [key, ("size", models.IntegerField(null=True))]),
        migrations.RunSQL(["INSERT INTO shop_parent VALUES (1), (2)",
                           "INSERT INTO shop_item VALUES (1, 1), (2, NULL), (3, 30), (4, 4)"]))


class Generator:
    def __init__(self, seed: int) -> None:
        self.random = random.Random(seed)
        self.names = 0

    def next_migration(self, state: ProjectState) -> Any:
        state, operations = state.clone(), []
        for _ in range(self.random.choice([1, 1, 2, 3])):
            operations.append(self._operation(state.models[APP, "item"]))
            operations[-1].state_forwards(APP, state)
        return migration(self._name("step"), *operations)

    def _name(self, stem: str) -> str:
        self.names += 1
        return f"{stem}{self.names}"

    def _operation(self, item: Any) -> Any:
        pick = self.random.choice
        name = pick([each for each in item.fields if each != "id"])
        constraints = item.options["constraints"]
        is_free = name != "size" and not any(f"_{name}_" in each.name for each in constraints)
        action = pick(["add"] * 4 + ["null"] * 4 + ["check"] * 3 + ["uncheck", "write"] * 2
                      + ["default", "index", "rename", "remove", "unique"])
        field = item.fields[name]
        if action in ("null", "default", "index"):
            return self._alter(action, name, field)
        if action == "check":
            return self._check(name, field)
        if action == "uncheck" and constraints:
            return migrations.RemoveConstraint("Item", pick(constraints).name)
        if action == "rename" and is_free:
            return migrations.RenameField("Item", name, self._name("field"))
        if action == "remove" and is_free:
            return migrations.RemoveField("Item", name)
        if action == "unique":
            return migrations.AddConstraint("Item", models.UniqueConstraint(
                fields=[name, "id"], name=self._name(f"unique_{name}_")))
        if action == "write":
            column = f"{name}_id" if field.is_relation else name
            return migrations.RunSQL(f"UPDATE shop_item SET {column} = {pick(['NULL', 2, 3])} "
                                     f"WHERE id = {pick([2, 3])}", migrations.RunSQL.noop)
        return self._add()

    def _add(self) -> Any:
        kind, options, defaults = self.random.choice(KINDS + [KINDS[0], KINDS[-1]])
        options = options | {"null": self.random.random() < 0.4}
        if self.random.random() < 0.85:
            value = self.random.choice(defaults)
            # Django's own introspection fails on a comma in a database default.
            in_database = (django.VERSION >= (5, 0) and self.random.random() < 0.3
                           and isinstance(value, (int, float)) and kind is not models.JSONField)
            options["db_default" if in_database else "default"] = value
        if self.random.random() < 0.2:
            options[self.random.choice(["db_index", "db_index", "unique"])] = True
        return migrations.AddField("Item", self._name("field"), kind(**options),
                                   preserve_default=self.random.random() < 0.7)

    def _alter(self, action: str, name: str, field: Any) -> Any:
        options = field.deconstruct()[3]
        if action == "index":
            options["db_index"] = not field.db_index
        elif action == "null":
            options["null"] = not field.null
        if action == "default" or self.random.random() < 0.5:
            defaults = next(values for kind, _, values in KINDS if kind is type(field))
            options.pop("default", None)
            options.pop("db_default", None)
            if self.random.random() < 0.7:
                options["default"] = self.random.choice(defaults)
        return migrations.AlterField("Item", name, type(field)(**options))

    def _check(self, name: str, field: Any) -> Any:
        conditions = [Q(**{f"{name}__isnull": False}) | Q(size__gt=-1), Q(size__lt=100)]
        if isinstance(field, (models.IntegerField, models.FloatField)):
            conditions += [Q(**{f"{name}__gte": 0}), Q(**{f"{name}__lte": F("size") + 50})]
        elif isinstance(field, (models.CharField, models.TextField)):
            conditions += [~Q(**{f"{name}__startswith": "5"}), Q(**{f"{name}__gt": ""})]
        return migrations.AddConstraint(
            "Item", check(self._name(f"check_{name}_"), self.random.choice(conditions)))
