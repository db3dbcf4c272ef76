"""The work that Django does. Its argument is "postgres", or the addresses for Lockstep's back end.

The addresses may end with `?prefer_first`.
"""
# mypy: disable-error-code="import"
import sys
from typing import Any

import django
from commands import serve
from django.conf import settings
from django.db import models

HOSTS, _, OPTION = sys.argv[1].partition("?")
POSTGRES = {"ENGINE": "django.db.backends.postgresql", "NAME": "postgres"}
LOCKSTEP = {"ENGINE": "lockstep.django", "HOST": HOSTS, "OPTIONS": {OPTION: True} if OPTION else {}}
settings.configure(DATABASES={"default": POSTGRES if HOSTS == "postgres" else LOCKSTEP})
django.setup()


def table(name: str, /, **fields: Any) -> Any:
    meta = type("Meta", (), {"app_label": "blog", "db_table": name})
    model: Any = type(name, (models.Model,), {"__module__": __name__, "Meta": meta, **fields})
    return model.objects


authors = table("authors", name=models.TextField())
articles = table("articles", author_id=models.IntegerField(), title=models.TextField(),
                 body=models.TextField(), views=models.IntegerField())
comments = table("comments", article_id=models.IntegerField(), body=models.TextField())


def five_reads(key: int) -> int:
    author = authors.get(pk=articles.get(pk=key).author_id).pk
    return int(author + len(comments.filter(article_id=key).order_by("-pk")[:5])
               + articles.filter(author_id=author).count()
               + len(articles.filter(pk__in=[key, key + 1, key + 2]).values_list("pk", "title")))


serve(five_reads)
