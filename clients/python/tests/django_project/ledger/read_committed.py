"""Tests of the option READ_COMMITTED. They need a cluster without random faults."""
import sys
from contextlib import closing
from pathlib import Path
from unittest import mock

from django.db import IntegrityError, OperationalError, connection, transaction
from django.db.models import F
from django.test import TransactionTestCase

import lockstep
from lockstep.django import retry_atomic
from lockstep.django.options import connect_arguments

from .contention import elsewhere
from .models import Account, Entry
from .without_faults import add_elsewhere

sys.path.append(str(Path(__file__).resolve().parents[2]))
from nested_blocks import Program  # noqa: E402


class Framework:
    def block(self, depth):
        return transaction.atomic()

    def execute(self, sql):
        return connection.cursor().execute(sql).fetchall()

    def execute_raw(self, sql):
        connection.connection.execute(sql)

    def lock(self):
        Account.objects.select_for_update().get()

    def holds_writer(self):
        return connection.connection._stream.holds_writer


class ReadCommitted(TransactionTestCase):
    def setUp(self):
        Account.objects.create(name="a")
        self.configure(isolation_level="READ_COMMITTED")

    def configure(self, **options):
        connection.close()
        patch = mock.patch.dict(connection.settings_dict["OPTIONS"], options)
        patch.start()
        self.addCleanup(connection.close)
        self.addCleanup(patch.stop)

    def test_generated_blocks_see_commits_and_roll_back_whole(self):
        with closing(lockstep.connect(**connect_arguments(connection.settings_dict),
                                      isolation_level=None)) as other:
            Program(self, Framework(), other).check(seeds=40)

    def test_a_write_after_an_outdated_read_conflicts_only_without_the_option(self):
        @transaction.atomic
        def add():
            Account.objects.get()
            add_elsewhere(100)
            Account.objects.update(balance=F("balance") + 1)

        for options in [{}, {"isolation_level": "read committed"},
                        {"isolation_level": None, "transaction_mode": "READ_COMMITTED"}]:
            self.configure(**options)
            add()
        self.assertEqual(Account.objects.get().balance, 303)
        self.configure(transaction_mode=None)
        self.assertRaises(OperationalError, add)

    def test_get_or_create_finds_the_row_of_a_concurrent_call(self):
        def balance():
            elsewhere(lambda: Account.objects.create(name="b", balance=5))
            return 0

        with transaction.atomic():
            account, is_new = Account.objects.get_or_create(name="b", defaults={"balance": balance})
        self.assertEqual((account.balance, is_new), (5, False))

    def test_retry_atomic_is_serializable(self):
        @retry_atomic
        def add():
            account = Account.objects.get()
            if account.balance == 0:
                add_elsewhere(100)
            account.balance += 1
            account.save()

        add()
        self.assertEqual(Account.objects.get().balance, 101)
        with transaction.atomic():  # It cannot repeat here, so it locks.
            self.assertTrue(retry_atomic(Framework().holds_writer)())

    def test_with_autocommit_off_a_block_does_not_commit(self):
        transaction.set_autocommit(False)
        with transaction.atomic():
            Account.objects.create(name="b")
        transaction.rollback()
        transaction.set_autocommit(True)
        self.assertEqual(Account.objects.count(), 1)

    def test_foreign_keys_stay_on_after_a_block_like_that_of_loaddata(self):
        with transaction.atomic(), connection.constraint_checks_disabled():
            Account.objects.create(name="b")
        self.assertRaises(IntegrityError, Entry.objects.create, account_id=999)

    def test_a_failed_first_write_leaves_the_block_atomic(self):
        for pragma, statement in [("query_only = 0", "INSERT INTO missing VALUES (1)"),
                                  ("query_only = 1", "DELETE FROM ledger_account")]:
            with transaction.atomic():
                connection.cursor().execute(f"PRAGMA {pragma}")
                with self.assertRaises(OperationalError), transaction.atomic():
                    connection.cursor().execute(statement)
                connection.cursor().execute("PRAGMA query_only = 0")
                Account.objects.create(name="b")
                transaction.set_rollback(True)
            self.assertEqual(Account.objects.count(), 1)
