/**
 * The login at Neon's proxy (neondatabase/neon, `proxy/src/`). Over a WebSocket it asks for the password in cleartext
 * (`pglb/mod.rs`, `auth/backend/hacks.rs`), logs in to the compute itself, and gives the client a cancel key of its own
 * (`proxy/mod.rs`). After ReadyForQuery it only passes bytes on (`pglb/passthrough.rs`).
 */

import { randomBytes } from "node:crypto";
import { Authentication } from "../../../../../adapters/shared/postgres/protocol/authentication.ts";
import * as MESSAGE from "../../../../../adapters/shared/postgres/protocol/message-types.ts";
import { readFields } from "../../../../../adapters/shared/postgres/protocol/error-fields.ts";
import { Framer } from "../../../../../adapters/shared/postgres/protocol/framer.ts";
import { MessageWriter } from "../../../../../adapters/shared/postgres/protocol/frontend.ts";

const CANCEL_REQUEST = 80_877_102;

/** Sends bytes in either direction. */
export interface Passage {
  readonly toServer: (bytes: Buffer) => void;
  readonly toClient: (bytes: Buffer) => void;
}

/** An error of the proxy's own: always an ERROR with the code XX000 (`stream.rs`). */
export function errorResponse(text: string): Buffer {
  return message("E", Buffer.from(`SERROR\0CXX000\0M${text}\0\0`));
}

function message(type: string, body: Buffer): Buffer {
  const head = Buffer.from(`${type}\0\0\0\0`);
  head.writeInt32BE(4 + body.length, 1);
  return Buffer.concat([head, body]);
}

/** Puts the login in front of `next`. `keys` maps the proxy's cancel keys to those of the compute. */
export function withProxyLogin(next: Passage, keys: Map<string, Buffer>): Passage {
  const out = new MessageWriter();
  let unread: Buffer = Buffer.alloc(0);
  let startup: Record<string, string> | undefined;
  let authentication: Authentication | undefined;
  let isReady = false;
  const take = (lengthAt: number): Buffer | undefined => {
    const end = unread.length < lengthAt + 4 ? Infinity : lengthAt + unread.readInt32BE(lengthAt);
    if (end > unread.length) return undefined;
    const taken = unread.subarray(0, end);
    unread = unread.subarray(end);
    return taken;
  };
  const begin = (packet: Buffer): void => {
    if (packet.readInt32BE(4) === CANCEL_REQUEST) {
      const key = keys.get(packet.toString("hex", 8)) ?? Buffer.alloc(8);
      return next.toServer(Buffer.concat([packet.subarray(0, 8), key]));
    }
    const pairs = packet.toString("utf8", 8).split("\0");
    startup = {};
    for (let at = 0; pairs[at]; at += 2) startup[pairs[at] ?? ""] = pairs[at + 1] ?? "";
    next.toClient(message("R", Buffer.of(0, 0, 0, 3)));
  };
  const framer = new Framer((bytes, at, end) => {
    const whole = Buffer.from(bytes.subarray(at, end));
    if (whole[0] === MESSAGE.AUTHENTICATION) {
      void authentication?.reply(whole.subarray(5), out);
      if (authentication?.step !== "accepted") return next.toServer(out.take());
    } else if (whole[0] === MESSAGE.ERROR_RESPONSE) {
      const { code, message: text = "" } = readFields(whole, 5, whole.length);
      // `auth/mod.rs` has single quotes around the user.
      return next.toClient(errorResponse(code === "28P01" ? text.replaceAll('"', "'") : text));
    } else if (whole[0] === MESSAGE.BACKEND_KEY_DATA) {
      const own = randomBytes(8);
      keys.set(own.toString("hex"), whole.subarray(5));
      return next.toClient(message("K", own));
    }
    next.toClient(whole);
    isReady = whole[0] === MESSAGE.READY_FOR_QUERY;
    if (isReady) next.toServer(unread);
  });
  return {
    toClient: (bytes) => isReady ? next.toClient(bytes) : framer.push(bytes),
    toServer: (bytes) => {
      if (isReady) return next.toServer(bytes);
      unread = Buffer.concat([unread, bytes]);
      const packet = startup ? undefined : take(0);
      if (packet !== undefined) begin(packet);
      if (startup === undefined || authentication !== undefined) return;
      const password = take(1)?.subarray(5, -1).toString();
      if (password === undefined) return;
      const { user = "", database = user } = startup;
      authentication = new Authentication({ user, database, password }, undefined);
      authentication.start(startup, out);
      next.toServer(out.take());
    },
  };
}
