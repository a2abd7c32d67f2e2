// One instance of a service. It registers itself, follows the others, edits a shared configuration, and campaigns.
//
// Usage: STORE=http://localhost:8080 TOKEN=SECRET node service.mjs NAME
import { createInterface } from "node:readline";
import { Readable } from "node:stream";
import { setTimeout as sleep } from "node:timers/promises";

const name = process.argv[2];
const ttl = 10_000;

// Throws unless the request succeeds, or has the tolerated status.
async function call(method, path, { body, headers, timeout = ttl / 4, tolerate } = {}) {
  headers = { Authorization: `Bearer ${process.env.TOKEN}`, ...headers };
  const signal = timeout ? AbortSignal.timeout(timeout) : undefined;
  const response = await fetch(`${process.env.STORE}/v1/${path}`, { method, body, headers, signal });
  if (!response.ok && response.status !== tolerate) throw new Error(await response.text());
  return response;
}

// Renews the session, and exits before it can expire, so that two instances never lead.
async function keepAlive(session, renewed) {
  while (performance.now() - renewed < ttl / 2) {
    const sent = performance.now();
    await call("POST", `sessions/${session}/renew`).then(() => (renewed = sent), () => {});
    await sleep(ttl / 10);
  }
  console.log("lost the session");
  process.exit(1);
}

// Reports the registered instances after each change. A new watch starts with all of them.
async function follow() {
  const { body } = await call("GET", "kv?prefix=services/&watch", { timeout: 0 });
  const instances = new Set();
  for await (const line of createInterface(Readable.fromWeb(body))) {
    if (!line.startsWith("data: ")) continue;
    const { event, key } = JSON.parse(line.slice("data: ".length));
    if (event === "chosen") instances.add(key);
    else if (event === "missed" && !key) instances.clear();
    else if (event === "erased" || event === "missed") instances.delete(key);
    console.log("instances:", [...instances].sort().join(" "));
  }
}

// Edits the configuration by compare-and-swap.
async function countStart() {
  for (;;) {
    const current = await call("GET", "kv/config", { tolerate: 404 });
    const config = current.ok ? await current.json() : { starts: 0 };
    const headers = current.ok ? { "If-Match": current.headers.get("ETag") } : { "If-None-Match": "*" };
    config.starts++;
    if ((await call("PUT", "kv/config", { body: JSON.stringify(config), headers, tolerate: 412 })).ok) return;
  }
}

// Returns the fencing token. The request is safe to repeat.
async function campaign(session) {
  for (;; await sleep(1000)) {
    const lock = call("POST", `locks/leader?session=${session}&wait=30s`, { body: name, timeout: 40_000 });
    const grant = await lock.then((response) => response.json()).catch(() => {});
    if (grant) return grant.token;
  }
}

const opened = performance.now();
const { id: session } = await (await call("POST", `sessions?ttl=${ttl}ms`)).json();
keepAlive(session, opened);
await call("PUT", `kv/services/${encodeURIComponent(name)}?session=${session}`, { body: "10.0.0.1:9000" });
await countStart();
campaign(session).then((token) => console.log(`leading with token ${token}`));
for (;; await sleep(1000)) await follow().catch(() => {});
