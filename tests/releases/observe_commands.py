"""Lists the flags, subcommands, exit codes, JSON output and configuration keys of the programs."""
import http.client
import json
import re
import shlex
import subprocess
from contextlib import closing

from observe_http import keys_of, labelled
from support import run_program
from harness import TIMEOUT, Failure, free_address, free_port

# The lists have these addresses in place of the free ones that a run uses.
HTTP = "127.0.0.1:24990"
FIRST_SIMULATED_PORT = 24986
PROGRAMS = ["lockstepd", "lockstep", "lockstep-sim", "lockstep-check", "lockstep-bench",
            "lockstep-chaos"]
SUBCOMMANDS = ["lockstepd import", "lockstepd restore", "lockstep certs", "lockstep restore",
               "lockstep-sim serve", "lockstep-sim test", "lockstep import",
               "lockstep restore --cluster NODE", "lockstep-sim merge", "lockstep run"]
HELPS = [f"{command} -h" for command in PROGRAMS + SUBCOMMANDS]
VERSIONS = [f"{program} -version" for program in PROGRAMS]
HISTORY = """{:process 0 :type :invoke :f :write :value 1} {:process 0 :type :ok :f :write :value 1}
{:process 1 :type :invoke :f :read :value nil} {:process 1 :type :ok :f :read :value %d}
"""
FILES = {
    "valid.edn": f"[{HISTORY % 1}]",
    "invalid.edn": f"[{HISTORY % 2}]",
    "long.edn": f"[{HISTORY % 1 * 5000}]",
    "hand.plan": """lockstep-plan 1
nodes 3
noise 2
1.0 ready
leader n1
1.1 write n3 key=1
1.5 kill n1 restart=200ms on=ack of=n2
1.5 write n3 key=2
2.0 partition n2 for=300ms
2.1 read n3 key=2 level=linearizable
3.0 heal
""",
    "oversold.sql": """-- @setup foreign_keys=on
CREATE TABLE stock(n); INSERT INTO stock VALUES(3);
-- @transaction sell weight=3 retry=with-key
-- @param a int 1..2
-- @param b text 1..2
-- @param c choice "a", null
-- @param d unique
UPDATE stock SET n = n - :a WHERE coalesce(:b, :c, :d) NOT NULL;
-- @invariant nothing is oversold
SELECT * FROM stock WHERE n < 0;
""",
    "app.py": """# This application does not retry, so a lost response makes it fail.
import http.client, os
connection = http.client.HTTPConnection(os.environ["LOCKSTEP_URL"].removeprefix("http://"))
connection.request("POST", "/db/execute", '["CREATE TABLE t(v)"]')
connection.getresponse()
""",
    "password.txt": "secret\n",
    "start.sql": "CREATE TABLE t(v); INSERT INTO t VALUES(0);\n",
    "race.py": """# Two threads lose an update. With an argument, it only reads, and ignores errors.
import contextlib, json, os, sys, threading, urllib.request
def send(sql):
    url = os.environ["LOCKSTEP_URL"] + "/db/request"
    with urllib.request.urlopen(url, json.dumps([sql]).encode(), 90) as response:
        return json.load(response)["results"][0].get("values")
def add(name):
    send(f"UPDATE t SET v = {send(f'SELECT v AS {name} FROM t')[0][0] + 1}")
if sys.argv[1:]:
    for name in "URLS", "SIM_CONTROL", "SIM_SEED", "SIM_START", "SIM_DIR":
        assert "LOCKSTEP_" + name in os.environ
    with contextlib.suppress(Exception):
        send("SELECT v FROM t")
    sys.exit()
threads = [threading.Thread(target=add, args=[name]) for name in "ab"]
for thread in threads:
    thread.start()
for thread in threads:
    thread.join()
sys.exit(send("SELECT v FROM t") != [[2]])
""",
}
# These run in order, in a directory with FILES and an archive, while a node serves at HTTP.
COMMANDS = [
    *HELPS, *VERSIONS, "lockstepd", "lockstepd -no-such-flag data",
    f"lockstepd probe /readyz {HTTP}", f"lockstepd probe /nowhere {HTTP}", "lockstepd import",
    "lockstepd import no-such-file made", "lockstep --version", "lockstep --no-such-flag",
    f"lockstep -e 'SELECT 1' {HTTP}", f"lockstep -e nonsense {HTTP}", "lockstep-sim",
    "lockstep-sim --list-bugs", "lockstep-sim --seed 1", "lockstep-sim --seed 1 --bug no-such-bug",
    "lockstep-check", "lockstep-check no-such-file", "lockstep-check --json valid.edn",
    "lockstep-check --json invalid.edn", "lockstep-check --steps-max 1 long.edn",
    "lockstep-bench --no-such-flag", f"lockstep-bench --target {HTTP} --requests 5 --json",
    f"lockstep-bench --target {HTTP} --requests 5 --sql nonsense", "lockstep-chaos no-such-command",
    "lockstep restore", "lockstep restore --archive archive.json --list",
    "lockstep restore --archive archive.json --latest latest.sqlite",
    "lockstepd restore --archive archive.json --latest again.sqlite",
    "lockstep restore --archive archive.json --to-index 99999 never.sqlite",
    "lockstep-sim --seed 1 --json", "lockstep-sim --replay hand.plan --json",
    "lockstep-sim --replay valid.edn",
    "lockstep-sim --replay hand.plan --trace - --trace-format json --kind role,index,client",
    "lockstep-sim --seed 1 --workload oversold.sql --json --failures failures --junit junit.xml",
    "lockstep-sim --seeds 1..50 --jobs 1 --bug vote_not_persisted --shrink --plan shrunk.plan",
    "lockstep-sim --replay shrunk.plan --bug vote_not_persisted --causality --json",
    "lockstep-sim test", "lockstep-sim test --seed 1 --faults none --json -- python3 app.py",
    "lockstep-sim test --seed 1 --faults lose-response@1 --json -- python3 app.py",
    "lockstep-sim test --seeds 1..30 --faults none --database start.sql --json -- python3 race.py",
    *(f"lockstep-sim test --seed 1 {options} -- python3 race.py calm" for options in [
        "--faults none --order serial --database start.sql --check true",
        "--faults none --test-retries --database start.sql --check true",
        "--faults abort_transaction@1 --database start.sql --check true",
        "--faults none --order arrival --database start.sql --check false",
        "--faults all,lose_response,lose_request,kill_in_request,kill_leader,kill_follower,"
        "partition,stale_read,delay_request,delay_response,pause_client,kill_app_before,"
        "kill_app_after --database start.sql --check true --cdc-config feed"
        " --concurrent-transactions --stream-foreign-keys"]),
    "lockstep-sim test --seed 1 -- true", f"lockstep -e .help {HTTP}",
    f"lockstep -e '.top time 5' {HTTP}", f"lockstep -e '.top reset' {HTTP}",
    f"lockstep -u all -F password.txt -e 'SELECT 1' {HTTP}",
    *(f"lockstep-sim {arguments}" for arguments in [
        "--seed 1 --limit 5m --plan saved.plan", "--seed 2 --plan saved.plan",
        "--replay saved.plan", "--seeds 1..2 --shard 0/2 --duration 1h --record first.json --json",
        "merge first.json", "--seeds 1..2 --shard 1/2 --record second.json",
        "--seeds 1..2 --shard 1/2 --record first.json",
        "merge --json --output merged.json first.json second.json", "merge",
        "merge first.json first.json", "--seeds 1..2 --record merged.json --require-coverage",
        "--seeds 1..50 --jobs 1 --bug vote_not_persisted --fail-fast --record failed.json",
        "merge --json failed.json",
        "test --seed 1 --faults stall_retry --retry-limit 0 --sleep-limit 500ms --pause-limit 0"
        " --timeout 2m --shrink-limit 0 --database start.sql --check true"
        " -- python3 race.py calm"]),
]
CONTROLS = ["kill-leader", "heal", "kill-follower", "heal", "kill?node=n2&for=1s", "heal",
            "partition", "heal", "stale-read", "heal", "lose-response", "lose-request", "heal",
            "lose-request", "heal", "kill-in-request", "heal", "pause-faults", "resume-faults",
            "advance?by=2s", "kill_leader", "heal", "kill_follower", "heal", "stale_read", "heal",
            "lose_response", "heal", "lose_request", "heal", "kill_in_request", "heal",
            "begin-suite", "test?name=a&phase=setup", "test?name=a&phase=run",
            "test?name=a&phase=teardown", "test?name=a&phase=passed", "test?name=b&phase=run",
            "test?name=b&phase=failed&error=wrong", "end-suite"]


