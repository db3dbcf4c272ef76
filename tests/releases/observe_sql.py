"""Lists the settings of interactive transactions, and the SQL functions that a node adds."""
import json

from observe_http import observe_metrics, observe_status
from support import request, rows
from hrana import Refused, Stream, execute

SETTINGS = [{"stream_foreign_keys": True}, {"concurrent_transactions": True},
            {"cluster_version": 999}, {"?": 1},
            *({"preferred_leaders": ids} for ids in (["1"], ["stranger"], ["1", "1"], []))]
MOMENT = "'2026-03-29 01:30:45.123456'"
PARIS = "'Paris;;;CET-1CEST,M3.5.0,M10.5.0/3'"
ZONES = ["NULL", "'UTC+05:30'", "'-0800'", PARIS, "'Moved;0,7200;pxqqo0B;'"]
DATE_UNITS = ["year", "quarter", "month", "week", "day"]
TIME_UNITS = ["hour", "minute", "second"]
VECTOR_KINDS = ["", "32", "64", "1bit", "8", "16", "b16"]


def vector_calls(kind):
    first, second = f"vector{kind}('[1, -2, 0.1]')", f"vector{kind}('[0.3, 5, 7]')"
    distances = ["cos"] if kind == "1bit" else ["cos", "l2"]
    return [f"hex({first})", f"vector_extract({first})", f"hex(vector32({first}))",
            *(f"vector_distance_{name}({first}, {second})" for name in distances)]


# An index can hold the result of a function, so the results are listed too.
CALLS = [
    "lpad('Zoë', 6, 'ab')", "lpad('Zoë', 2, 'a')", "rpad('Zoë', 6, 'ab')", "rpad('Zoë', -1, 'a')",
    "repeat('ë', 3)", "reverse('Zoë')", "hex(reverse(x'0001'))", "md5(x'00ff')", "md5(NULL)",
    *(f"{name}('Zoë')" for name in ["md5", "sha1", "sha224", "sha256", "sha384", "sha512"]),
    r"'Zoë 12' REGEXP '^\w+\s\d{2}\Z'", "regexp('(?i)^ZOË', 'zoë')",
    "regexp('(?P<a>o)(?P=a)', 'Zoë')", "NULL REGEXP 'a'",
    "bitxor(12, -10)", "round(cot(1), 9)", "rand() BETWEEN 0 AND 1",
    *(f"(SELECT {name}(column1) FROM (VALUES(1), (2), (NULL), (4.5)))"
      for name in ["var_pop", "var_samp", "stddev_pop", "stddev_samp"]),
    *(f"(SELECT {name}(column1) FROM (VALUES(12), (NULL), (-6)))"
      for name in ["any_value", "bit_and", "bit_or", "bit_xor"]),
    *(f"uuidv{version}() REGEXP '^[0-9a-f]{{12}}{version}[0-9a-f]{{3}}[89ab][0-9a-f]{{15}}$'"
      for version in "47"),
    *(f"django_date_extract('{part}', '2027-01-01')"
      for part in [*DATE_UNITS, "iso_year", "week_day", "iso_week_day"]),
    *(f"django_time_extract('{part}', '01:30:45.123456')" for part in [*TIME_UNITS, "microsecond"]),
    *(f"django_datetime_extract('hour', {MOMENT}, {zone}, 'UTC')" for zone in ZONES),
    *(f"django_date_trunc('{unit}', {MOMENT}, NULL, NULL)" for unit in DATE_UNITS),
    *(f"django_time_trunc('{unit}', {MOMENT}, {PARIS}, 'UTC')" for unit in TIME_UNITS),
    *(f"django_datetime_trunc('{unit}', {MOMENT}, '-0800', 'UTC')"
      for unit in DATE_UNITS + TIME_UNITS),
    f"django_datetime_cast_date({MOMENT}, '-0800', 'UTC')",
    f"django_datetime_cast_time({MOMENT}, 'UTC', {PARIS})",
    f"django_timestamp_diff({MOMENT}, '2020-01-01 00:00:00')",
    "django_time_diff('01:30:45.5', '23:00:00')",
    *(f"django_format_dtdelta('{sign}', {MOMENT}, 86400000001)" for sign in "+-"),
    *(f"django_format_dtdelta('{sign}', 3000000, 4)" for sign in "*/"),
    "vector_distance_cos('[0, 0]', '[1, 2]')",
    *(call for kind in VECTOR_KINDS for call in vector_calls(kind)),
]


def observe_functions(node, lists):
    for call in CALLS:
        result = json.dumps(rows(node, f"SELECT typeof({call}), {call}"), ensure_ascii=False)
        lists["sql-functions"].add(f"{call} gives {result[2:-2]}")


def observe_transactions(node, lists):
    """The node has the namespace "shop". It is left in concurrent mode, with the table t."""
    for setting in SETTINGS:
        status, _ = request(node, "POST", "/settings", setting)
        lists["routes"].add(f"POST /settings {json.dumps(setting)} {status}")
    for namespace in "default", "shop", "other":
        status, _ = request(node, "POST", "/v3/pipeline", {"requests": [execute("SELECT 1")]},
                            {"x-namespace": namespace})
        lists["routes"].add(f"POST /v3/pipeline with x-namespace: {namespace} {status}")
    node.execute("CREATE TABLE t(v)", "INSERT INTO t VALUES(1)")
    stream = Stream(node)
    stream.run("BEGIN IMMEDIATE", "UPDATE t SET v = v + 1 RETURNING v")
    node.execute("UPDATE t SET v = 5")
    try:
        stream.run("COMMIT")
    except Refused as error:
        lists["hrana-codes"].add(f"a conflict in concurrent mode: {error.status} {error.code}")
    observe_status(node, "transactions", lists)
    observe_metrics(node, lists)
