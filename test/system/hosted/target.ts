/** Reads from the environment which database to check, and with which connectors. Nothing here connects. */

import {
  isPoolerAddress,
  NEON_HOST,
  PLANETSCALE_HOST,
} from "../../../adapters/connectors/neon/hosts.ts";
import { neon } from "../../../adapters/connectors/neon/mod.ts";
import { planetscale } from "../../../adapters/connectors/planetscale/mod.ts";
import { readConnectionString } from "../../../adapters/shared/postgres/config/connection-string.ts";
import { postgres } from "../../../adapters/connectors/postgres/mod.ts";
import { isLoopback } from "../../../adapters/shared/web/loopback.ts";
import type { Connector, ConnectorProblem } from "../../../src/ports/connector.ts";
import type { Assumptions } from "./assumptions/assumption.ts";
import { neonAssumptions } from "./assumptions/neon.ts";
import { planetscaleAssumptions } from "./assumptions/planetscale.ts";
import { POSTGRES_ASSUMPTIONS } from "./assumptions/postgres.ts";

/** One connector to the database. */
export interface Route {
  readonly connector: Connector;
  /** The same kind of connector to a local port, without the user's credentials. */
  readonly toLocalPort: (port: number) => Connector;
  readonly assumptions: Assumptions;
  /** The same kind of connector to a replica, if the user has named one. */
  readonly replica?: Connector | undefined;
}

export interface Login {
  readonly user: string;
  readonly password: string;
}

export interface Target {
  /** For the row, which is meant to be published: it never contains the host. */
  readonly service: string;
  readonly isLocal: boolean;
  /** Of each URL. */
  readonly logins: readonly Login[];
  readonly routes: readonly Route[];
}

/** Its message never quotes the URL. */
export class UsageError extends Error {}

const EXAMPLE = "a URL like postgres://user:password@host/database";

const SERVICES: readonly (readonly [host: RegExp, name: string])[] = [
  [NEON_HOST, "Neon"],
  [PLANETSCALE_HOST, "PlanetScale Postgres"],
  [/\.pooler\.supabase\.com$/i, "Supabase with Supavisor"],
  [/\.supabase\.co$/i, "Supabase"],
  [/\.proxy-.*\.rds\.amazonaws\.com$/i, "RDS Proxy"],
  [/\.rds\.amazonaws\.com$/i, "RDS or Aurora"],
  [/\.database\.azure\.com$/i, "Azure"],
];

/** The variables that name one server. */
interface Variables {
  readonly url: string;
  readonly sqlUrl: string;
}

const OF_PRIMARY = { url: "HOLDFAST_HOSTED_URL", sqlUrl: "HOLDFAST_HOSTED_SQL_URL" };
const OF_REPLICA = {
  url: "HOLDFAST_HOSTED_REPLICA_URL",
  sqlUrl: "HOLDFAST_HOSTED_REPLICA_SQL_URL",
};

/** `names` selects connectors; if it is empty, all that can reach the database are used. */
export function readTarget(env: NodeJS.ProcessEnv, names: readonly string[]): Target {
  const target = readServer(env, OF_PRIMARY);
  if (!target) throw new UsageError("HOLDFAST_HOSTED_URL is not set, so nothing was checked.");
  const known = target.routes.map(({ connector }) => connector.name);
  if (names.some((name) => !known.includes(name))) {
    throw new UsageError(`With this URL an argument can only be ${known.join(" or ")}.`);
  }
  const routes = target.routes.filter(({ connector }) =>
    names.length === 0 || names.includes(connector.name)
  );
  refuseProblems(routes.flatMap(({ connector }) => connector.problems ?? []), OF_PRIMARY);
  const replica = readServer(env, OF_REPLICA);
  if (!replica) return { ...target, routes };
  return {
    ...target,
    logins: [...target.logins, ...replica.logins],
    routes: routes.map((route) => ({ ...route, replica: connectorLike(route, replica) })),
  };
}