def flags_of(text):
    """Returns the flags that start a line of a help text, and all flags with two dashes."""
    # These are flags of other commands.
    text = re.sub(r"lockstep-sim (--list-bugs|\(.*?\))|INDEX of --events|wrote with --record", "",
                  text)
    leading = re.findall(r"^  (-[\w-]+)(?:, (-[\w-]+))?", text, re.M)
    return ({flag for pair in leading for flag in pair if flag}
            | set(re.findall(r"(?<![\w-])--[a-z][\w-]*", text)))


def observe_help(command, text, lists):
    name = command.replace("--cluster NODE", "cluster").replace(" ", "-")
    lists[f"flags-{name}"] = flags_of(text)
    if command in PROGRAMS:
        lists["subcommands"] |= set(
            re.findall(rf"^(?:[Uu]sage:)? +({command} [a-z]+)\b", text, re.M))
    if command == "lockstepd":
        lists["variables"] |= set(re.findall(r"^  ([A-Z][A-Z_]+)\b", text, re.M))


def observe_exit_code(node, scratch, lists, command, index=""):
    """Runs a command with the node's address for HTTP, and `index` for the word BEFORE."""
    arguments = shlex.split(command.replace(HTTP, node.http).replace("BEFORE", index))
    done = run_program(node.binaries, scratch, *arguments)
    lists["exit-codes"].add(f"{done.returncode} {command}")
    return done


