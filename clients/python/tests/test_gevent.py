"""The client under gevent. Run it as a script, because it patches its whole process."""
from gevent import monkey

monkey.patch_all()
import unittest  # noqa: E402

import gevent  # noqa: E402

import lockstep  # noqa: E402
from support import ClusterTest  # noqa: E402

# It runs for long enough that the client has to wait on its socket.
COUNT = """WITH RECURSIVE c(x) AS (SELECT 1 UNION ALL SELECT x + 1 FROM c WHERE x < 100000)
           SELECT count(*) FROM c"""


def count(connection):
    try:
        return connection.execute(COUNT).fetchone()[0]
    except lockstep.ProgrammingError:
        return "refused"


class Greenlets(ClusterTest):
    def test_connection_belongs_to_a_thread_and_not_to_a_greenlet(self):
        shared, threads = self.connect(), gevent.get_hub().threadpool
        greenlets = [gevent.spawn(count, shared) for _ in range(2)]
        self.assertEqual([each.get() for each in greenlets], [100000] * 2)
        self.assertEqual(threads.apply(count, [shared]), "refused")
        self.assertEqual(threads.apply(count, [self.connect(check_same_thread=False)]), 100000)
        self.assertEqual(count(shared), 100000)


if __name__ == "__main__":
    unittest.main()
