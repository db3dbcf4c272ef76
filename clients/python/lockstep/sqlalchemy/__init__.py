"""A dialect for SQLAlchemy 1.4 and 2.0, for URLs such as lockstep://user:password@db1,db2,db3/."""
from sqlalchemy.dialects import registry

from ._dialect import LockstepDialect
from ._retry import run_transaction

__all__ = ["LockstepDialect", "run_transaction"]

# An installed package has entry points for these names. A copied one is found once it is imported.
registry.register("lockstep", __name__, "LockstepDialect")
registry.register("sqlite.lockstep", __name__, "LockstepDialect")
registry.register("lockstep.aio", f"{__name__}.aio", "AsyncLockstepDialect")