def observe_commands(node, scratch, lists):
    for name, text in FILES.items():
        (scratch / name).write_text(text)
    for command in COMMANDS:
        program, *arguments = shlex.split(command)
        done = observe_exit_code(node, scratch, lists, command)
        if command in HELPS:
            observe_help(command.removesuffix(" -h"), done.stdout + done.stderr, lists)
        elif ".help" in arguments:
            lists["subcommands"] |= labelled(program,
                                             re.findall(r"^ *(\.[a-z]+)\b", done.stdout, re.M))
        elif command in VERSIONS:
            if not re.match(rf"{program} \d+\.\d+\.\d+\S* .*commit \w+", done.stdout):
                raise Failure(f"{command} prints no version and commit: {done.stdout!r}")
        elif "--json" in arguments and done.stdout.startswith("{"):
            # The simulator's counters are no interface, except for their totals.
            lists["answer-keys"] |= labelled(command, (
                key for key in keys_of(json.loads(done.stdout))
                if not re.match(r"counts\.(?!totals\.)", key)))
        elif "--trace-format" in arguments:
            for event in map(json.loads, re.findall(r"^{.*", done.stdout, re.M)):
                lists["trace-keys"] |= labelled(event["kind"], keys_of(event))


def configurations():
    """Yields flags, and for each object of their file a content with an unknown key there."""
    unknown = {"?": 1}
    for flag in "-archive", "-auto-backup", "-auto-restore":
        yield flag, {"version": 1, "type": "file"} | unknown
        for target in "file", "s3", "gcs":
            yield flag, {"version": 1, "type": target, "interval": "1s", "sub": unknown}
        yield flag, {"version": 1, "type": "file", "interval": "1s",
                     "sub": {"dir": "$SCRATCH/unused", "name": "a"}, "encryption": unknown}
    yield "-cdc-config", unknown
    yield "-cdc-config", {"endpoint": "feed", "tls": unknown}
    yield "-auth", [unknown]
    for mode in "dns", "dns-srv":
        yield (f"-bootstrap-expect 3 -disco-mode {mode} -disco-config",
               {"name": "localhost"} | unknown)
    for members in unknown, {"tls_config": unknown}:
        yield "-disco-mode etcd-kv -disco-config", {"endpoints": [HTTP]} | members
    for members in unknown, {"tls_config": unknown}, {"basic_auth": unknown}:
        yield "-disco-mode consul-kv -disco-config", {"address": HTTP} | members


def observe_configurations(binaries, scratch, lists):
    """A node refuses a file with an unknown key, and its message names the keys that it knows."""
    http, raft = free_address(), free_address()
    for flags, content in configurations():
        text = json.dumps(content)
        (scratch / "unknown.json").write_text(text.replace(HTTP, http))
        done = run_program(binaries, scratch, "lockstepd", "-node-id", "1", "-http-addr", http,
                           "-raft-addr", raft, *flags.split(), "unknown.json", "unused")
        words = set(re.findall(r"[\w-]+", done.stderr.partition("the keys are")[2]))
        lists["configuration-keys"] |= labelled(f"{flags} {text}", words - {"and"})


def observe_simulator_control(binaries, lists):
    """`lockstep-sim serve` prints four lines, and listens on three ports and the control port."""
    port, found = free_port(4), lists["simulator-control"]
    with subprocess.Popen([binaries / "lockstep-sim", "serve", "--faults", "none", "--port",
                           str(port)], stdout=subprocess.PIPE, stderr=subprocess.DEVNULL,
                          text=True) as server:
        try:
            for _ in range(4):
                found.add(re.sub(r"(?<=:)\d{5}",
                                 lambda match: str(int(match[0]) - port + FIRST_SIMULATED_PORT),
                                 server.stdout.readline().strip()))
            for method, name in [("GET", "status"), *(("POST", name) for name in CONTROLS)]:
                with closing(http.client.HTTPConnection("127.0.0.1", port + 3, TIMEOUT)) as control:
                    control.request(method, f"/{name}")
                    response = control.getresponse()
                    found |= labelled(f"{method} /{name} {response.status}",
                                      keys_of(json.load(response)))
        finally:
            server.terminate()
