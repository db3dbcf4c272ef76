"""Times a Django view with five queries and one write, on Lockstep and on PostgreSQL.

Requests go through Django's WSGI handler, one at a time. The systems take turns in every round.
Each output line has a variant, and the median times in microseconds on Lockstep and on PostgreSQL.
"""
# mypy: disable-error-code="import"
import argparse
import statistics
import time
from collections import defaultdict
from typing import Any
from urllib.parse import urlsplit
from wsgiref.util import setup_testing_defaults

import django
from django.conf import settings
from django.core.handlers.wsgi import WSGIHandler
from django.db import connections, models, transaction
from django.http import JsonResponse
from django.urls import path

SYSTEMS = ("lockstep", "postgres")
# CONN_MAX_AGE of each variant. In "atomic", the view is one transaction.
VARIANTS = {"persistent": None, "atomic": None, "reconnecting": 0}
AUTHORS, ARTICLES, COMMENTS = 20, 200, 2000


def configure(lockstep: str, postgres: str, read_level: str) -> None:
    url = urlsplit(postgres)
    systems: dict[str, dict[str, Any]] = {
        "lockstep": {"ENGINE": "lockstep.django", "HOST": lockstep,
                     "OPTIONS": {"read_level": read_level}},
        "postgres": {"ENGINE": "django.db.backends.postgresql", "NAME": url.path[1:],
                     "HOST": url.hostname, "PORT": url.port, "USER": url.username,
                     "OPTIONS": {"sslmode": "disable"}}}
    databases = {f"{system}-{variant}": systems[system] | {"CONN_MAX_AGE": age}
                 for system in SYSTEMS for variant, age in VARIANTS.items()}
    settings.configure(DATABASES=databases | {"default": {}}, ROOT_URLCONF=__name__,
                       USE_TZ=True, ALLOWED_HOSTS=["*"], SECRET_KEY="benchmark",
                       DEBUG_PROPAGATE_EXCEPTIONS=True,
                       DEFAULT_AUTO_FIELD="django.db.models.AutoField")
    django.setup()


def model(name: str, /, **fields: object) -> Any:
    meta = type("Meta", (), {"app_label": "blog"})
    return type(name, (models.Model,), {"__module__": __name__, "Meta": meta, **fields})


class Blog:
    def __init__(self) -> None:
        self.author = model("Author", name=models.TextField())
        self.article = model("Article", author=models.ForeignKey(self.author, models.CASCADE),
                             text=models.TextField(), views=models.IntegerField(default=0),
                             published=models.DateTimeField(auto_now_add=True))
        self.comment = model("Comment", article=models.ForeignKey(self.article, models.CASCADE),
                             text=models.TextField())

    def fill(self, alias: str) -> None:
        with connections[alias].schema_editor() as editor:
            for each in self.author, self.article, self.comment:
                editor.create_model(each)
        self.author.objects.using(alias).bulk_create(
            self.author(pk=n, name=f"author {n}") for n in range(AUTHORS))
        self.article.objects.using(alias).bulk_create(
            self.article(pk=n, author_id=n % AUTHORS, text="word " * 100) for n in range(ARTICLES))
        self.comment.objects.using(alias).bulk_create(
            self.comment(article_id=n % ARTICLES, text="word " * 10) for n in range(COMMENTS))
        connections[alias].cursor().execute("ANALYZE")

    def view(self, request: object, alias: str, key: int) -> Any:
        if alias.endswith("atomic"):
            with transaction.atomic(alias):
                return self.page(alias, key)
        return self.page(alias, key)

    def page(self, alias: str, key: int) -> Any:
        articles = self.article.objects.using(alias)
        article = articles.get(pk=key)
        author = article.author
        content = {"text": article.text, "author": author.name,
                   "comments": [each.text for each in article.comment_set.order_by("-pk")[:5]],
                   "articles": author.article_set.count(),
                   "newest": list(articles.order_by("-pk").values_list("pk", "published")[:5])}
        articles.filter(pk=key).update(views=models.F("views") + 1)
        return JsonResponse(content)


urlpatterns: list[Any] = []


def time_requests(application: Any, alias: str, seconds: float) -> list[float]:
    times: list[float] = []
    end = time.perf_counter() + seconds
    while (start := time.perf_counter()) < end:
        environment = {"PATH_INFO": f"/{alias}/{len(times) % ARTICLES}"}
        setup_testing_defaults(environment)
        response = application(environment, lambda *_: None)
        response.close()
        times.append(time.perf_counter() - start)
        assert response.status_code == 200, response
    return times


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("lockstep", help="the addresses of the nodes")
    parser.add_argument("postgres", help="the URL of the primary; the password is in PGPASSWORD")
    parser.add_argument("rounds", type=int)
    parser.add_argument("seconds", type=float, help="for each system and variant in a round")
    parser.add_argument("--read-level", default="linearizable", help="of Lockstep's client")
    parser.add_argument("--variant", choices=VARIANTS, help="runs only this variant")
    arguments = parser.parse_args()
    variants = [arguments.variant] if arguments.variant else list(VARIANTS)
    configure(arguments.lockstep, arguments.postgres, arguments.read_level)
    blog = Blog()
    urlpatterns.append(path("<alias>/<int:key>", blog.view))
    application = WSGIHandler()
    for system in SYSTEMS:
        blog.fill(f"{system}-persistent")
    medians: dict[str, list[float]] = defaultdict(list)
    requests = dict.fromkeys(SYSTEMS, 0)
    for _ in range(arguments.rounds):
        for variant in variants:
            for system in SYSTEMS:
                times = time_requests(application, f"{system}-{variant}", arguments.seconds)
                medians[f"{system}-{variant}"].append(statistics.median(times))
                requests[system] += len(times)
    for system in SYSTEMS:
        views = blog.article.objects.using(f"{system}-persistent").values_list("views", flat=True)
        assert sum(views) == requests[system], f"{system} lost or doubled a write"
    for variant in variants:
        print(variant, *(round(1e6 * statistics.median(medians[f"{system}-{variant}"]))
                         for system in SYSTEMS))


if __name__ == "__main__":
    main()
