"""Generates Django migrations for Parent and the MODELS. It knows nothing of any back end."""
# mypy: disable-error-code="import"
import datetime
import decimal
import itertools
import random
import uuid
from collections.abc import Iterable
from typing import Any

import django
from django.db import migrations, models
from django.db.migrations.state import ProjectState
from django.db.models import F, Q

APP = "shop"
MODELS = ["Item", "Old"]
# A sequence concentrates either on the definitions of columns, or on the names in the schema.
COLUMN_ACTIONS = (["add", "null"] * 4 + ["check"] * 3 + ["uncheck", "write"] * 2
                  + ["default", "index", "rename", "remove", "unique"])
NAME_ACTIONS = (["add", "trigger"] * 3 + ["rename", "remove", "rename model", "manual index"] * 2
                + ["create model", "rebuild parent", "null", "default", "check", "uncheck", "index",
                   "unique", "together", "named index"])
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


def create_item(name: str) -> list[Any]:
    fields = [("id", models.AutoField(primary_key=True)), ("size", models.IntegerField(null=True))]
    rows = f"INSERT INTO shop_{name.lower()} VALUES (1, 1), (2, NULL), (3, 30), (4, 4)"
    return [migrations.CreateModel(name, fields), migrations.RunSQL(rows, migrations.RunSQL.noop)]


def index_size(name: str) -> Any:
    return migrations.AlterField(name, "size", models.IntegerField(null=True, db_index=True))


def initial() -> Any:
    return migration(
        "initial", migrations.CreateModel("Parent", [("id", models.AutoField(primary_key=True))]),
        migrations.RunSQL("INSERT INTO shop_parent VALUES (1), (2)"), *create_item("Item"))


class Generator:
    """Draws names from small sets, so that a name that has become free is soon used again."""

    def __init__(self, seed: int) -> None:
        self.random = random.Random(seed)
        self.names = 0
        self.actions = NAME_ACTIONS if seed % 2 else COLUMN_ACTIONS
        self.model = "Item"
        self.taken: set[str] = set()

    def next_migration(self, state: ProjectState, taken: Iterable[str]) -> Any:
        """`taken` has the names of the triggers and indexes in the reference's database."""
        state, operations = state.clone(), []
        self.taken = set(taken)
        if self.actions is NAME_ACTIONS and not self.names:
            return migration(self._name("step"), index_size("Item"))
        for _ in range(self.random.choice([1, 1, 2, 3])):
            present = [name for name in MODELS if (APP, name.lower()) in state.models]
            self.model = self.random.choice(present)
            action = self.random.choice(self.actions)
            for operation in self._model_operations(action, present) or [
                    self._operation(action, state.models[APP, self.model.lower()])]:
                operations.append(operation)
                operation.state_forwards(APP, state)
        return migration(self._name("step"), *operations)

    def _name(self, stem: str) -> str:
        self.names += 1
        return f"{stem}{self.names}"

    def _field_name(self, item: Any) -> str:
        return next(name for number in itertools.count()
                    if (name := f"field{number}") not in item.fields)

    def _model_operations(self, action: str, present: list[str]) -> list[Any]:
        free = [name for name in MODELS if name not in present]
        if action == "rename model" and free:
            return [migrations.RenameModel(self.model, self.random.choice(free))]
        if action == "create model" and free:
            return [*create_item(free[0]), index_size(free[0])]
        if action == "rebuild parent":
            return [migrations.AddConstraint(
                "Parent", models.UniqueConstraint(fields=["id"], name=self._name("unique")))]
        return []

    def _operation(self, action: str, item: Any) -> Any:
        pick = self.random.choice
        name = pick([each for each in item.fields if each != "id"])
        constraints, together = item.options["constraints"], item.options.get("unique_together")
        is_free = name != "size" and not any(
            f"_{name}_" in each.name for each in constraints + item.options["indexes"])
        field = item.fields[name]
        table, column = f"shop_{item.name_lower}", f"{name}_id" if field.is_relation else name
        if action in ("null", "default", "index"):
            return self._alter(action, name, field)
        if action == "check":
            return self._check(name, field)
        if action == "uncheck" and constraints:
            return migrations.RemoveConstraint(self.model, pick(constraints).name)
        if action == "rename" and is_free:
            return migrations.RenameField(self.model, name, self._field_name(item))
        if action == "remove" and is_free and not any(name in each for each in together or ()):
            return migrations.RemoveField(self.model, name)
        if action == "unique":
            return migrations.AddConstraint(self.model, models.UniqueConstraint(
                fields=[name, "id"], name=self._name(f"unique_{name}_"),
                condition=pick([None, Q(id__gt=1)])))
        if action == "together":
            return migrations.AlterUniqueTogether(self.model, [] if together else [(name, "id")])
        if action == "named index":
            return migrations.AddIndex(self.model, models.Index(
                fields=[pick([name, f"-{name}"])], name=self._name(f"index_{name}_")))
        if action in ("trigger", "manual index") and (
                made := self._manual(action == "trigger", table, column)):
            return made
        if action == "write":
            return migrations.RunSQL(f"UPDATE {table} SET {column} = {pick(['NULL', 2, 3])} "
                                     f"WHERE id = {pick([2, 3])}", migrations.RunSQL.noop)
        return self._add(self._field_name(item))

    def _manual(self, is_trigger: bool, table: str, column: str) -> Any:
        """Creates an object that Django does not know, if the reference does not have it now."""
        pick, kind = self.random.choice, "TRIGGER" if is_trigger else "INDEX"
        name = f"manual_{kind.lower()}"
        if name in self.taken:
            return None
        self.taken.add(name)
        if is_trigger:
            body = pick([f"new.{column}", "id FROM shop_parent", self._name("")])
            sql = (f"{pick(['', 'IF NOT EXISTS '])}{pick([name, f'[{name}]'])} AFTER INSERT ON "
                   f"{table} BEGIN SELECT {body}; END")
        else:
            sql = f"{name} ON {table} ({column})"
        return migrations.RunSQL([f"CREATE {kind} {sql}"], f"DROP {kind} IF EXISTS {name}")

    def _add(self, name: str) -> Any:
        kind, options, defaults = self.random.choice(KINDS + [KINDS[0], KINDS[-1]])
        options = options | {"null": self.random.random() < 0.4}
        if self.random.random() < 0.85:
            value = self.random.choice(defaults)
            # Django's own introspection fails on a comma in a database default.
            in_database = (django.VERSION >= (5, 0) and self.random.random() < 0.3
                           and isinstance(value, (int, float)) and kind is not models.JSONField)
            options["db_default" if in_database else "default"] = value
        if self.random.random() < (0.5 if self.actions is NAME_ACTIONS else 0.2):
            options[self.random.choice(["db_index", "db_index", "unique"])] = True
        return migrations.AddField(self.model, name, kind(**options),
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
        return migrations.AlterField(self.model, name, type(field)(**options))

    def _check(self, name: str, field: Any) -> Any:
        conditions = [Q(**{f"{name}__isnull": False}) | Q(size__gt=-1), Q(size__lt=100)]
        if isinstance(field, (models.IntegerField, models.FloatField)):
            conditions += [Q(**{f"{name}__gte": 0}), Q(**{f"{name}__lte": F("size") + 50})]
        elif isinstance(field, (models.CharField, models.TextField)):
            conditions += [~Q(**{f"{name}__startswith": "5"}), Q(**{f"{name}__gt": ""})]
        return migrations.AddConstraint(
            self.model, check(self._name(f"check_{name}_"), self.random.choice(conditions)))
