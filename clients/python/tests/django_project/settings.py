"""The project's settings. The variable DATABASES holds that setting as JSON."""
import json
import os

DATABASES = json.loads(os.environ["DATABASES"])
INSTALLED_APPS = ["django.contrib.auth", "django.contrib.contenttypes", "ledger"]
ROOT_URLCONF = "ledger.views"
ALLOWED_HOSTS = ["127.0.0.1"]
DEFAULT_AUTO_FIELD = "django.db.models.AutoField"
SECRET_KEY = "only for tests"
USE_TZ = True
