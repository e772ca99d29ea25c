/**
 * holdfast with default options, unless it is to wait longer. Reads prefer replicas where the way names some, or none
 * could be stale.
 */

import { postgres } from "../../../../adapters/connectors/postgres/mod.ts";
import { createHoldfast, type HoldfastOptions } from "../../../../mod.ts";
import type { Target } from "../ways.ts";
import { type Connect, INSERT, SELECT } from "./application.ts";

/** Too frequent to read. */
const UNTOLD: ReadonlySet<string> = new Set(["probe", "pool", "connection", "vitals"]);

const LONGER_WAIT = { buffer: { windowMs: 60_000 }, execution: { timeout: { queryMs: 61_000 } } };

export const connect: Connect = (target, tell, { waitsLonger }) => {
  const db = createHoldfast({ ...optionsFor(target), ...waitsLonger ? LONGER_WAIT : {} });
  db.on("*", (event) => {
    const { type, at: _, ...facts } = event;
    if (!UNTOLD.has(type)) tell(`${type} ${JSON.stringify(facts)}`);
  });
  return (bookmark) => {
    const session = db.session({ bookmark });
    return {
      write: (key) => session.query(INSERT, [key]),
      read: async (key) =>
        (await session.query<{ found: boolean; onReplica: boolean }>(SELECT, [key])).rows[0],
      bookmark: () => session.bookmark(),
    };
  };
};

function optionsFor(target: Target): HoldfastOptions {
  const readPreference = "secondaryPreferred";
  switch (target.kind) {
    case "nodes": {
      const endpoints = Object.entries(target.urls)
        .map(([id, url]) => ({ id, connector: postgres(url) }));
      return { endpoints, readPreference };
    }
    case "hosts":
      return { endpoints: [{ id: "all", connector: postgres(target.url) }] };
    case "split":
      return {
        endpoints: [
          { id: "writer", connector: postgres(target.writer) },
          { id: "reader", connector: postgres(target.reader), role: "readOnly" },
        ],
        readPreference,
      };
  }
}
