/**
 * Emulates `connection.stream`, the socket of a `pg` client.
 *
 * @module
 */

import { UsageError } from "../../../src/errors.ts";
import type { ClientGroup } from "./client-group.ts";
import type { ClientSession } from "./client-session.ts";
import type { BoundStatement } from "./messages.ts";
import { EventEmitter } from "./platform.ts";

/** A pg-copy-streams object, which is both a `pg` query and a Node stream. */
export interface CopyStream extends EventEmitter {
  readonly destroyed: boolean;
}

/** Detects a COPY stream by its properties, because pg-copy-streams exports no class. */
export function isCopyStream(query: object): query is CopyStream {
  return "pipe" in query && "rowCount" in query;
}

/** A COPY, with its stream and the client that runs it. */
export interface CopyJob {
  readonly connection: EventEmitter;
  readonly group: ClientGroup;
  readonly session: ClientSession;
  readonly bound: BoundStatement;
  readonly stream: CopyStream;
}

/** Refuses COPY streams, which need Node's modules (`copy-streams.ts`). */
export class ClientSocket extends EventEmitter {
  readonly writable = true;
  /** Ends the connection. `pg` calls this method on a timeout. */
  readonly destroy: () => void;

  constructor(destroy: () => void) {
    super();
    this.destroy = destroy;
    // pg-copy-streams expects the listener that `pg` adds.
    this.on("data", () => {});
  }

  ref(): void {}
  unref(): void {}
  pause(): void {}
  resume(): void {}

  runCopy(_job: CopyJob): Promise<[]> {
    return Promise.reject(
      new UsageError('This client has no COPY streams. Use one of "holdfast/pg", over TCP'),
    );
  }

  failCopy(_reason: string): void {}
}