function readServer(env: NodeJS.ProcessEnv, variables: Variables): Target | undefined {
  const url = env[variables.url]?.trim();
  if (!url) return undefined;
  return /^(?:mysql|https?):/i.test(url)
    ? mysqlTarget(url, variables)
    : postgresTarget(url, env[variables.sqlUrl], variables);
}

function connectorLike({ connector: { name } }: Route, replica: Target): Connector {
  const connector = replica.routes.find((route) => route.connector.name === name)?.connector;
  if (!connector) {
    const advice = name === "neon" ? ` Set ${OF_REPLICA.sqlUrl}.` : "";
    throw new UsageError(`holdfast/${name} cannot reach ${OF_REPLICA.url}.${advice}`);
  }
  refuseProblems(connector.problems ?? [], OF_REPLICA);
  return connector;
}

function refuseProblems(problems: readonly ConnectorProblem[], variables: Variables): void {
  const lines = problems.map(({ path, value, allowed }) => {
    const variable = path === "sqlUrl" ? variables.sqlUrl : variables.url;
    return `${variable} is invalid (${path}: ${String(value)}). Expected: ${allowed}.`;
  });
  if (lines.length > 0) throw new UsageError(lines.join("\n"));
}

function mysqlTarget(url: string, variables: Variables): Target {
  const connector = planetscale(url);
  refuseProblems(connector.problems, variables);
  const { protocol, hostname, username, password } = new URL(url);
  const isLocal = isLoopback(hostname);
  if (protocol === "http:" && !isLocal) {
    throw new UsageError(`${variables.url} would send its password unencrypted. Use mysql://.`);
  }
  return {
    service: PLANETSCALE_HOST.test(hostname) ? "PlanetScale" : "PlanetScale's API",
    isLocal,
    logins: [{ user: decodeURIComponent(username), password: decodeURIComponent(password) }],
    routes: [{
      connector,
      toLocalPort: (port) => planetscale(`http://nobody:none@127.0.0.1:${port}`),
      assumptions: planetscaleAssumptions(url),
    }],
  };
}

function postgresTarget(url: string, sqlUrl: string | undefined, variables: Variables): Target {
  const problems: ConnectorProblem[] = [];
  const parts = readConnectionString(url, EXAMPLE, problems);
  refuseProblems(problems, variables);
  const { host, port, user, options, password = "" } = Object.fromEntries(parts ?? []);
  // The driver's defaults would lead to a database that nobody has named.
  if (!host || !user) {
    throw new UsageError(`${variables.url} needs a host and a user: ${EXAMPLE}.`);
  }
  const routes: Route[] = [{
    connector: postgres(url),
    toLocalPort: (port) => postgres(`postgres://nobody:none@127.0.0.1:${port}/none`),
    assumptions: POSTGRES_ASSUMPTIONS,
  }];
  if (sqlUrl || NEON_HOST.test(host) || PLANETSCALE_HOST.test(host)) {
    routes.push(neonRoute(url, sqlUrl));
  }
  const name = SERVICES.find(([pattern]) => pattern.test(host))?.[1] ?? "PostgreSQL";
  const isPooled = isPoolerAddress({ host, port: Number(port), options });
  const isLocal = isLoopback(URL.parse(sqlUrl ?? "")?.hostname ?? host);
  return {
    service: isPooled ? `${name}, pooled` : name,
    isLocal,
    logins: [{ user, password }],
    routes,
  };
}

function neonRoute(url: string, sqlUrl: string | undefined): Route {
  const options = sqlUrl ? { url, sqlUrl } : { url };
  return {
    connector: neon(options),
    toLocalPort: (port) =>
      neon({
        url: "postgres://nobody:none@127.0.0.1/none",
        sqlUrl: `http://127.0.0.1:${port}/sql`,
      }),
    assumptions: neonAssumptions(options),
  };
}
