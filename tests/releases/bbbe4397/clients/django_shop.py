"""A Django program for release 0.5.0, at the default level and at READ_COMMITTED."""
import contextlib
import sys

import django
from django.conf import settings
from django.db import IntegrityError, connection, migrations, models, transaction
from django.db.migrations.state import ProjectState

settings.configure(DATABASES={"default": {"ENGINE": "lockstep.django", "HOST": sys.argv[1]}})
django.setup()
from lockstep.django import retry_atomic  # noqa: E402

KEY = {"primary_key": True}


class Cancelled(Exception):
    pass


def cancel(*_):
    raise Cancelled


def migrate(state, *operations):
    migration = migrations.Migration("change", "shop")
    migration.operations = operations
    with connection.schema_editor() as editor:
        return migration.apply(state.clone(), editor)


def run(level):
    def show(fact, *values):
        print(f"{level}, {fact}:", *values)

    state = migrate(
        ProjectState(),
        migrations.CreateModel("User", [("id", models.AutoField(**KEY)),
                                        ("name", models.CharField(max_length=9))]),
        migrations.CreateModel("Note", [("id", models.AutoField(**KEY)),
                                        ("user", models.ForeignKey("shop.User", models.CASCADE))]))
    users, notes = (state.apps.get_model("shop", name).objects for name in ("User", "Note"))
    retry_atomic(lambda: notes.create(user=users.create(name="ada")))()
    state = migrate(state, migrations.AlterField("User", "name", models.TextField(unique=True)))
    show("notes after a rebuild of their parent", notes.count())
    with contextlib.suppress(Cancelled):
        migrate(state, migrations.DeleteModel("Note"), migrations.RunPython(cancel))
    show("notes after a failed migration", notes.count())
    with contextlib.suppress(Cancelled), transaction.atomic():
        connection.cursor().execute("DROP TABLE shop_note")
        cancel()
    show("notes after a DROP that was rolled back", notes.count())
    with contextlib.suppress(Cancelled), transaction.atomic():
        with transaction.atomic():
            users.create(name="released")
        cancel()
    with transaction.atomic():
        with contextlib.suppress(IntegrityError), transaction.atomic():
            users.create(name="undone")
            users.create(name="ada")
        users.create(name="grace")
    show("users", *users.order_by("id").values_list("name", flat=True))
    with contextlib.suppress(IntegrityError):
        notes.create(user_id=99)
    show("notes after an orphan was refused", notes.count())
    migrate(state, migrations.DeleteModel("Note"), migrations.DeleteModel("User"))
    connection.close()


run("default")
connection.settings_dict["OPTIONS"]["isolation_level"] = "READ_COMMITTED"
run("READ_COMMITTED")
