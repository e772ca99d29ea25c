/**
 * An endpoint: one address of the database, with what the caller declared about it. What holdfast finds out
 * itself (the present role, the circuit) is in the topology (`topology.ts`), never here.
 *
 * @module
 */

/** An endpoint's role in replication. */
export type Role = "primary" | "replica";

/**
 * What an endpoint may be used for, whatever its role.
 *
 * - `readWrite`: everything that its role allows
 * - `readOnly`: reads only; a failover never promotes it
 * - `writeOnly`: no plain reads; reads inside a transaction still run where the transaction runs
 */
export type Access = "readWrite" | "readOnly" | "writeOnly";

/** Labels of an endpoint, which the `tags` of a read preference match. `region` and `zone` are the usual keys. */
export type Tags = Readonly<Record<string, string>>;

/** A declared endpoint, after its options were checked and its role was normalised. */
export interface Endpoint {
  /** Its name in results, errors, events and commands. */
  readonly id: string;
  /** The declared role; `undefined`: holdfast finds it out. */
  readonly role: Role | undefined;
  /** Whether it was declared to take writes. */
  readonly access: Access;
  /** The endpoint's share of the load among its peers. 0: standby, used only when no other endpoint is left. */
  readonly weight: number;
  /** The labels by which a read preference can choose it. */
  readonly tags: Tags;
  /**
   * Whether `failover` may promote this endpoint's database. If not, a failover only switches the roles that
   * holdfast assumes.
   */
  readonly promotable: boolean;
  /**
   * `"session"`: the endpoint is behind a pooler that keeps one server session for each connection.
   * `undefined`: not declared.
   */
  readonly pooler?: "session";
  /** @internal Set if this is one of the hosts of a declared endpoint. */
  readonly host?: Host;
  /** @internal Its role comes from its place in a list of URLs, not from a declaration. */
  readonly isListed?: boolean;
}

/** @internal The key in an endpoint's options that sets `isListed`. */
export const LISTED: unique symbol = Symbol("listed");

/** @internal One of an endpoint's several hosts. */
export interface Host {
  /** The endpoint as it was declared. */
  readonly of: Endpoint;
  /** Such as `db-2:5432`. */
  readonly name: string;
  /** The kind of server that the endpoint stands for; `undefined`: any, and rather the primary. */
  readonly wanted: "primary" | "standby" | undefined;
  /** `target_session_attrs=read-write`: a host in read-only mode is left at once, as in libpq. */
  readonly needsWrites: boolean | undefined;
}

/** A host's id contains its endpoint's, so that an error or an event can be renamed without a client. */
const HOST = / \[host (.+)\]$/;

/** @internal The id of a host in the topology, in the shared state and in messages. */
export function hostId(endpoint: string, name: string): string {
  return `${endpoint} [host ${name}]`;
}

/** @internal The id that the application knows: of a host, its endpoint's. */
export function declaredId(id: string): string {
  return id.replace(HOST, "");
}

/** @internal The name in a host's id; `undefined`: it is an endpoint's id. */
export function hostNameOf(id: string): string | undefined {
  return HOST.exec(id)?.[1];
}

const PRIMARY_WORDS: ReadonlySet<string> = new Set(["primary", "master", "writer"]);

/** The words that options accept for a role. */
export type RoleName =
  | Role
  | "master"
  | "writer"
  | "slave"
  | "secondary"
  | "standby"
  | "reader"
  | "readReplica"
  | "readOnly"
  | "writeOnly";

/** All accepted role words, for error messages. */
export const ROLE_WORDS: readonly RoleName[] = [
  "primary",
  "replica",
  "readOnly",
  "writeOnly",
  "master",
  "writer",
  "slave",
  "secondary",
  "standby",
  "reader",
  "readReplica",
];

/** Translates a role word to role and access; `undefined`: the word is unknown. */
export function parseRole(word: string): { role: Role; access: Access } | undefined {
  if (PRIMARY_WORDS.has(word)) return { role: "primary", access: "readWrite" };
  if (word === "readOnly") return { role: "replica", access: "readOnly" };
  if (word === "writeOnly") return { role: "primary", access: "writeOnly" };
  return ROLE_WORDS.includes(word as RoleName)
    ? { role: "replica", access: "readWrite" }
    : undefined;
}

/** The reason of a `circuit` event that only follows from the endpoint's `health` event. */
export const BECAUSE_DOWN = "it is down";

/** The shell command that makes `to` the primary; `undefined`: it cannot name one host of an endpoint. */
export function failoverCommand(from: string, to: string): string | undefined {
  const [source, target] = [declaredId(from), declaredId(to)];
  if (source === target) return undefined;
  return `npx holdfast failover ${shellWord(target)} --from ${shellWord(source)}`;
}

function shellWord(id: string): string {
  return /^[\w.:-]+$/.test(id) ? id : `'${id.replaceAll("'", "'\\''")}'`;
}
