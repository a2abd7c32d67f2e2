"""One instance of a service. It registers itself, follows the others, edits a shared configuration, and campaigns.

Usage: STORE=http://localhost:8080 TOKEN=SECRET python3 service.py NAME
"""
import json, os, sys, threading, time
from http.client import HTTPException
from urllib.error import HTTPError
from urllib.parse import quote
from urllib.request import Request, urlopen

NAME, TTL = sys.argv[1], 10


def call(method, path, body=None, headers={}, timeout=TTL / 3, allowed=None):
    headers = {"Authorization": "Bearer " + os.environ["TOKEN"], **headers}
    request = Request(os.environ["STORE"] + "/v1/" + path, body and body.encode(), headers, method=method)
    try:
        return urlopen(request, timeout=timeout)
    except HTTPError as error:
        if error.code != allowed:
            raise
        return error


def report(line):
    os.write(1, (line + "\n").encode())  # one write, because several threads report


def keep_alive(session, renewed):
    """Renews the session, and exits before it can expire, so that two instances never lead."""
    while time.monotonic() - renewed < TTL / 2:
        sent = time.monotonic()
        try:
            call("POST", f"sessions/{session}/renew").close()
            renewed = sent
        except (OSError, HTTPException):
            pass
        time.sleep(TTL / 10)
    report("lost the session")
    os._exit(1)


def follow():
    """Reports the registered instances after each change. A new watch starts with all of them."""
    while True:
        instances = set()
        try:
            for line in call("GET", "kv?prefix=services/&watch", timeout=30):
                if line.startswith(b"data:"):
                    change = json.loads(line[len("data:"):])
                    if change["event"] == "chosen":
                        instances.add(change["key"])
                    elif change["event"] in ("erased", "missed"):
                        instances -= {change["key"]} if "key" in change else instances
                    report("instances: " + " ".join(sorted(instances)))
        except (OSError, HTTPException):
            pass
        time.sleep(1)


def count_start():
    """Edits the configuration by compare-and-swap."""
    while True:
        current = call("GET", "kv/config", allowed=404)
        etag = current.headers["ETag"]
        config = json.load(current) if etag else {"starts": 0}
        config["starts"] += 1
        condition = {"If-Match": etag} if etag else {"If-None-Match": "*"}
        if call("PUT", "kv/config", json.dumps(config), condition, allowed=412).code != 412:  # else another instance was first
            return


def campaign(session):
    """Returns the fencing token. The request is safe to repeat."""
    while True:
        try:
            return json.load(call("POST", f"locks/leader?session={session}&wait=30s", NAME, timeout=40))["token"]
        except (OSError, HTTPException):
            time.sleep(1)


opened = time.monotonic()
session = json.load(call("POST", f"sessions?ttl={TTL}s"))["id"]
threading.Thread(target=keep_alive, args=(session, opened), daemon=True).start()
call("PUT", f"kv/services/{quote(NAME)}?session={session}", "10.0.0.1:9000").close()
threading.Thread(target=follow, daemon=True).start()
count_start()
report(f"leading with token {campaign(session)}")
threading.Event().wait()  # lead meanwhile
