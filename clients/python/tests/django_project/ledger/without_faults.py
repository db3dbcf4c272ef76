"""Tests that need a cluster without random faults. Test discovery does not find them."""
import threading

from django.db import IntegrityError, OperationalError, connection, transaction
from django.db.models import F
from django.db.models.functions import Coalesce
from django.test import TestCase, TransactionTestCase
from django.test.utils import CaptureQueriesContext

from lockstep import RetryableError
from lockstep.django import retry_atomic

from .models import Account, Entry, Person


def add_elsewhere(amount):
    """Changes the balance on another connection."""
    thread = threading.Thread(target=lambda: Account.objects.update(balance=F("balance") + amount))
    thread.start()
    thread.join()


class Retries(TransactionTestCase):
    def setUp(self):
        Account.objects.create(name="a")
        self.calls = 0

    def add_one(self, conflicts=1):
        self.calls += 1
        account = Account.objects.get()
        if self.calls <= conflicts:
            add_elsewhere(100)
        account.balance += 1
        account.save()
        return account.balance

    def test_a_conflict_is_retried_and_hooks_run_once(self):
        hooks = []

        @retry_atomic(using="default")
        def add():
            transaction.on_commit(lambda: hooks.append(self.calls))
            return self.add_one(conflicts=2)

        self.assertEqual((add(), hooks), (201, [3]))

    def test_a_conflict_that_the_function_catches_is_retried(self):
        @retry_atomic
        def add():
            try:
                self.add_one()
            except OperationalError:
                pass

        add()
        self.assertEqual(Account.objects.get().balance, 101)

    def test_a_conflict_in_a_hook_does_not_repeat_the_commit(self):
        @retry_atomic
        def add():
            Account.objects.update(balance=F("balance") + 10)
            transaction.on_commit(transaction.atomic(self.add_one))

        self.assertRaises(OperationalError, add)
        self.assertEqual(Account.objects.get().balance, 110)

    def test_a_conflict_in_an_inner_call_repeats_the_outer_one(self):
        @retry_atomic
        def add():
            self.calls += 1
            balance = Account.objects.get().balance
            if self.calls == 1:
                add_elsewhere(100)
            retry_atomic(Account.objects.update)(balance=balance + 1)

        add()
        self.assertEqual((self.calls, Account.objects.get().balance), (2, 101))

    def test_retries_end_at_the_timeout(self):
        with self.assertRaises(OperationalError) as caught:
            retry_atomic(self.add_one, timeout=0.05)(conflicts=10 ** 6)
        self.assertIsInstance(caught.exception.__cause__, RetryableError)
        self.assertEqual(Account.objects.get().balance, 100 * self.calls)

    def test_a_failed_commit_is_not_retried_and_frees_the_writer(self):
        @retry_atomic
        def add():
            self.calls += 1
            Entry.objects.create(account_id=404)

        self.assertRaises(IntegrityError, add)
        add_elsewhere(1)
        self.assertEqual((self.calls, Account.objects.get().balance), (1, 1))


class BulkCreate(TestCase):
    def inserts(self, instances):
        """Stores the instances, and returns the number of statements."""
        with CaptureQueriesContext(connection) as log:
            instances[0]._meta.model.objects.bulk_create(instances)
        stored = instances[0]._meta.model.objects.order_by("pk")
        self.assertEqual([each.name for each in stored], [each.name for each in instances])
        if connection.features.can_return_rows_from_bulk_insert:
            self.assertEqual(list(stored), instances)
        return len(log)

    def test_a_batch_has_as_many_parameters_as_the_server_allows(self):
        self.assertEqual(self.inserts([Account(name=str(n)) for n in range(3000)]), 1)

    def test_a_batch_is_split_if_expressions_have_too_many_parameters(self):
        balance = Coalesce(*range(100))
        self.assertEqual(self.inserts([Account(name=str(n), balance=balance)
                                       for n in range(330)]), 2)

    def test_a_batch_of_long_values_is_split(self):
        self.assertEqual(self.inserts([Person(name=letter * 1_500_000) for letter in "abc"]), 2)


class Schema(TransactionTestCase):
    def test_foreign_keys_stay_on_if_a_migration_cannot_begin(self):
        def refuse_begin(execute, sql, *rest):
            if sql == "BEGIN":
                raise OperationalError("no leader")
            return execute(sql, *rest)

        with self.assertRaises(OperationalError), connection.execute_wrapper(refuse_begin):
            connection.schema_editor().__enter__()
        self.assertRaises(IntegrityError, Entry.objects.create, account_id=404)

    def test_a_migration_that_breaks_a_foreign_key_is_rolled_back(self):
        with self.assertRaises(IntegrityError), connection.schema_editor():
            Entry.objects.create(account_id=404)
        self.assertFalse(connection.in_atomic_block or Entry.objects.exists())
        self.assertRaises(IntegrityError, Entry.objects.create, account_id=404)

    def test_like_in_a_generated_column_survives_a_schema_change(self):
        with connection.cursor() as cursor:
            cursor.execute("CREATE TABLE words (word, is_f AS (word LIKE 'f%'))")
            self.addCleanup(connection.cursor().execute, "DROP TABLE words")
            cursor.execute("INSERT INTO words VALUES ('Foo')")
            self.assertEqual(cursor.execute("SELECT is_f FROM words").fetchall(), [(1,)])
