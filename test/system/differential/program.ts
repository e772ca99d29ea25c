/**
 * A generated application, as data.
 *
 * @module
 */

import type { Comments } from "../../support/comments.ts";

/** `pool`: `holdfast/pg`. `methods`: `db.query`, `db.transaction`, `db.batch` and `db.reserve`. */
export const SURFACES = ["pool", "methods"] as const;
export type Surface = typeof SURFACES[number];

/**
 * `pooler`: PgBouncer in transaction mode. `replica`: holdfast reads from a replica that lags. `hedged`: it sends reads to
 * both the primary and a replica that does not lag. `pgpool`: pgpool-II sends reads to such a replica. `neon`:
 * `holdfast/neon` beside `@neondatabase/serverless`, over the stand-in for Neon's proxy.
 */
export const TOPOLOGIES = ["direct", "pooler", "replica", "hedged", "pgpool", "neon"] as const;
export type Topology = typeof TOPOLOGIES[number];

/** Whether the application connects to a proxy, which has its own connections to the servers. */
export function hasProxy(topology: Topology): boolean {
  return topology === "pooler" || topology === "pgpool" || topology === "neon";
}

export function hasReplica(topology: Topology): boolean {
  return topology === "replica" || topology === "hedged" || topology === "pgpool";
}

/** What is compared with `pg`, and how the database is reached. */
export interface Setting {
  readonly surface: Surface;
  readonly topology: Topology;
}

/** What the test knows about a statement. holdfast is never told. */
export type Trait =
  /** Its text shows that it leaves or needs state of the session. */
  | "session"
  /** With `session`: it only reads or ends such state. */
  | "leavesNothing"
  /** With `session`: that state is a setting, which `holdfast/pg` carries if it is set outside a transaction. */
  | "carried"
  /** It leaves state in the session through a function, view, trigger or policy. */
  | "hidden"
  /** It begins or ends a transaction or savepoint. */
  | "control"
  /** It sets something for its transaction. */
  | "local"
  /** It holds several statements, or none. */
  | "script"
  | "ddl"
  /** Its meaning is fixed when it is parsed or planned. */
  | "parsed"
  | "copy"
  | "currval"
  | "nextval"
  /** It changes rows or notifies. */
  | "writes"
  /** It takes a lock that makes reads wait. */
  | "blocksReads"
  /** Its result tells a replica from the primary. */
  | "server"
  /** Its result or effect depends on the order of concurrent statements. */
  | "ordered"
  /** Drivers differ in how they write one of its parameters. */
  | "converted";

/** Stands for a parameter in a text. */
export const HOLE = "¤";
/** A parameter that is another number in each run. The statement stores it once in the table `entry`. */
export const MARK: unique symbol = Symbol("mark");
/** A parameter that is 0, except in the slow runs of a burst. */
export const PAUSE: unique symbol = Symbol("pause");

/** A part of a statement, with one value for each `HOLE`. */
export interface Fragment {
  readonly text: string;
  readonly values: readonly unknown[];
  readonly traits: readonly Trait[];
  /** The statements that it was made of, to which it may shrink. */
  readonly simpler?: readonly Fragment[];
}

export interface Statement extends Fragment {
  /** `literals`: numbers and strings are written into the text. `cursor`: `pg-cursor`. The others are options of `pg`. */
  readonly form: "parameters" | "literals" | "named" | "extended" | "arrays" | "cursor";
}

/** Another session holds a lock during a statement, and does something if the statement waits for it. */
export interface Obstacle {
  readonly lock: string;
  /** `destroy`: the application destroys the client. Under a `limit` the statement is left to time out. */
  readonly action: "cancel" | "terminate" | "unlock" | "destroy";
}

/** Runs a statement `times` times, or until it fails. The obstacle is there for the last run. */
export interface Query {
  readonly kind: "query";
  readonly statement: Statement;
  readonly times: number;
  readonly obstacle: Obstacle | undefined;
}

/** The function of a transaction or savepoint. */
export interface Work {
  readonly steps: readonly (Query | Savepoints)[];
  /** It goes on after a failed statement. */
  readonly catches: boolean;
  readonly throws: boolean;
}

/** Savepoints that are begun without waiting for each other. Their errors are caught. */
export interface Savepoints {
  readonly kind: "savepoints";
  readonly works: readonly Work[];
}

export interface Characteristics {
  readonly isolation?: "serializable";
  readonly readOnly?: true;
}

/** The role and the settings of a session. */
export interface Tenant {
  readonly role?: string;
  readonly settings: Readonly<Record<string, string>>;
}

/** A client's number. Its first step checks it out. */
export type Slot = number;

export type Step =
  | Query & { readonly client: Slot | undefined }
  | {
    readonly kind: "release";
    readonly client: Slot;
    readonly destroys: boolean;
    /** Sent just before, and awaited only afterwards. */
    readonly unawaited: readonly Statement[];
  }
  | { readonly kind: "transaction"; readonly work: Work; readonly options: Characteristics }
  | {
    readonly kind: "batch";
    readonly statements: readonly Statement[];
    readonly times: number;
    readonly options: Characteristics;
    readonly obstacle: Obstacle | undefined;
  }
  /** Runs a statement until it counts as quick, and then `size` times at once. */
  | {
    readonly kind: "burst";
    readonly statement: Statement;
    readonly size: number;
    readonly slow: readonly number[];
  }
  /** Steps without a client of their own, in `db.withSession`. Over `pg` each call is a transaction with `set local`. */
  | { readonly kind: "session"; readonly tenant: Tenant; readonly steps: readonly Step[] }
  /** Compares a client's process id with `pg_backend_pid()`. */
  | { readonly kind: "process"; readonly client: Slot }
  /** Another session runs a statement, such as a migration. The replica then catches up. */
  | { readonly kind: "outside"; readonly statement: Fragment }
  /** The server ends all sessions of the application. */
  | { readonly kind: "disconnect" };

export interface Program {
  /** A timeout for all statements: a setting of the role, or the client's own. */
  readonly limit: "lock_timeout" | "statement_timeout" | "query_timeout" | undefined;
  /** What a `connect` listener of the pool sends. */
  readonly onConnect: string | undefined;
  readonly hearsNotices: boolean;
  readonly steps: readonly Step[];
  /** What a tracer puts around every statement of the application, also around BEGIN and COMMIT. */
  readonly comments?: Comments | undefined;
}

export function fragment(
  text: string,
  traits: readonly Trait[] = [],
  ...values: readonly unknown[]
): Fragment {
  return { text, values, traits: values.includes(MARK) ? [...traits, "writes"] : traits };
}

/** Joins fragments, with their values and traits. */
export function compose(texts: TemplateStringsArray, ...parts: readonly Fragment[]): Fragment {
  return {
    text: texts.map((text, i) => text + (parts[i]?.text ?? "")).join(""),
    values: parts.flatMap(({ values }) => values),
    traits: [...new Set(parts.flatMap(({ traits }) => traits))],
  };
}

export function has({ traits }: Pick<Fragment, "traits">, ...any: readonly Trait[]): boolean {
  return any.some((trait) => traits.includes(trait));
}
