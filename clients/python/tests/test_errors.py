"""The exceptions suit handlers that were written for sqlite3. These tests need no server."""
import pickle
import sqlite3
import ssl
import subprocess
import sys
import unittest
from types import SimpleNamespace

import lockstep
from lockstep._errors import server_error
from lockstep._http import NetworkError

NAMES = ("Warning Error InterfaceError DatabaseError DataError OperationalError IntegrityError "
         "InternalError ProgrammingError NotSupportedError").split()


class Errors(unittest.TestCase):
    def test_handlers_of_both_modules_catch_the_same_errors(self):
        for raised in *NAMES, "RetryableError", "OutcomeUnknownError", "PositionLostError":
            error = getattr(lockstep, raised)("message")
            error.code = "CODE"
            copy = pickle.loads(pickle.dumps(error))
            self.assertEqual((type(copy), str(copy), copy.code), (type(error), "message", "CODE"))
            for caught in NAMES:
                self.assertEqual(isinstance(error, getattr(sqlite3, caught)),
                                 isinstance(error, getattr(lockstep, caught)), (raised, caught))

    def test_package_needs_no_sqlite3(self):
        subprocess.run([sys.executable, "-c", """if True:
            import sys
            sys.modules["_sqlite3"] = None
            import lockstep, lockstep.aio
            assert issubclass(lockstep.IntegrityError, lockstep.Error)"""], check=True)

    def test_unknown_outcome_does_not_look_like_a_busy_database(self):
        error = lockstep.OutcomeUnknownError(
            "server busy: database is locked (SQLITE_BUSY), b'Blocked', SQLITE_BUSY_SNAPSHOT")
        self.assertNotRegex(repr(error), "(?i)locked|busy")
        self.assertIn("server overloaded: database is held", str(error))

    def test_only_an_alert_of_the_handshake_shows_that_a_sent_request_did_not_run(self):
        node = SimpleNamespace(url="https://ALERT", has_responded=True)
        for reason, is_unread in (("TLSV13_ALERT_CERTIFICATE_REQUIRED", True), (None, False),
                                  ("SSLV3_ALERT_BAD_RECORD_MAC", False),
                                  ("TLSV1_ALERT_INTERNAL_ERROR", False)):
            cause = ssl.SSLError(f"[SSL: {reason}]")
            cause.reason = reason
            self.assertEqual(NetworkError(node, cause, True).is_handshake_alert, is_unread, reason)

    def test_message_tells_the_constraint_with_an_older_server(self):
        for message, code in ("CHECK constraint failed: n > 0", 275), ("raised", 19):
            self.assertEqual(server_error("SQLITE_CONSTRAINT", message).sqlite_errorcode, code)
