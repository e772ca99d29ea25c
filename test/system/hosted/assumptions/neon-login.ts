/** What the stand-in assumes of a login over a WebSocket (`relay.ts`, `websocket/proxy-login.ts`). */

import type { NeonTarget } from "../../../../adapters/connectors/neon/options.ts";
import { readFields } from "../../../../adapters/shared/postgres/protocol/error-fields.ts";
import { Framer } from "../../../../adapters/shared/postgres/protocol/framer.ts";
import * as MESSAGE from "../../../../adapters/shared/postgres/protocol/message-types.ts";
import { check, same } from "../../../adapters/contract/check.ts";
import { frame, int, nul } from "../../../adapters/connectors/postgres/messages.ts";
import { assume, type Check, matches, WRONG_PASSWORD } from "./assumption.ts";

const PROTOCOL_3 = 196_608;
const CLEARTEXT = 3;
const SASL = 10;
/** A message's type and length come first. In a row, so do the number of values and the first one's length. */
const BODY_AT = 5;
const FIRST_VALUE_AT = 11;

export function proxyLogin(target: NeonTarget): Check[] {
  const login = (password = String(target.password)): Buffer =>
    Buffer.concat([startup(target), frame("p", nul(password))]);
  return [
    asksFor("WebSocket: the proxy asks for a cleartext password", target, CLEARTEXT),
    assume("WebSocket: the login can be pipelined, and the cancel key is the proxy's", async () => {
      const sent = Buffer.concat([login(), frame("Q", nul("select pg_backend_pid()"))]);
      const received = await exchange(target, sent, MESSAGE.DATA_ROW);
      const pid = received.get(MESSAGE.DATA_ROW)?.toString("utf8", FIRST_VALUE_AT);
      check(pid !== undefined, "the query is answered");
      const key = received.get(MESSAGE.BACKEND_KEY_DATA)?.readInt32BE(BODY_AT);
      check(key !== undefined && key !== Number(pid), "the key differs from the process ID");
    }),
    assume("WebSocket: a wrong password is an ERROR with the code XX000", async () => {
      const received = await exchange(target, login(WRONG_PASSWORD), MESSAGE.READY_FOR_QUERY);
      const error = received.get(MESSAGE.ERROR_RESPONSE);
      check(error !== undefined, "the login is refused");
      const { severity_local: severity, code, message } = readFields(error, BODY_AT, error.length);
      same([severity, code], ["ERROR", "XX000"], "the error");
      matches(message, /^password authentication failed for user '/, "the message");
    }),
    assume("WebSocket: a text frame ends the connection", async () => {
      const received = await exchange(target, "text", MESSAGE.AUTHENTICATION);
      check(!received.has(MESSAGE.AUTHENTICATION), "no login begins");
    }),
  ];
}

export function serverLogin(target: NeonTarget): Check {
  return asksFor("WebSocket: the server itself asks for SCRAM", target, SASL);
}

function asksFor(name: string, target: NeonTarget, method: number): Check {
  return assume(name, async () => {
    const received = await exchange(target, startup(target), MESSAGE.AUTHENTICATION);
    same(received.get(MESSAGE.AUTHENTICATION)?.readInt32BE(BODY_AT), method, "the method");
  });
}

function startup({ user, database, options }: NeonTarget): Buffer {
  const pairs = ["user", user, "database", database, ...options ? ["options", options] : []];
  // The startup message alone has no type.
  return frame("-", Buffer.concat([int(PROTOCOL_3), ...pairs.map(nul), nul("")])).subarray(1);
}

/** Sends one frame, and returns the messages by type: up to `lastType`, an error or the end of the connection. */
async function exchange(
  { webSocketUrl }: NeonTarget,
  sent: Buffer | string,
  lastType: number,
): Promise<ReadonlyMap<number, Buffer>> {
  const received = new Map<number, Buffer>();
  const socket = new WebSocket(webSocketUrl);
  socket.binaryType = "arraybuffer";
  await new Promise((resolve, reject) => {
    socket.onopen = resolve;
    socket.onerror = () => reject(new Error("The WebSocket did not open"));
  });
  await new Promise<void>((resolve) => {
    const framer = new Framer((bytes, at, end) => {
      const type = bytes.readUInt8(at);
      received.set(type, Buffer.from(bytes.subarray(at, end)));
      if (type === lastType || type === MESSAGE.ERROR_RESPONSE) resolve();
    });
    socket.onmessage = ({ data }) => framer.push(Buffer.from(data as ArrayBuffer));
    socket.onclose = () => resolve();
    socket.send(typeof sent === "string" ? sent : new Uint8Array(sent));
  });
  socket.close();
  return received;
}
