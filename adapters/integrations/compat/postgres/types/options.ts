/**
 * The types of the options of `postgres()`.
 *
 * @module
 */

import type { BufferOptions } from "../../../../../mod.ts";
import type { TransformFunctions } from "../../../../shared/postgres/types/transform.ts";
import type { Notice } from "./results.ts";

// oxlint-disable typescript/no-explicit-any -- programs rely on columns of the type `any`

/** The settings of each login, such as `application_name`. */
export type ConnectionParameters = Record<string, string | number | boolean>;

/** A parser and a serializer for types of the server. Each type is given by its OID or its name. */
export interface PostgresType<T = any> {
  /** The type that `serialize` writes. */
  readonly to?: number | string;
  /** The types that `parse` reads. */
  readonly from?: number | string | readonly (number | string)[];
  /** Converts a parameter to the type's text. */
  readonly serialize?: (value: T) => unknown;
  /** Converts the server's text to a value. */
  readonly parse?: (text: any) => T;
}
/** The option `types`. */
export type CustomTypes = Record<string, PostgresType>;
/** No custom types. */
export type NoTypes = Record<never, never>;
/** The values of each custom type. */
export type ValuesOf<T extends CustomTypes> = string extends keyof T ? NoTypes
  : { [Name in keyof T]: T[Name] extends PostgresType<infer Value> ? Value : never };

/** Makes each option optional, and lets it be `undefined`. */
export type Optional<T> = { [Name in keyof T]?: T[Name] | undefined };

/** The option `ssl`. An object has the options of `tls.connect()`. */
export type SSL = boolean | "require" | "allow" | "prefer" | "verify-full" | "disable" | object;

/** The option `transform`. */
export interface TransformOptions extends Omit<TransformFunctions, "json"> {
  /** `true` also renames the keys of the JSON that is sent, and `false` renames none. By default those in results are renamed. */
  readonly json?: boolean | undefined;
}
/** The option `transform` as `sql.options` has it, with each function under `from` or `to`. */
export type Transform = Record<"undefined" | "column" | "value" | "row", any>;

/** The options of postgres.js. Durations are in seconds. With a holdfast client only `transform` and `debug` apply. */
export type Options<T extends CustomTypes = CustomTypes> = Optional<
  & Record<"host" | "hostname" | "path" | "database" | "db" | "publications", string>
  & Record<"user" | "username" | "password" | "pass", string | (() => string | Promise<string>)>
  & Record<"port" | "max" | "min" | "max_pipeline", number>
  & Record<"connect_timeout" | "query_timeout" | "queue_timeout" | "cancel_timeout", number>
  & Record<"idle_timeout" | "timeout" | "max_lifetime" | "keep_alive", number | null>
  & Record<"prepare" | "no_prepare" | "fetch_types" | "eager_types", boolean>
  & Record<"unref_sockets" | "scheduler" | "onread", boolean>
  & {
    ssl: SSL;
    sslnegotiation: "direct" | null;
    channel_binding: "disable" | "prefer" | "require";
    /** The methods of a login that the server may ask for, as in libpq: `"scram-sha-256"`, `"!password,!md5"`. */
    require_auth: string | null;
    /** `true`: parameters have the types of their values, as in postgres.js 3. `false`: the server infers them, as in 4. */
    infer: boolean;
    target_session_attrs:
      | "any"
      | "read-write"
      | "read-only"
      | "primary"
      | "standby"
      | "prefer-standby";
    backoff: boolean | ((attempt: number) => number);
    connection: Optional<ConnectionParameters>;
    /** holdfast's own option: the time zone of a `Date` in a `timestamp` or `date` column. */
    timestamp: "utc" | "local";
    /** holdfast's own option: the server's address behind a pooler, for `sql.listen()`. */
    directUrl: string;
    /** holdfast's own option: the limits of the wait for a server. With it, a new process waits too. */
    buffer: BufferOptions;
    types: T;
    transform: TransformOptions;
    /** `false` drops notices. By default they are printed. */
    onnotice: false | ((notice: Notice) => void);
    /** Gets each notification that a connection receives. */
    onnotify: (channel: string, payload: string, pid: number) => void;
    /** Gets each setting that the server reports. */
    onparameter: (name: string, value: string) => void;
    /** Gets the id of each connection that closes, and the reason. */
    onclose: (connection: number, error: Error) => void;
    debug: boolean | ((connection: number, text: string, values: any[], types: any[]) => void);
  }
>;

/** The options, merged with the URL and the environment. With a holdfast client the address is missing. */
export type ParsedOptions<_Types = NoTypes> =
  & Omit<Options, "host" | "port" | "user">
  & { host: string[]; port: number[]; database: string; user: string; max: number };

/** What `sql.options` has beside the given options. The types are those that postgres.js declares, also where one is unset. */
export interface TagOptions
  extends
    Record<"path" | "pass" | "idle_timeout" | "types", any>,
    WithValues<
      | "ssl"
      | "connect_timeout"
      | "prepare"
      | "fetch_types"
      | "publications"
      | "backoff"
      | "debug"
    > {
  /** In seconds. */
  max_lifetime: number | null;
  /** In seconds. */
  keep_alive: number | null;
  /** The kind of server that a login accepts. */
  target_session_attrs: Options["target_session_attrs"];
  /** The settings of each login. */
  connection: any;
  /** The option `transform`. */
  transform: Transform;
  /** By type OID. Set one to read that type in another way, as Drizzle does. */
  parsers: Record<number, (text: any) => unknown>;
  /** By type OID. Set one to write that type in another way. It has to return a string. */
  serializers: Record<number, (value: any) => unknown>;
}

/** These options, with a value. */
export type WithValues<Names extends keyof Options> = {
  [Name in Names]-?: NonNullable<Options[Name]>;
};
