// One instance of a service. It registers itself, follows the others, edits a shared
// configuration, and campaigns. It survives the failure of a node, and its own restart.
//
// Usage: STORE=http://a:8080,http://b:8080,http://c:8080 TOKEN=SECRET node service.mjs NAME
import { setTimeout as sleep } from "node:timers/promises";

const [name, address, ttl] = [process.argv[2], "10.0.0.1:9000", 10_000];
const nodes = process.env.STORE.match(/[^,\s]+/g).map((url) => url.replace(/\/+$/, ""));
let preferred = 0; // the index of the node that gets the next request

// Prefers the next node, unless another task has left this one already.
async function leave(node) {
  if (preferred === node) preferred = (node + 1) % nodes.length;
  await sleep(200);
}

// Returns the response of one node, whatever its status.
function send(node, method, path, { body, headers, signal }) {
  headers = { Authorization: `Bearer ${process.env.TOKEN}`, ...headers };
  return fetch(`${nodes[node]}/v1/${path}`, { method, body, headers, signal });
}

// Tries one node after another, so the request must be safe to repeat. The result has the body in
// text, and the start of its attempt in sent. A 4xx status must be among the allowed.
async function call(method, path, { allowed = [], timeout = ttl / 5, ...options } = {}) {
  for (;;) {
    const [node, sent, signal] = [preferred, performance.now(), AbortSignal.timeout(timeout)];
    try {
      const response = await send(node, method, path, { ...options, signal });
      const { ok, status, headers } = response;
      const text = await response.text();
      if (ok || allowed.includes(status)) return { ok, text, sent, etag: headers.get("ETag") };
      if (status < 500) stop(`${method} ${path}: ${text}`);
    } catch (error) {
      console.error(`${nodes[node]}: ${error.cause ?? error}`);
    }
    await leave(node);
  }
}

function stop(reason) {
  console.log(reason);
  process.exit(1);
}

// Renews the session, and exits before it can expire, so that two instances never lead.
async function keepAlive(session, renewed) {
  for (;;) {
    const left = renewed + 0.8 * ttl - performance.now();
    const expiry = setTimeout(stop, left, "lost the session");
    await sleep(ttl / 10);
    const renewal = await call("POST", `sessions/${session}/renew`, { allowed: [410] });
    if (!renewal.ok) stop("lost the session");
    clearTimeout(expiry);
    renewed = renewal.sent;
  }
}

// Ties the instance's key to the session. If-Match takes it from that of an earlier run.
async function register(session) {
  const key = `kv/services/${encodeURIComponent(name)}`;
  for (let headers = {}; ; ) {
    const options = { body: address, headers, allowed: [412, 423] };
    if ((await call("PUT", `${key}?session=${session}`, options)).ok) return;
    const { etag } = await call("GET", key, { allowed: [404] });
    headers = etag ? { "If-Match": etag } : {};
  }
}

// Yields the events of a watch until its stream ends. A node ends it when it stops or loses its
// quorum. The timeout exceeds the interval of its heartbeats.
async function* events(node, prefix) {
  const stream = new AbortController();
  const silence = setTimeout(() => stream.abort(), 20_000);
  try {
    const { body } = await send(node, "GET", `events?prefix=${prefix}`, { signal: stream.signal });
    let rest = "";
    for await (const text of body.pipeThrough(new TextDecoderStream())) {
      silence.refresh();
      const lines = (rest + text).split("\n");
      rest = lines.pop();
      for (const line of lines) if (line.startsWith("data:")) yield JSON.parse(line.slice(5));
    }
  } finally {
    clearTimeout(silence);
  }
}

// Reports the registered instances after each change.
async function watch(node) {
  let [instances, isComplete] = [new Set(), false];
  for await (const { event, key } of events(node, "services/")) {
    if (event === "chosen") instances.add(key);
    else if (event === "missed" && !key) [instances, isComplete] = [new Set(), false];
    else if (event === "erased" || event === "missed") instances.delete(key);
    isComplete ||= event === "current";
    if (isComplete) console.log("instances:", [...instances].sort().join(" "));
  }
}

async function follow() {
  for (;;) {
    const node = preferred;
    await watch(node).catch(() => {});
    await leave(node);
  }
}

// Adds the instance to the configuration by compare-and-swap. A write without a response may have
// taken effect, so the edit must be harmless if it is applied twice.
async function editConfig() {
  for (;;) {
    const { etag, text } = await call("GET", "kv/config", { allowed: [404] });
    const config = etag ? JSON.parse(text) : { known: [] };
    if (config.known.includes(name)) return;
    config.known.push(name);
    const headers = etag ? { "If-Match": etag } : { "If-None-Match": "*" };
    await call("PUT", "kv/config", { body: JSON.stringify(config), headers, allowed: [412] });
  }
}

// Returns the fencing token. A repeated request keeps its place in the queue.
async function campaign(session) {
  for (;;) {
    const options = { body: name, allowed: [423], timeout: 15_000 };
    const { ok, text } = await call("POST", `locks/leader?session=${session}&wait=10s`, options);
    if (ok) return JSON.parse(text).token;
  }
}

const opened = await call("POST", `sessions?ttl=${ttl}ms`);
const session = JSON.parse(opened.text).id;
keepAlive(session, opened.sent);
await register(session);
console.log("registered");
follow();
await editConfig();
console.log(`leading with fencing token ${await campaign(session)}`);
