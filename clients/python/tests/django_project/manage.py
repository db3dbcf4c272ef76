"""A small Django project, which tests/e2e/clients/django_*_test run against Lockstep."""
import multiprocessing
import os
import sys

from django.core.management import execute_from_command_line

if __name__ == "__main__":
    # Python 3.14 starts workers with forkserver, with which Django 5.2's `test --parallel=N` hangs.
    if sys.version_info >= (3, 14):
        multiprocessing.set_start_method("spawn")
    os.environ.setdefault("DJANGO_SETTINGS_MODULE", "settings")
    execute_from_command_line(sys.argv)
