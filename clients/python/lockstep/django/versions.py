"""The versions of Django that the back end supports. It depends on parts that are not public."""
import warnings

import django

SUPPORTED = ("3.2", "4.0", "4.1", "4.2", "5.0", "5.1", "5.2", "6.1")


def warn_if_untested() -> None:
    version = "{}.{}".format(*django.VERSION)
    if version not in SUPPORTED:
        warnings.warn(f"lockstep.django was not tested with Django {version}, and supports "
                      f"{', '.join(SUPPORTED)}. Run your tests against Lockstep before you deploy.",
                      RuntimeWarning, stacklevel=2)
