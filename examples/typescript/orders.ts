// A client whose types are generated from Arion's OpenAPI description, with failover and retries.
// With a onebox running:
//
//   npm ci && npm run build && node orders.js http://127.0.0.1:34801 http://127.0.0.1:34802

import { randomUUID } from "node:crypto";
import { setTimeout as sleep } from "node:timers/promises";
import createClient from "openapi-fetch";
import type { components, paths } from "./arion.js";

const timeoutMs = 30_000;
const attemptMs = 10_000;
// These errors are stored under the Idempotency-Key, so they settle earlier attempts too.
const verdicts: components["schemas"]["ErrorCode"][] = ["precondition_failed", "no_record", "not_updated", "not_a_number"];

/** Returns a fetch that repeats a request on the next server, under one Idempotency-Key. */
function withRetries(servers: string[]): (request: Request) => Promise<Response> {
  let current = 0;
  return async (request) => {
    const { pathname, search } = new URL(request.url);
    const { method, headers } = request;
    const body = request.body && (await request.arrayBuffer());
    headers.set("Idempotency-Key", headers.get("Idempotency-Key") ?? randomUUID());
    const deadline = Date.now() + timeoutMs;
    let inDoubt = false;
    let cause: unknown;
    for (let pauseMs = 10; Date.now() < deadline; pauseMs = Math.min(2 * pauseMs, 1000)) {
      const server = current;
      try {
        const signal = AbortSignal.timeout(attemptMs);
        const response = await fetch(servers[server] + pathname + search, { method, headers, body, signal });
        const text = await response.clone().text(); // the body can be lost too
        const transient = [429, 503, 504].includes(response.status);
        if (response.ok || (!transient && (!inDoubt || verdicts.includes(JSON.parse(text).code)))) {
          return response;
        }
        cause = text;
        inDoubt ||= response.status === 504;
        if (!transient) {
          break;
        }
      } catch (error) {
        cause = error;
        inDoubt = true;
      }
      current = (server + 1) % servers.length;
      await sleep(pauseMs * Math.random());
    }
    throw new Error(inDoubt ? "the outcome is unknown" : "no server has carried out the request", { cause });
  };
}

/** Returns the data of an answer. The status 207 means that a part of the request has failed. */
function dataOf<T>({ data, error, response }: { data?: T; error?: unknown; response: Response }): T {
  if (data === undefined || response.status === 207) {
    throw new Error(JSON.stringify(error ?? data));
  }
  return data;
}

const servers = process.argv.slice(2);
if (servers.length === 0) {
  throw new Error("give the URLs of some replica servers");
}
const arion = createClient<paths>({ baseUrl: `${servers[0]}/api/v1`, fetch: withRetries(servers) });
const path = { table: "temp" };
const order = { hash_key: "customer:17", sort_key: "order/1042" };

dataOf(await arion.POST("/tables/{table}/batch", {
  params: { path },
  body: { operations: [{ op: "put", ...order, document: { status: "open", total: 250 } }] },
}));
dataOf(await arion.POST("/tables/{table}/record/update", {
  params: { path },
  body: { ...order, set: "total += ?", args: [50], return: true },
}));

// The body of a single record is its raw value. By default, openapi-fetch would store "Ada" with its quotes,
// and would fail to parse a value that is not JSON. Such calls therefore need bodySerializer and parseAs.
const name = { path, query: { hash_key: order.hash_key, sort_key: "name" } };
const put = await arion.PUT("/tables/{table}/record", { params: name, body: "Ada", bodySerializer: (body) => body });
if (put.error) {
  throw new Error(JSON.stringify(put.error));
}
console.log("name", dataOf(await arion.GET("/tables/{table}/record", { params: name, parseAs: "text" })));

let cursor: string | undefined;
do {
  const page: components["schemas"]["Page"] = dataOf(await arion.POST("/tables/{table}/query", {
    params: { path, query: { documents: true } },
    body: { hash_key: order.hash_key, where: "total > ?", args: [100], cursor },
  }));
  for (const record of page.records) {
    console.log(record.sort_key, JSON.stringify(record.document));
  }
  cursor = page.cursor;
} while (cursor);
