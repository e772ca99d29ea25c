/** The replica that serves the reads dies or freezes. The first read meets the fault, and the second follows it. */

import { newKey, type Outcome } from "../application.ts";
import type { Server } from "../databases.ts";
import { inAll, type Row } from "../row.ts";

type Action = (replica: Server) => Promise<void> | void;

const ON_PRIMARY = { server: "primary", rows: 0 } as const;

function lostReplica(title: string, strike: Action, heal: Action): Row<readonly Outcome[]> {
  return {
    title,
    options: { readPreference: "secondaryPreferred" },
    holds: [ON_PRIMARY, ON_PRIMARY],
    limits: [],
    async play({ cells, databases }) {
      await inAll(databases, ({ replica }) => strike(replica));
      try {
        return await inAll(cells, async (cell) => [
          await cell.call({ read: newKey() }),
          await cell.call({ read: newKey() }),
        ]);
      } finally {
        await inAll(databases, ({ replica }) => heal(replica));
      }
    },
  };
}

export const deadReplica: Row = lostReplica(
  "leaves a dead replica",
  (replica) => replica.stop(),
  (replica) => replica.start(),
);

export const frozenReplica: Row = lostReplica(
  "leaves a frozen replica",
  (replica) => replica.freeze(),
  (replica) => replica.thaw(),
);
