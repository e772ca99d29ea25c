/**
 * Support for Hyperdrive, Cloudflare's transaction pooler with a query cache. Hyperdrive handles the login near the
 * Worker, and any server session may run the next statement.
 *
 * Reads are cached for 60 s, plus 15 s of stale-while-revalidate, unless they name a volatile or stable function
 * (developers.cloudflare.com/hyperdrive/concepts/query-caching). Functions are matched by name, so user-defined ones
 * are not recognised. Writes do not invalidate the cache.
 *
 * @module
 */

import type { ConnectorProblem } from "../../../../src/ports/connector.ts";
import type { ServerAddress } from "../../../../src/ports/server-address.ts";
import { clientFailure } from "../protocol/failure.ts";
import { builtinModule } from "../../runtimes/async-local.ts";
import { quietly } from "../../../../src/model/quietly.ts";
import { warnOnce } from "../protocol/warn-once.ts";

/** The part of a Hyperdrive binding that holdfast uses. */
export interface HyperdriveBinding {
  /** The URL of Hyperdrive's proxy, with its credentials. */
  readonly connectionString: string;
}

/** A Hyperdrive binding, and whether its query cache is on (`cached`), which the binding itself does not expose. */
export interface HyperdriveTarget {
  /** `undefined` if Hyperdrive's address was given as a URL or a host. */
  readonly binding: HyperdriveBinding | undefined;
  readonly cached: boolean;
  /** A second binding, with caching disabled. */
  readonly fresh: HyperdriveBinding | undefined;
}

/**
 * Distinguishes a binding from options with a `connectionString`. Only tests that the fields exist, because reading a
 * binding's field throws in a Worker's global scope.
 */
export function isBinding(value: unknown): value is HyperdriveBinding {
  return typeof value === "object" && value !== null && "connectionString" in value &&
    "connect" in value;
}

/**
 * Whether this is the host name of a Hyperdrive binding. workerd generates that name for each isolate. It works in
 * every request and Durable Object of that isolate, and nowhere else (workerd's `api/hyperdrive.c++`).
 */
export function isHyperdriveHost(host: string): boolean {
  return host.endsWith(".hyperdrive.local");
}

/**
 * Percent-encodes the password in a binding's `connectionString`, which workerd leaves unencoded. Local development
 * uses the database's real password, which may contain `#`, `/` or `?`. Other URLs, and passwords that look encoded,
 * are returned unchanged.
 */
export function withEscapedPassword(text: string): string {
  const [, before = "", password = "", after = ""] =
    /^(postgres(?:ql)?:\/\/[^:/]*:)(.*)(@[\w-]+\.hyperdrive\.local:\d+\/.*)$/s.exec(text) ?? [];
  if (!/[#/?]|%(?![\da-f]{2})/i.test(password)) return text;
  return before + password.replaceAll(/[#/?%@]/g, (sign) => encodeURIComponent(sign)) + after;
}

/** Options that conflict with a binding, because Hyperdrive determines the address, credentials, TLS and socket. */
const PROVIDED_BY_BINDING = [
  "url",
  "connectionString",
  "host",
  "port",
  "database",
  "user",
  "password",
  "credentials",
  "tls",
  "tlsNegotiation",
  "keepAliveMs",
] as const;

/** Options that set session state at login, which Hyperdrive resets after every transaction. */
const SESSION_OPTIONS = ["connection", "statementTimeoutMs"] as const;

type Name = typeof PROVIDED_BY_BINDING[number] | typeof SESSION_OPTIONS[number];
type Options = Readonly<Partial<Record<Name | "hyperdrive" | "cached" | "fresh", unknown>>>;

/**
 * Lists the options that conflict with Hyperdrive, or that need Hyperdrive and are given without it. If Hyperdrive is
 * given by its address instead of a binding, all connection options are accepted. The binding's fields are not read,
 * because they are readable only during a request.
 */
export function bindingProblems(options: Options, isHyperdrive: boolean): ConnectorProblem[] {
  if (!isHyperdrive) {
    return (["cached", "fresh"] as const).filter((path) => options[path] !== undefined)
      .map((path) => ({ path, value: "one", allowed: "no value without hyperdrive" }));
  }
  const beside = (allowed: string) => (path: Name): ConnectorProblem[] =>
    options[path] === undefined || options.hyperdrive === undefined
      ? []
      : [{ path, value: "one", allowed }];
  const isConflict = options.fresh !== undefined && options.cached === false;
  return [
    ...(isConflict
      ? [{ path: "cached", value: "false", allowed: "true or no value with fresh" }]
      : []),
    ...PROVIDED_BY_BINDING.flatMap(beside("no value with hyperdrive. The binding provides it")),
    ...SESSION_OPTIONS.flatMap(
      beside("no value with hyperdrive. Use alter role … set …"),
    ),
  ];
}

/** Warns once per process if the options do not state whether Hyperdrive's cache is on. */
export function warnOfCache({ cached, fresh }: Options): void {
  if ((cached ?? fresh) !== undefined) return;
  warnOnce(
    "the options do not say whether this Hyperdrive has its query cache on. If it has, reads " +
      "that must be fresh may return data up to 75 seconds old: the cache cannot be bypassed reliably. " +
      "Use a binding with its cache off (wrangler hyperdrive update <id> --caching-disabled true) and set cached: false, " +
      "or pass such a binding as fresh. " +
      "cached: true only silences this warning.",
  );
}

/** The binding's current connection string, as a valid URL. Throws a `Failure` if it cannot be read. */
export function urlOfBinding(binding: HyperdriveBinding): string {
  // The binding was read outside a request, or belongs to another request.
  const text: unknown = quietly(() => binding.connectionString);
  if (typeof text !== "string") throw unusableBinding();
  return withEscapedPassword(text);
}

/** The failure for a binding without a PostgreSQL connection string. */
export function unusableBinding(): Error {
  return clientFailure(
    "The Hyperdrive binding has no connectionString for PostgreSQL: give env.HYPERDRIVE of wrangler's [[hyperdrive]]",
    "OPTION",
    "connecting",
    "broken",
  );
}

/**
 * Appends a comment that names volatile functions, so that Hyperdrive does not cache the result. The caller must also
 * send the statement unnamed. This is best effort: Cloudflare guarantees a cache bypass only if the statement really
 * calls a volatile function, as the health checks do.
 */
export function uncacheable(text: string): string {
  // On a line of its own: the text may end in a comment.
  return `${text}\n/* now() random() */`;
}

/** What a store knows a binding by: its name in `env`, because its host name differs in each isolate. */
export function addressOfBinding(binding: object | undefined): ServerAddress | undefined {
  const env = binding && builtinModule<{ env?: object }>("cloudflare:workers")?.env;
  const [name] = Object.entries(env ?? {}).find(([, value]) => value === binding) ?? [];
  return name === undefined ? undefined : { hosts: [`env.${name}`] };
}
