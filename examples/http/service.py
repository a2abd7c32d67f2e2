"""One instance of a service. It registers itself, follows the others, edits a shared
configuration, and campaigns. It survives the failure of a node, and its own restart.

Usage: STORE=http://a:8080,http://b:8080,http://c:8080 TOKEN=SECRET python3 service.py NAME
"""
import json, os, sys, threading, time
from http.client import HTTPException
from urllib.error import HTTPError
from urllib.parse import quote
from urllib.request import Request, urlopen

NAME, ADDRESS, TTL = sys.argv[1], "10.0.0.1:9000", 10
NODES = [url.rstrip("/") for url in os.environ["STORE"].replace(",", " ").split()]
preferred = 0  # the index of the node that gets the next request


def leave(node):
    """Prefers the next node, unless another thread has left this one already."""
    global preferred
    if preferred == node:
        preferred = (node + 1) % len(NODES)
    time.sleep(0.2)


def send(node, method, path, body=None, headers={}, timeout=TTL / 5):
    """Returns the response of one node, whatever its status."""
    headers = {"Authorization": "Bearer " + os.environ["TOKEN"], **headers}
    request = Request(f"{NODES[node]}/v1/{path}", body and body.encode(), headers, method=method)
    try:
        return urlopen(request, timeout=timeout)
    except HTTPError as response:
        return response


def call(method, path, allowed=(), **options):
    """Tries one node after another, so the request must be safe to repeat. The response has its
    body in data, and the start of its attempt in sent. A 4xx status must be among the allowed."""
    while True:
        node, sent = preferred, time.monotonic()
        try:
            with send(node, method, path, **options) as response:
                response.data, response.sent = response.read(), sent
            if response.status < 400 or response.status in allowed:
                return response
            if response.status < 500:
                stop(f"{method} {path}: {response.data.decode()}")
        except (OSError, HTTPException) as error:
            print(f"{NODES[node]}: {error}", file=sys.stderr)
        leave(node)


def report(line):
    os.write(1, (line + "\n").encode())  # one write, because several threads report


def stop(reason):
    report(reason)
    os._exit(1)


def keep_alive(session):
    global renewed
    while True:
        time.sleep(TTL / 10)
        response = call("POST", f"sessions/{session}/renew", allowed=[410])
        if response.status == 410:
            stop("lost the session")
        renewed = response.sent


def exit_before_expiry():
    """Ends the process before its session can expire, so that two instances never lead."""
    while time.monotonic() - renewed < 0.8 * TTL:
        time.sleep(0.1)
    stop("lost the session")


def register(session):
    """Ties the instance's key to the session. If-Match takes it from that of an earlier run."""
    key, condition = f"kv/services/{quote(NAME)}", {}
    while True:
        put = call("PUT", f"{key}?session={session}", [412, 423], body=ADDRESS, headers=condition)
        if put.status < 400:
            return
        etag = call("GET", key, allowed=[404]).headers["ETag"]
        condition = {"If-Match": etag} if etag else {}


def watch(node):
    """Reports the registered instances after each change, until the stream ends. A node ends it
    when it stops or loses its quorum. The timeout exceeds the interval of its heartbeats."""
    instances, is_complete = set(), False
    with send(node, "GET", "events?prefix=services/", timeout=20) as response:
        for line in response:
            if not line.startswith(b"data:") or not line.endswith(b"\n"):
                continue
            change = json.loads(line[len(b"data:"):])
            event, key = change["event"], change.get("key")
            if event == "chosen":
                instances.add(key)
            elif event == "missed" and not key:
                instances, is_complete = set(), False
            elif event in ("erased", "missed"):
                instances.discard(key)
            is_complete = is_complete or event == "current"
            if is_complete:
                report("instances: " + " ".join(sorted(instances)))


def follow():
    while True:
        node = preferred
        try:
            watch(node)
        except (OSError, HTTPException):
            pass
        leave(node)


def edit_config():
    """Adds the instance to the configuration by compare-and-swap. A write without a response may
    have taken effect, so the edit must be harmless if it is applied twice."""
    while True:
        current = call("GET", "kv/config", allowed=[404])
        etag = current.headers["ETag"]
        config = json.loads(current.data) if etag else {"known": []}
        if NAME in config["known"]:
            return
        config["known"].append(NAME)
        condition = {"If-Match": etag} if etag else {"If-None-Match": "*"}
        call("PUT", "kv/config", allowed=[412], body=json.dumps(config), headers=condition)


def campaign(session):
    """Returns the fencing token. A repeated request keeps its place in the queue."""
    while True:
        lock = f"locks/leader?session={session}&wait=10s"
        response = call("POST", lock, allowed=[423], body=NAME, timeout=15)
        if response.status == 200:
            return json.loads(response.data)["token"]


opened = call("POST", f"sessions?ttl={TTL}s")
session, renewed = json.loads(opened.data)["id"], opened.sent
threading.Thread(target=keep_alive, args=[session], daemon=True).start()
threading.Thread(target=exit_before_expiry, daemon=True).start()
register(session)
report("registered")
threading.Thread(target=follow, daemon=True).start()
edit_config()
report(f"leading with fencing token {campaign(session)}")
threading.Event().wait()  # lead meanwhile
