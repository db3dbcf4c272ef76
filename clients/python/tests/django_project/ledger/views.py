"""Two views that write: one in a transaction, and one with a single statement."""
from django.http import HttpResponse
from django.urls import path

from lockstep.django import retry_atomic

from .models import Account, Entry


@retry_atomic
def deposit(request, token):
    account = Account.objects.get(name="deposits")
    Entry.objects.create(account=account, token=token)
    account.balance += 1
    account.save()
    return HttpResponse(str(account.balance))


def note(request, token):
    Entry.objects.create(account=Account.objects.get(name="notes"), token=token)
    return HttpResponse()


urlpatterns = [path("deposit/<token>", deposit), path("note/<token>", note)]
