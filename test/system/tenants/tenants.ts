/** Tables under row-level security, and every way to reach them. */

import { afterAll, beforeAll } from "vitest";
import { neon } from "../../../adapters/connectors/neon/mod.ts";
import { postgresJs } from "../../../adapters/connectors/postgres-js/mod.ts";
import { postgres } from "../../../adapters/connectors/postgres/mod.ts";
import {
  type Connector,
  createHoldfast,
  type Holdfast,
  type HoldfastOptions,
  type SessionOptions,
} from "../../../mod.ts";
import {
  type Cluster,
  ORDINARY,
  startCluster,
  startPooler,
  whyNoCluster,
  whyNoPooler,
} from "../../support/cluster/mod.ts";
import * as hyperdrive from "../../adapters/connectors/postgres/hyperdrive/double.ts";
import * as neonDouble from "../../adapters/connectors/neon/double.ts";

export const missing: string | undefined = whyNoCluster() ?? whyNoPooler();
if (missing) console.error(missing);

export const TENANTS = 50;

/** The login sees every row of `doc`, so a statement that has lost its role shows. */
const SCHEMA = `
create role member; create role stranger; grant member to ${ORDINARY};
create function tenant() returns text language sql stable
  as $$ select nullif(current_setting('app.tenant', true), '') $$;
create table doc (tenant text, n int);
insert into doc select 't' || t, n from generate_series(0, ${
  TENANTS - 1
}) t, generate_series(1, 2) n;
alter table doc enable row level security;
create policy own on doc using (tenant = tenant() or current_user <> 'member');
create table entry (
  note text unique deferrable initially deferred, tenant text default tenant(), who text default current_user, data jsonb
);
create procedure add(note text, commits bool) language plpgsql
  as $$ begin if commits then commit; end if; insert into entry values (note); end $$;
create schema north; create schema "so,""uth";
create table north.item as select 7 as code;
create table "so,""uth".item as select '007' as code, true as more;
grant usage on schema north, "so,""uth" to public;
grant all on doc, entry, north.item, "so,""uth".item to public`;

export const WHO =
  "select current_user::text as role, nullif(current_setting('app.tenant', true), '') as tenant";
export const NOBODY: readonly object[] = [{ role: ORDINARY, tenant: null }];

export function as(tenant: string): SessionOptions {
  return { role: "member", settings: { "app.tenant": tenant } };
}

export const WAYS = ["direct", "PgBouncer", "Hyperdrive", "postgres-js", "neon"] as const;
export type Way = typeof WAYS[number];

export interface Tenants {
  cluster: Cluster;
  neon: neonDouble.Double;
  hyperdrive: hyperdrive.Double;
  poolerUrl: string;
  connector(way: Way): Connector;
  open(way: Way, options?: Partial<HoldfastOptions>): Holdfast;
}

/** Starts the servers for a `describe`. */
export function tenants(replicas = 0): Tenants {
  const stack = new AsyncDisposableStack();
  const connectors: Record<Way, () => Connector> = {
    direct: () => postgres(all.cluster.primary.url()),
    PgBouncer: () => postgres(all.poolerUrl),
    Hyperdrive: () => postgres({ hyperdrive: all.hyperdrive.binding(), cached: true }),
    "postgres-js": () => postgresJs(all.cluster.primary.url()),
    neon: () => neon(all.neon.options()),
  };
  const all = {
    connector: (way) => connectors[way](),
    open: (way, options) =>
      createHoldfast({
        endpoints: [{ id: "a", role: "primary", connector: connectors[way]() }],
        alerts: false,
        requireTenant: [], // a call that has lost its session shows the login's rows
        ...options,
      }),
  } as Tenants;
  beforeAll(async () => {
    const cluster = all.cluster = stack.use(await startCluster({ replicas }));
    await cluster.primary.query(SCHEMA);
    await cluster.waitCaughtUp();
    const settings = { server_login_retry: 0 };
    all.poolerUrl = stack.use(
      await startPooler(cluster, { mode: "transaction", prepared: 100, settings }),
    ).url();
    all.hyperdrive = stack.use(await hyperdrive.startDouble(cluster.primary.port));
    all.neon = stack.adopt(
      await neonDouble.startDouble(cluster.primary.port),
      (one) => one.close(),
    );
  });
  afterAll(() => stack.disposeAsync());
  return all;
}
