"""Tests of the functions that Django 6.1 has. They also hold under the simulator's faults."""
from unittest import skipIf

import django
from django.db import connection, models
from django.db.models import functions
from django.test import TestCase, TransactionTestCase
from django.test.utils import isolate_apps

from .models import Account

needs_6_1 = skipIf(django.VERSION < (6, 1), "Django 6.1 is needed")


@needs_6_1
class Aggregates(TestCase):
    def test_bits_and_any_value(self):
        Account.objects.bulk_create(Account(name=f"a{bits}", balance=bits) for bits in (12, 6, 5))
        self.assertEqual(Account.objects.aggregate(
            all=models.BitAnd("balance"), any=models.BitOr("balance"),
            odd=models.BitXor("balance", filter=models.Q(balance__gt=5)),
            none=models.BitOr("balance", filter=models.Q(balance=0), default=-1),
            name=models.AnyValue("name", filter=models.Q(balance=6))),
            {"all": 12 & 6 & 5, "any": 12 | 6 | 5, "odd": 12 ^ 6, "none": -1, "name": "a6"})


@needs_6_1
class Uuids(TransactionTestCase):
    @isolate_apps("ledger")
    def test_uuids_serve_as_database_defaults(self):
        class Ticket(models.Model):
            id = models.UUIDField(primary_key=True, db_default=functions.UUID7())
            secret = models.UUIDField(db_default=functions.UUID4())

            class Meta:
                app_label = "ledger"

        with connection.schema_editor() as editor:
            editor.create_model(Ticket)
        self.addCleanup(connection.cursor().execute, "DROP TABLE ledger_ticket")
        made = Ticket.objects.bulk_create(Ticket() for _ in range(20))
        self.assertEqual([each.pk for each in made], sorted(each.pk for each in made))
        made.append(Ticket.objects.create())
        self.assertEqual(dict(Ticket.objects.values_list("pk", "secret")),
                         {each.pk: each.secret for each in made})
        self.assertEqual({(each.pk.version, each.secret.version) for each in made}, {(7, 4)})
        self.assertEqual(len({each.secret for each in made}), 21)
