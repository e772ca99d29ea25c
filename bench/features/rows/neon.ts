/**
 * holdfast's entries for Neon, beside Neon's driver.
 *
 * @module
 */

import type * as NeonDriver from "@neondatabase/serverless";
import { insertEntries, overHoldfast, readItems, type Statements } from "../clients.ts";
import { type Feature, type Open, overClients, type Servers, USUAL_SIZES } from "../feature.ts";

type Driver = typeof NeonDriver;
export type NeonTag = NeonDriver.NeonQueryFunction<false, false>;

function tagOf({ neon, neonConfig }: Driver, servers: Servers): NeonTag {
  neonConfig.fetchEndpoint = servers.neon.sqlUrl;
  return neon(servers.neon.url);
}

export async function openNeonTag(servers: Servers): Promise<NeonTag> {
  return tagOf(await import("@neondatabase/serverless"), servers);
}

export async function openDropInTag(servers: Servers): Promise<NeonTag> {
  return tagOf(await import("../../../adapters/integrations/compat/neon/mod.ts") as never, servers);
}

function overTag(open: Open<NeonTag>): Open<Statements> {
  return async (servers) => {
    const sql = await open(servers);
    return {
      read: (text, values) => sql.query(text, values),
      write: async (text, values) =>
        (await sql.query(text, values, { fullResults: true })).rowCount,
    };
  };
}

async function openConnector({ neon }: Servers): Promise<Statements> {
  return overHoldfast((await import("../../../adapters/connectors/neon/mod.ts")).connect(neon));
}

function overPool({ Pool, neonConfig }: Driver, { neon }: Servers): Pick<Statements, "read"> {
  neonConfig.wsProxy = () => new URL(neon.webSocketUrl).host;
  neonConfig.useSecureWebSocket = false;
  const pool = new Pool({ connectionString: neon.url });
  return { read: async (text, values) => (await pool.query<object>(text, values)).rows };
}

async function openNeonPool(servers: Servers): Promise<Pick<Statements, "read">> {
  const driver = await import("@neondatabase/serverless");
  // Otherwise it sends a password, for which this server does not ask.
  driver.neonConfig.pipelineConnect = false;
  return overPool(driver, servers);
}

async function openDropInPool(servers: Servers): Promise<Pick<Statements, "read">> {
  const dropIn = await import("../../../adapters/integrations/compat/neon-serverless/mod.ts");
  return overPool(dropIn as never, servers);
}

export const NEON_FEATURES: readonly Feature[] = [
  {
    title: "holdfast/neon: read",
    rival: "Neon",
    sizes: USUAL_SIZES,
    open: overClients(readItems, openConnector, overTag(openNeonTag)),
  },
  {
    title: "compat/neon: read",
    rival: "Neon",
    sizes: USUAL_SIZES,
    open: overClients(readItems, overTag(openDropInTag), overTag(openNeonTag)),
  },
  {
    title: "compat/neon: insert",
    rival: "Neon",
    // Neon takes at most 32,767 parameters.
    sizes: [1, 800, 8_000],
    open: overClients(insertEntries, overTag(openDropInTag), overTag(openNeonTag)),
  },
  {
    title: "compat/neon-serverless: read",
    rival: "Neon's Pool",
    sizes: USUAL_SIZES,
    open: overClients(readItems, openDropInPool, openNeonPool),
  },
];
