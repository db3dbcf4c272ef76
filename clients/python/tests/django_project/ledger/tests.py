"""Tests of the back end that hold on any test cluster, also under the simulator's faults."""
import io
import json
from datetime import date, datetime, timezone
from decimal import Decimal

from django.core.management import call_command
from django.db import IntegrityError, connection, transaction
from django.db.models import F
from django.test import TestCase, TransactionTestCase
from django.test.utils import CaptureQueriesContext

from .models import Account, Entry


def output_of(*command):
    output = io.StringIO()
    call_command(*command, stdout=output)
    return output.getvalue()


class Queries(TestCase):
    @classmethod
    def setUpTestData(cls):
        cls.account = Account.objects.create(name="a", balance=2 ** 63 - 1)

    def test_values_keep_their_types(self):
        values = {"token": "100% 'é' %s ?", "price": Decimal("12.30"), "details": {"a": [1, None]},
                  "at": datetime(2024, 3, 31, 23, 30, 0, 5, timezone.utc), "receipt": b"\0\xff"}
        Entry.objects.create(account=self.account, **values)
        self.assertEqual(Entry.objects.values(*values).get(), values)
        self.assertEqual(Account.objects.get().balance, 2 ** 63 - 1)

    def test_raw_sql_has_djangos_placeholders_and_conversions(self):
        with connection.cursor() as cursor:
            cursor.execute("SELECT %s, '%%s', 7 %% %s", ["%s", 4])
            self.assertEqual(cursor.fetchone(), ("%s", "%s", 3))
            cursor.execute('SELECT %(day)s AS "day [date]"', {"day": date(2024, 2, 29)})
            self.assertEqual(cursor.fetchone(), (date(2024, 2, 29),))
            insert = "INSERT INTO ledger_account (name, balance) VALUES (%s, %s)"
            cursor.executemany(insert, ((name, 0) for name in "bcd"))
            cursor.executemany(insert, [])
        self.assertEqual(Account.objects.count(), 4)

    def test_an_inner_block_rolls_back_alone(self):
        with self.assertRaises(IntegrityError), transaction.atomic():
            Account.objects.create(name="b")
            Account.objects.create(name="a")
        self.assertEqual(Account.objects.get().name, "a")

    def test_the_query_log_shows_parameters(self):
        with CaptureQueriesContext(connection) as log, connection.cursor() as cursor:
            cursor.execute("SELECT %s, %s, %s, %s, %s", ["it's", None, True, b"\xab", Decimal(2)])
        self.assertEqual(log[0]["sql"], "SELECT 'it''s', NULL, 1, X'AB', '2'")

    def test_system_tables_are_hidden(self):
        with connection.cursor() as cursor:
            cursor.execute("SELECT count(*) FROM sqlite_master WHERE name LIKE 'sqlite_lockstep%'")
            self.assertGreater(cursor.fetchone()[0], 0)
        prefixes = {name.split("_")[0] for name in connection.introspection.table_names()}
        self.assertEqual(prefixes, {"auth", "django", "ledger"})
        self.assertNotIn("lockstep", output_of("inspectdb").lower())
        self.assertEqual(len(json.loads(output_of("dumpdata", "ledger"))), 1)


class Commits(TransactionTestCase):
    def test_foreign_keys_are_enforced(self):
        with self.assertRaises(IntegrityError):
            Entry.objects.create(account_id=404)
        self.assertFalse(Entry.objects.exists())

    def test_each_statement_takes_effect_once(self):
        Account.objects.create(name="a")
        for _ in range(20):
            Account.objects.update(balance=F("balance") + 1)
        self.assertEqual(Account.objects.get().balance, 20)

    def test_each_retried_transaction_takes_effect_once(self):
        Account.objects.create(name="deposits")
        balances = [int(self.client.post(f"/deposit/{n}").content) for n in range(10)]
        self.assertEqual(balances, list(range(1, 11)))
        self.assertEqual([int(entry.token) for entry in Entry.objects.order_by("pk")],
                         list(range(10)))
