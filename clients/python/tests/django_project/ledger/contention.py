"""Tests of transactions that meet other writers. They need a cluster without random faults."""
import json
import threading
import time
import urllib.error
import urllib.request
from concurrent.futures import ThreadPoolExecutor

import django
from django.db import OperationalError, connection, transaction
from django.db.models import F
from django.test import TransactionTestCase
from django.test.utils import CaptureQueriesContext

import lockstep
from lockstep.django import retry_atomic
from lockstep.django.options import addresses

from .models import Account, Clerk, Desk, Person, Task
from .without_faults import add_elsewhere


def elsewhere(function):
    """Calls the function on another connection, and returns its result."""
    with ThreadPoolExecutor(1) as pool:
        return pool.submit(function).result()


def lose_transaction():
    """Makes a statement fail as it does when the transaction is lost."""
    def fail(*statement):
        raise OperationalError from lockstep.RetryableError("the node failed")

    with connection.execute_wrapper(fail):
        Account.objects.exists()


def run_twice(function, between):
    """Loses the first attempt after `function`. Another connection then calls `between`."""
    steps = []

    @retry_atomic
    def attempt():
        if steps == ["lost"]:
            steps.append(elsewhere(between))
        function()
        if not steps:
            steps.append("lost")
            lose_transaction()

    attempt()


def names():
    return list(Person.objects.order_by("pk").values_list("name", flat=True))


class LostKeys(TransactionTestCase):
    def test_a_saved_instance_does_not_overwrite_the_row_that_got_its_key(self):
        person = Person(name="ours")
        run_twice(person.save, lambda: Person.objects.create(name="theirs"))
        self.assertEqual(names(), ["theirs", "ours"])
        self.assertEqual(Person.objects.get(pk=person.pk).name, "ours")

    def test_bulk_create_gets_new_keys_and_keeps_explicit_ones(self):
        people = [Person(name="a"), Person(name="b")]
        account = Account(pk=77, name="explicit")
        run_twice(lambda: (Person.objects.bulk_create(people), account.save()),
                  lambda: Person.objects.create(name="theirs"))
        self.assertEqual(names(), ["theirs", "a", "b"])
        self.assertEqual(Account.objects.get().pk, 77)

    def test_inherited_and_copied_keys_follow_the_new_key(self):
        clerk = Clerk(name="ours")
        desk = Desk(clerk=clerk)
        new, old, bulk = Task(desk=desk), Task.objects.create(), Task.objects.create()
        old.desk = bulk.desk = desk

        def store():
            for each in clerk, desk, new, old:
                each.save()
            if django.VERSION >= (4, 0):
                Task.objects.bulk_update([bulk], ["desk"])
            else:
                bulk.save()  # This version's bulk_update() copies no keys.

        run_twice(store, lambda: Desk.objects.create(clerk=Clerk.objects.create(name="theirs")))
        self.assertEqual(names(), ["theirs", "ours"])
        self.assertEqual(list(Task.objects.values_list("desk__clerk__name")), [("ours",)] * 3)

    def test_an_expression_is_evaluated_again(self):
        account = Account.objects.create(name="a")
        account.balance = F("balance") + 1
        run_twice(account.save, lambda: Account.objects.update(balance=100))
        self.assertEqual(Account.objects.get().balance, 101)


class Locks(TransactionTestCase):
    def setUp(self):
        Account.objects.create(name="a")

    def test_the_seventh_attempt_takes_the_writer(self):
        @retry_atomic(timeout=90)
        def add():
            account = Account.objects.get()
            if not any(query["sql"] == "BEGIN EXCLUSIVE" for query in log):
                add_elsewhere(100)
            account.balance += 1
            account.save()

        with CaptureQueriesContext(connection) as log:
            add()
            Account.objects.update_or_create(name="b")
        begins = [query["sql"] for query in log if query["sql"].startswith("BEGIN")]
        self.assertEqual(begins[-2:], ["BEGIN EXCLUSIVE", "BEGIN"])
        self.assertEqual(Account.objects.get(name="a").balance, 601)

    def test_the_first_attempt_can_be_exclusive(self):
        with CaptureQueriesContext(connection) as log:
            retry_atomic(exclusive=True)(Account.objects.get)()
        self.assertEqual(log[0]["sql"], "BEGIN EXCLUSIVE")

    def test_another_writer_waits_for_select_for_update(self):
        def add(options):
            Account.objects.update(balance=0)
            other = threading.Thread(target=add_elsewhere, args=[100])
            with transaction.atomic():
                account = Account.objects.select_for_update(**options).get()
                other.start()
                other.join(0.2)
                account.balance += 1
                try:
                    account.save()
                except OperationalError:
                    other.join()
                    raise
            other.join()

        for options in {}, {"nowait": True, "of": ["self"]}, {"skip_locked": True}:
            # Without the lock every attempt conflicts. With it, only one that stalls does.
            lockstep.retry(lambda: add(options), timeout=30)
            self.assertEqual(Account.objects.get().balance, 101)

    def test_select_for_update_outside_a_transaction_only_reads(self):
        self.assertEqual(Account.objects.select_for_update(nowait=True).get().name, "a")
        self.assertFalse(connection.connection.in_transaction)


def set_concurrent_mode(is_on):
    """A new cluster refuses the setting until it has raised its version."""
    body = json.dumps({"concurrent_transactions": is_on}).encode()
    opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    deadline = time.monotonic() + 90
    while True:
        try:
            return opener.open(f"http://{addresses(connection.settings_dict)[0]}/settings",
                               body).close()
        except urllib.error.HTTPError:
            if time.monotonic() > deadline:
                raise
            time.sleep(0.1)


class ConcurrentMode(TransactionTestCase):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        set_concurrent_mode(True)
        cls.addClassCleanup(set_concurrent_mode, False)

    def overtaken(self, call):
        """Calls `call`, and again on another connection just after the first INSERT."""
        results = []

        def overtake(execute, sql, *rest):
            result = execute(sql, *rest)
            if sql.startswith("INSERT") and not results:
                results.append(elsewhere(call))
            return result

        with connection.execute_wrapper(overtake):
            results.append(call())
        return results

    def test_two_calls_of_get_or_create_get_the_same_row(self):
        results = self.overtaken(lambda: Clerk.objects.get_or_create(name="ada"))
        self.assertEqual(results, [(Clerk.objects.get(), True), (Clerk.objects.get(), False)])

    def test_two_calls_of_update_or_create_get_the_same_row(self):
        results = self.overtaken(lambda: Account.objects.update_or_create(name="ada"))
        self.assertEqual(results, [(Account.objects.get(), True), (Account.objects.get(), False)])


class Hooks(TransactionTestCase):
    def test_get_or_create_passes_on_a_conflict_of_a_commit_hook(self):
        @transaction.atomic
        def conflict():
            account = Account.objects.get()
            add_elsewhere(100)
            account.save()

        def balance():
            transaction.on_commit(conflict)
            return 0

        with self.assertRaises(OperationalError):
            Account.objects.get_or_create(name="a", defaults={"balance": balance})
        self.assertEqual(Account.objects.get().balance, 100)
