/** What `fetch` throws, in the words of each place. */

import { runInNewContext } from "node:vm";
import { expect, test } from "vitest";
import { neon } from "../../../../adapters/connectors/neon/mod.ts";
import { planetscale } from "../../../../adapters/connectors/planetscale/mod.ts";
import { remote } from "../../../../adapters/connectors/remote/mod.ts";
import { failing, LIMIT, said } from "./outcome.ts";

const URL = "postgres://app:pw@ep-double.neon.tech/shop";

test.each<readonly [string, unknown, string]>([
  ["workerd", new Error("Network connection lost."), "disconnected endpoint unknown"],
  [
    "workerd, I/O of another request",
    new Error("Cannot perform I/O on behalf of a different request."),
    "statement client unknown",
  ],
  [
    "workerd, no subrequest left",
    new Error(
      "Too many subrequests by single Worker invocation. To configure this limit, refer to https://secret/#limits",
    ),
    "exhausted client no",
  ],
  [
    "workerd, too many open connections",
    new Error("Response closed due to connection limit"),
    "disconnected client unknown",
  ],
  [
    "Deno, refused",
    new TypeError(
      "error sending request for url (http://secret/): client error (Connect): tcp connect error: Connection refused (os error 111)",
    ),
    "unavailable endpoint no",
  ],
  [
    "Deno, connection closed",
    new TypeError(
      "error sending request for url (http://secret/): client error (SendRequest): connection closed",
    ),
    "disconnected endpoint unknown",
  ],
  [
    "Bun, refused",
    Object.assign(new TypeError("Unable to connect"), { code: "ConnectionRefused" }),
    "unavailable endpoint no",
  ],
  [
    "Bun, connection closed",
    Object.assign(new TypeError("closed"), { code: "ECONNRESET" }),
    "disconnected endpoint unknown",
  ],
  [
    "Node, connection closed",
    new TypeError("fetch failed", {
      cause: Object.assign(new Error("other side closed"), { code: "UND_ERR_SOCKET" }),
    }),
    "disconnected endpoint unknown",
  ],
  [
    "Node, certificate error",
    new TypeError("fetch failed", {
      cause: Object.assign(new Error("expired"), { code: "CERT_HAS_EXPIRED" }),
    }),
    "misconfigured endpoint no",
  ],
  ["a value that is not an Error", "nothing", "disconnected endpoint unknown"],
])("classifies an error thrown by fetch: %s", async (_, thrown, outcome) => {
  const connector = neon({ url: URL, fetch: () => Promise.reject(thrown as Error) });
  const failure = await failing(await connector.connect(LIMIT));
  expect(said(failure)).toBe(outcome);
  expect(failure.message).not.toContain("secret");
});

function coded(message: string, code?: string, more: object = {}): Error {
  return Object.assign(new Error(message), { code, ...more });
}

function failed(cause: Error): Error {
  return new TypeError("fetch failed", { cause });
}

const TIMED_OUT = coded("connect ETIMEDOUT 192.0.2.1:443", "ETIMEDOUT", { syscall: "connect" });

// Those of Deno 2.9, Bun 1.4, undici and Node's handshakes were measured, with a full backlog and with broken TLS servers.
test.each<readonly [string, unknown, string]>([
  [
    "undici's timeout",
    failed(coded("Connect Timeout Error", "UND_ERR_CONNECT_TIMEOUT")),
    "connecting",
  ],
  ["Node's timeout", failed(TIMED_OUT), "connecting"],
  [
    "Node's timeout of several addresses",
    failed(Object.assign(new AggregateError([TIMED_OUT], ""), { code: "ETIMEDOUT" })),
    "connecting",
  ],
  ["Node's DNS", failed(coded("getaddrinfo EBUSY db", "EBUSY")), "connecting"],
  [
    "Node's handshake, closed",
    failed(
      coded(
        "Client network socket disconnected before secure TLS connection was established",
        "ECONNRESET",
      ),
    ),
    "connecting",
  ],
  [
    "Node's handshake, refused",
    failed(coded("", "ERR_SSL_SSL/TLS_ALERT_HANDSHAKE_FAILURE")),
    "connecting",
  ],
  ["Node's incomplete chain", failed(coded("", "UNABLE_TO_VERIFY_LEAF_SIGNATURE")), "connecting"],
  [
    "Deno's timeout",
    failed(coded("client error (Connect): tcp connect error: Connection timed out (os error 110)")),
    "connecting",
  ],
  [
    "Bun's timeout",
    coded("ETIMEDOUT: Unable to connect.", "ETIMEDOUT", { syscall: "connect" }),
    "connecting",
  ],
  ["Bun's handshake", coded("EPROTO: The TLS handshake failed.", "EPROTO"), "connecting"],
  ["a timeout of an open connection", failed(coded("read ETIMEDOUT", "ETIMEDOUT")), "sent"],
  ["a timeout of unknown phase", failed(coded("", "ETIMEDOUT")), "sent"],
  [
    "a damaged TLS record",
    failed(coded("", "ERR_SSL_DECRYPTION_FAILED_OR_BAD_RECORD_MAC")),
    "sent",
  ],
  [
    "a lost route, from another realm",
    runInNewContext(
      'new TypeError("fetch failed", { cause: Object.assign(new Error("read EHOSTUNREACH"), { code: "EHOSTUNREACH" }) })',
    ),
    "sent",
  ],
])("every HTTP connector knows whether the request was sent: %s", async (_, thrown, phase) => {
  const fetch = (): Promise<never> => Promise.reject(thrown as Error);
  for (
    const connector of [
      neon({ url: URL, fetch }),
      remote({ url: "https://db.example/db", token: "hf_0123456789", fetch }),
      planetscale({ url: "mysql://app:pw@db.example/shop", fetch }),
    ]
  ) {
    const failure = await failing(await connector.connect(LIMIT));
    expect([connector.name, failure.phase]).toEqual([connector.name, phase]);
  }
});
