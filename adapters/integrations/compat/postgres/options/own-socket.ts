/**
 * The option `socket`: a function that returns a connected stream, or a promise of one. The driver needs a socket at once, and
 * waits for its event `connect`. So it gets a stream that passes everything on.
 *
 * @module
 */

import type { Socket } from "node:net";
import type * as streams from "node:stream";
import { clientFailure, messageOf } from "../../../../shared/postgres/protocol/failure.ts";
import { builtinModule } from "../../../../shared/runtimes/async-local.ts";

/** A `net.Socket`, or a stream such as an SSH channel, which has fewer members. */
type OwnStream = streams.Duplex & Partial<Pick<Socket, "connecting" | "ref" | "unref">>;

export type OpenSocket = (options: object, host: string, port: number) => unknown;

export function ownSocket(open: () => unknown): Socket {
  const { Duplex } = builtinModule<typeof streams>("node:stream") as typeof streams;
  let inner: OwnStream | undefined;
  const outer = new Duplex({
    allowHalfOpen: false,
    read: () => inner?.resume(),
    write: (chunk: Uint8Array, _, done) => inner?.write(chunk, done),
    final: (done) => inner?.end(() => done()),
    destroy(error, done) {
      inner?.destroy();
      done(error);
    },
  });
  const attach = (given: unknown): void => {
    if (typeof (given as Partial<OwnStream> | undefined)?.pause !== "function") {
      throw new TypeError("The function of the option socket has returned no duplex stream");
    }
    const stream = inner = given as OwnStream;
    stream.on("error", (error) => outer.destroy(error));
    if (outer.destroyed || stream.destroyed) {
      stream.destroy();
      outer.destroy();
      return;
    }
    stream.on("data", (chunk) => outer.push(chunk) || stream.pause());
    // The last message may say why the server has closed, so it is passed on first.
    for (const event of ["end", "close"]) stream.on(event, () => outer.push(null));
    if (stream.connecting) stream.once("connect", () => outer.emit("connect"));
    else outer.emit("connect");
  };
  Promise.resolve().then(open).then(attach).catch((error: unknown) =>
    outer.destroy(failureOf(error))
  );
  const members = { ref: () => inner?.ref?.(), unref: () => inner?.unref?.() };
  return Object.assign(outer, members) as unknown as Socket; // the driver uses no other member
}

/** A tunnel that is down is waited for, as a server is. A mistake in the function fails the call at once. */
function failureOf(thrown: unknown): Error {
  if (thrown instanceof Error && !(thrown instanceof TypeError)) return thrown;
  return clientFailure(messageOf(thrown), undefined, "connecting", "broken");
}
