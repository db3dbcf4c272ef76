"""An entry's token is not unique, so a write that is applied twice shows."""
from django.db import models


class Account(models.Model):
    name = models.CharField(max_length=40, unique=True)
    balance = models.BigIntegerField(default=0)


class Entry(models.Model):
    account = models.ForeignKey(Account, models.CASCADE)
    token = models.TextField()
    at = models.DateTimeField(null=True)
    price = models.DecimalField(max_digits=8, decimal_places=2, null=True)
    receipt = models.BinaryField(null=True)
    details = models.JSONField(null=True)


class Person(models.Model):
    name = models.TextField(unique=True)


class Clerk(Person):
    pass


class Desk(models.Model):
    """Its primary key is a copy of another."""

    clerk = models.OneToOneField(Clerk, models.CASCADE, primary_key=True)


class Task(models.Model):
    desk = models.ForeignKey(Desk, models.CASCADE, null=True)
