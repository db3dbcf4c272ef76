"""Tests that need the alias `replica`, with TEST = {"MIRROR": "default"}."""
from django.db import transaction
from django.test import TestCase, TransactionTestCase

from .models import Account


class InTestCase(TestCase):
    databases = {"default", "replica"}

    @classmethod
    def setUpTestData(cls):
        Account.objects.create(name="class")

    def test_the_mirror_sees_the_rows_of_the_test(self):
        Account.objects.create(name="test")
        self.assertEqual(Account.objects.using("replica").count(), 2)

    def test_writes_through_the_mirror_end_with_the_test(self):
        Account.objects.using("replica").create(name="test")
        self.assertEqual(Account.objects.count(), 2)


class InTransactionTestCase(TransactionTestCase):
    databases = {"default", "replica"}

    def test_a_block_on_the_mirror_rolls_back_alone(self):
        with transaction.atomic():
            Account.objects.create(name="kept")
            with transaction.atomic("replica"):
                Account.objects.using("replica").create(name="lost")
                transaction.set_rollback(True, "replica")
        self.assertEqual(Account.objects.using("replica").get().name, "kept")
