/**
 * What a tag knows of its connections: `sql.parameters`, and the options `onparameter`, `onnotify` and `onclose`. It learns
 * of a connection by its statements, so those of health checks do not count.
 *
 * @module
 */

import { type ReservedConnection, UsageError } from "../../../../mod.ts";
import { callAndLog } from "../../../../src/async/callback-errors.ts";
import type {
  ConnectionListener,
  Pipeline,
} from "../../../connectors/postgres/connection/statements/statement-watcher.ts";
import { sessionOf } from "../../../shared/query-builders/session.ts";
import { warn } from "../../../shared/runtimes/print.ts";
import type { Config } from "./options/config.ts";

interface Callbacks {
  readonly onparameter?: (name: string, value: string) => void;
  readonly onnotify?: (channel: string, payload: string, pid: number) => void;
  readonly onclose?: (id: number, error?: Error) => void;
}

/** Tags that share a connection have the same callbacks, which are called once. */
const withOnclose = new WeakSet<Pipeline>();
const withOnnotify = new WeakSet<ReservedConnection>();
const ids = new WeakMap<Pipeline, number>();
let lastId = 0;

/** The number of a connection in this process, and its server. */
export function placeOf(pipeline: Pipeline): { connection: number; host: string; port: number } {
  if (!ids.has(pipeline)) ids.set(pipeline, ++lastId);
  const { host, port } = pipeline.parts.target.address;
  return { connection: ids.get(pipeline) as number, host, port };
}

/** A connection refers to it, so it must not refer to its tag: that could never be collected. */
export class Connections implements ConnectionListener {
  /** The settings that the server has reported last, on any connection. */
  readonly parameters: Record<string, string> = {};
  readonly #callbacks: Callbacks;
  readonly #target: Config["target"];

  constructor({ options, target }: Config) {
    this.#target = target;
    const { onparameter, onnotify, onclose } = options as Callbacks;
    this.#callbacks = { onparameter, onnotify, onclose } as Callbacks;
  }

  use(pipeline: Pipeline): void {
    const { status, parts: { socket } } = pipeline, { onclose } = this.#callbacks;
    if (status.onReport === this.#noteReport) return;
    status.onReport = this.#noteReport;
    for (const [name, value] of status.reports) this.#noteReport(name, value);
    if (!onclose || withOnclose.has(pipeline)) return;
    withOnclose.add(pipeline);
    const { connection: id } = placeOf(pipeline);
    socket.on("close", () => {
      const { code, message } = pipeline.endedBy ?? {};
      callAndLog(warn, "onclose", onclose, id, Object.assign(new Error(message), { code }));
    });
  }

  /** Throws if the application's client has a connector that does not tell a statement's connection. */
  requireOwnDriver(feature: string): void {
    if ("server" in this.#target) return;
    const { endpoints } = sessionOf(this.#target)["~parts"].client;
    if ([...endpoints.values()].every(({ connector }) => connector.streams)) return;
    throw new UsageError(`${feature} needs a URL, or a client of "holdfast/postgres"`);
  }

  /** Only a reserved connection can keep a `listen`. */
  forwardNotifications(connection: ReservedConnection): void {
    const { onnotify } = this.#callbacks;
    if (!onnotify || withOnnotify.has(connection)) return;
    withOnnotify.add(connection);
    connection.on(
      "notification",
      ({ channel, payload, processId }) => onnotify(channel, payload, processId),
    );
  }

  readonly #noteReport = (name: string, value: string): void => {
    if (this.parameters[name] === value) return;
    this.parameters[name] = value;
    callAndLog(warn, "onparameter", this.#callbacks.onparameter, name, value);
  };
}
