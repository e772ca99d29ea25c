/**
 * holdfast's entries for PlanetScale, beside PlanetScale's driver.
 *
 * @module
 */

import type { Client } from "@planetscale/database";
import { insertEntries, overHoldfast, readItems, type Statements } from "../clients.ts";
import { ITEMS_UP_TO } from "../data.ts";
import {
  type Feature,
  type Operation,
  overClients,
  type Servers,
  USUAL_SIZES,
} from "../feature.ts";

function overClient(client: Pick<Client, "execute">): Statements {
  return {
    read: async (text, values) => (await client.execute(text, values)).rows,
    write: async (text, values) => (await client.execute(text, values)).rowsAffected,
  };
}

async function openDriver({ planetscaleUrl: url }: Servers): Promise<Statements> {
  const { Client } = await import("@planetscale/database");
  return overClient(new Client({ url }));
}

async function openDropIn({ planetscaleUrl: url }: Servers): Promise<Statements> {
  const { Client } = await import("../../../adapters/integrations/compat/planetscale/mod.ts");
  return overClient(new Client({ url }));
}

async function openConnector({ planetscaleUrl }: Servers): Promise<Statements> {
  const { connect } = await import("../../../adapters/connectors/planetscale/mod.ts");
  return overHoldfast(connect(planetscaleUrl));
}

const read = (client: Statements): Operation => readItems(client, `${ITEMS_UP_TO} ?`);
const insert = (client: Statements): Operation => insertEntries(client, () => "?");

const SHARED = { rival: "PlanetScale", sizes: USUAL_SIZES };

export const PLANETSCALE_FEATURES: readonly Feature[] = [
  {
    ...SHARED,
    title: "holdfast/planetscale: read",
    open: overClients(read, openConnector, openDriver),
  },
  { ...SHARED, title: "compat/planetscale: read", open: overClients(read, openDropIn, openDriver) },
  {
    ...SHARED,
    title: "compat/planetscale: insert",
    open: overClients(insert, openDropIn, openDriver),
  },
];
