/**
 * The one who carries out a failover dies in the middle of it.
 */

import { setTimeout as sleep } from "node:timers/promises";
import { whole } from "../../simulation/faults.ts";
import type { Client } from "../client.ts";
import type { Fault } from "./fault.ts";

/** No failover tells more events before it is done. */
const MOST_EVENTS = 6;

/** The primary dies, and with it every client that gets far enough; one of them must survive. */
export const killCoordinator: Fault = {
  name: "SIGKILL primary and coordinator",
  play: async ({ clients, random, say }, { node }) => {
    const spared = whole(random, 0, clients.length - 1);
    for (const [i, client] of clients.entries()) {
      if (i !== spared) await client.tell({ do: "dieAt", events: whole(random, 0, MOST_EVENTS) });
    }
    await node.kill();
    await sleep(whole(random, 1_000, 3_000));
    for (const client of clients) {
      if (await staysAlive(client)) continue;
      say(`${client.name} died while it failed over`);
      await client.start();
    }
  },
};

/** Calls its death off. A slow failover may get to that event just then. */
async function staysAlive(client: Client): Promise<boolean> {
  try {
    if (client.alive) await client.tell({ do: "dieAt", events: null });
  } catch (error) {
    if (client.alive) throw error;
  }
  return client.alive;
}
