/**
 * holdfast with default options. Reads prefer replicas where the way names some, or none could be stale.
 */

import { postgres } from "../../../../adapters/connectors/postgres/mod.ts";
import { createHoldfast, type Holdfast } from "../../../../mod.ts";
import type { Target } from "../ways.ts";
import { type Connect, INSERT, SELECT } from "./application.ts";

/** Too frequent to read. */
const UNTOLD: ReadonlySet<string> = new Set(["probe", "pool", "connection", "vitals"]);

export const connect: Connect = (target, tell) => {
  const db = create(target);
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

function create(target: Target): Holdfast {
  const readPreference = "secondaryPreferred";
  switch (target.kind) {
    case "nodes": {
      const endpoints = Object.entries(target.urls)
        .map(([id, url]) => ({ id, connector: postgres(url) }));
      return createHoldfast({ endpoints, readPreference });
    }
    case "hosts":
      return createHoldfast({ endpoints: [{ id: "all", connector: postgres(target.url) }] });
    case "split":
      return createHoldfast({
        endpoints: [
          { id: "writer", connector: postgres(target.writer) },
          { id: "reader", connector: postgres(target.reader), role: "readOnly" },
        ],
        readPreference,
      });
  }
}
