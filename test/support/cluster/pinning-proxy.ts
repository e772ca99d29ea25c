/**
 * A stand-in for RDS Proxy: it lends a session for each transaction, keeps it for a client that leaves state on it
 * (pinning), and ignores a CancelRequest.
 *
 * @module
 */

import { Buffer } from "node:buffer";
import { once } from "node:events";
import { type AddressInfo, connect, createServer, type Socket } from "node:net";
import { frame, int, nul, WELCOME } from "../../adapters/connectors/postgres/messages.ts";

const CANCEL_REQUEST = 80877102;
const PROTOCOL_3 = 196608;
/** As the RDS user guide lists them, in "Avoiding pinning an RDS Proxy". */
const PINS = /(?:^|\W)(?:set (?!local)|listen |create temp|pg_(?:try_)?advisory_lock\()/i;

interface Session {
  readonly socket: Socket;
  take: (message: Buffer) => void;
}

/** A running one. */
export interface PinningProxy extends Disposable {
  readonly url: string;
}

/** `url` has to need no password. `size` sessions are opened, and a pinned one is not replaced. */
export async function startPinningProxy(url: string, size = 24): Promise<PinningProxy> {
  const target = new URL(url);
  const free = await Promise.all(Array.from({ length: size }, () => openSession(target)));
  const sockets = free.map(({ socket }) => socket);
  const server = createServer({ noDelay: true }, (client) => {
    sockets.push(client);
    client.on("error", () => {}).once("data", (first: Buffer) => {
      if (first.readInt32BE(4) === CANCEL_REQUEST) client.end();
      else serve(client, free);
    });
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  const { port } = server.address() as AddressInfo;
  return {
    url: Object.assign(new URL(url), { port: String(port) }).href,
    [Symbol.dispose]: () => {
      server.close();
      for (const socket of sockets) socket.destroy();
    },
  };
}

function serve(client: Socket, free: Session[]): void {
  let session: Session | undefined;
  let isPinned = false;
  let unanswered = 0;
  const answer = (message: Buffer): void => {
    client.write(message);
    if (typeOf(message) !== "Z" || --unanswered > 0 || isPinned || session === undefined) return;
    if (message.toString("latin1", 5) !== "I") return;
    free.push(session);
    session = undefined;
  };
  client.on("close", () => session?.socket.destroy()).write(WELCOME);
  eachMessage(client, (message) => {
    if (typeOf(message) !== "X") session ??= free.pop();
    if (typeOf(message) === "X" || session === undefined) return void client.destroy();
    if ("QS".includes(typeOf(message))) unanswered++;
    isPinned ||= PINS.test(message.toString("latin1", 5));
    session.take = answer;
    session.socket.write(message);
  });
}

function openSession({ hostname, port, username, pathname }: URL): Promise<Session> {
  return new Promise((resolve, reject) => {
    const socket = connect({ host: hostname, port: Number(port), noDelay: true });
    const names = ["user", username, "database", pathname.slice(1), ""].map(nul);
    // A startup message has no type.
    socket.on("error", reject).write(
      frame("-", Buffer.concat([int(PROTOCOL_3), ...names])).subarray(1),
    );
    const session: Session = {
      socket,
      take: (message) => typeOf(message) === "Z" ? resolve(session) : undefined,
    };
    eachMessage(socket, (message) => session.take(message));
  });
}

function eachMessage(socket: Socket, take: (message: Buffer) => void): void {
  let rest = Buffer.alloc(0);
  socket.on("data", (chunk: Buffer) => {
    rest = Buffer.concat([rest, chunk]);
    while (rest.length >= 5 && rest.length > rest.readInt32BE(1)) {
      const message = rest.subarray(0, 1 + rest.readInt32BE(1));
      rest = rest.subarray(message.length);
      take(message);
    }
  });
}

function typeOf(message: Buffer): string {
  return message.toString("latin1", 0, 1);
}
