"""A test that asks for no database, so that Django leaves it with the configured one."""
import unittest

from django.db import OperationalError

from .models import Account


class Careless(unittest.TestCase):
    def test_the_configured_cluster_is_read_only(self):
        with self.assertRaisesRegex(OperationalError, "read-only during tests"):
            Account.objects.update(balance=0)
