/**
 * A stand-in for PlanetScale's HTTP API that knows only the benchmark's statements. Unlike the tests' double, it needs
 * no MySQL.
 *
 * @module
 */

import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { json } from "node:stream/consumers";
import type { WireResult } from "../../test/adapters/connectors/planetscale/backend.ts";
import { ITEMS_UP_TO, listOf, oncePerSize } from "./data.ts";

const UTF8 = 255;
const BINARY = 63;
const ITEM_TYPES = {
  id: "INT32",
  name: "VARCHAR",
  price: "FLOAT64",
  active: "INT8",
  at: "DATETIME",
};

function replyOf(result: WireResult): string {
  const session = { signature: btoa("signed"), vitessSession: { autocommit: true } };
  return JSON.stringify({ session, result, timing: 0.001 });
}

function rowsReply(types: Readonly<Record<string, string>>, rows: readonly string[][]): string {
  return replyOf({
    fields: Object.entries(types).map(([name, type]) => ({
      name,
      type,
      charset: type === "VARCHAR" ? UTF8 : BINARY,
    })),
    rows: rows.map((values) => ({
      lengths: values.map(({ length }) => String(length)),
      values: btoa(values.join("")),
    })),
  });
}

function item(id: number): string[] {
  return [`${id}`, `name ${id}`, `${id / 8}`, `${id % 2}`, "2026-01-01 12:00:00"];
}

const itemsReply = oncePerSize((size) =>
  rowsReply(ITEM_TYPES, listOf(size, (index) => item(index + 1)))
);

function replyTo(query: string): string {
  if (query.startsWith(ITEMS_UP_TO)) return itemsReply(Number(query.slice(ITEMS_UP_TO.length)));
  if (query.startsWith("insert")) return replyOf({ rowsAffected: `${query.split("),(").length}` });
  // Any other statement is holdfast's check of the server's role.
  return rowsReply({ read_only: "INT8" }, [["0"]]);
}

/** Starts the stand-in on a free port. */
export async function startPlanetscale(): Promise<Disposable & { readonly url: string }> {
  // Only clients close idle connections: the server could close one just as it is reused.
  const server = createServer({ keepAliveTimeout: 0 }, (request, response) => {
    json(request).then((body) => {
      const { query = "" } = body as { readonly query?: string };
      response.setHeader("content-type", "application/json").end(replyTo(query));
    }).catch(() => response.destroy());
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  return {
    url: `http://user:password@127.0.0.1:${(server.address() as AddressInfo).port}`,
    [Symbol.dispose]: () => server.close().closeAllConnections(),
  };
}
