"""Operations that kill the leader in their middle."""
import os
import signal

from django.db import OperationalError, connection, models

from .models import Account, Person


def rebuild_accounts(leader_pid, atomic):
    """Prints how the attempt ended, and whether foreign keys are on afterwards."""
    old = Account._meta.get_field("name")
    new = models.CharField(max_length=80, unique=True)
    new.set_attributes_from_name("name")
    new.model = Account

    def kill_before_drop(execute, sql, *rest):
        if sql.startswith("DROP TABLE"):
            os.kill(leader_pid, signal.SIGKILL)
        return execute(sql, *rest)

    try:
        with connection.execute_wrapper(kill_before_drop):
            with connection.schema_editor(atomic=atomic) as editor:
                editor.alter_field(Account, old, new)
        print("done")
    except OperationalError as error:
        print(type(error.__cause__).__name__)
    with connection.cursor() as cursor:
        print(cursor.execute("PRAGMA foreign_keys").fetchone()[0], connection.in_atomic_block)


def create_person(leader_pid):
    """Loses the leader after the INSERT of get_or_create(), and its key to another connection."""
    def interfere(**_):
        models.signals.post_save.disconnect(interfere)
        os.kill(leader_pid, signal.SIGKILL)
        with connection.copy().cursor() as cursor:
            cursor.execute("INSERT INTO ledger_person(name) VALUES ('other')")

    models.signals.post_save.connect(interfere)
    person, is_new = Person.objects.get_or_create(name="mine")
    print(person.pk, is_new)
