/**
 * Opens a WebSocket, and lets Neon's driver log in on it.
 *
 * @module
 */

import { Failure } from "../../../src/model/failure.ts";
import type { Answer } from "../../../src/model/result.ts";
import type { RunQuery } from "../../shared/postgres/admin/internal-query.ts";
import type { ConnectDeadline } from "../../shared/postgres/connecting/connect-deadline.ts";
import { confirmSettings } from "../../shared/postgres/connecting/dropped-settings.ts";
import {
  alreadyEndedFailure,
  clientFailure,
  connectionFailure,
  socketFailure,
} from "../../shared/postgres/protocol/failure.ts";
import { requestLimit } from "../../shared/runtimes/request-limit.ts";
import { type DriverClass, type DriverClient, loadDriver } from "./driver.ts";
import { fieldsOf } from "./error-fields.ts";
import { isPoolerAddress, NEON_HOST } from "./hosts.ts";
import { loginRefusal } from "./http-errors.ts";
import type { NeonTarget, WebSocketClass } from "./options.ts";
import { answerScram } from "./scram.ts";
import { DriverWebSocket, type WebSocketListener } from "./websocket.ts";
import { type ServerFacts, WebSocketSession } from "./websocket-session.ts";
import { mayPrerender } from "../../shared/runtimes/prerender.ts";
import { pause } from "../../shared/web/wait.ts";

/** What a login needs. */
export interface Login {
  readonly target: NeonTarget;
  readonly facts: ServerFacts;
  readonly password: string;
  readonly deadline: ConnectDeadline;
  /** Whether the session may outlive its call. */
  readonly mayStay: boolean;
}

/** Returns the `webSocket` option, or else the global `WebSocket`. Throws a `Failure` if neither exists. */
export function webSocketOf({ webSocket }: NeonTarget): WebSocketClass {
  const candidate = webSocket ?? (globalThis as { readonly WebSocket?: unknown }).WebSocket;
  // The WebSocket types of the runtimes differ only in members that are not used here.
  if (typeof candidate === "function") return candidate as WebSocketClass;
  const message =
    "There is no WebSocket here, which transactions need: give the option webSocket, for example `WebSocket` of the package ws";
  throw clientFailure(message, "NO_WEBSOCKET", "connecting", "broken");
}

/**
 * Rejects with a `Failure` in phase `connecting`.
 *
 * A pipelined login sends the password before the server asks for it. That is done only over TLS, to a server that is
 * known to ask for cleartext: Neon's proxy (`allow_cleartext` in `proxy/src/pglb/mod.rs`), or one that did so before.
 */
export async function openWebSocketSession(login: Login): Promise<WebSocketSession> {
  const Client = await login.deadline.race(loadDriver());
  // A new WebSocket draws random bytes, which Next.js allows only in a later task.
  if (mayPrerender()) await login.deadline.race(pause(1));
  const { protocol, hostname } = new URL(login.target.webSocketUrl);
  const isPipelined = protocol === "wss:" &&
    (login.facts.asksForCleartext ?? NEON_HOST.test(hostname));
  const session = await logIn(login, Client, isPipelined) ??
    await logIn(login, Client, false) as WebSocketSession;
  const { target } = login;
  // Neon's own proxy passes `options` on to a compute.
  const mayDrop = isPoolerAddress(target) || !NEON_HOST.test(target.host);
  if (target.options !== undefined && mayDrop) await confirmOptions(session, login);
  return session;
}

async function confirmOptions(
  session: WebSocketSession,
  { target, deadline }: Login,
): Promise<void> {
  const runQuery: RunQuery = async (text, _prepare, params = []) =>
    (await session.run({ text, params, isInternal: true }))[0] as Answer; // one statement has one answer
  const pooled = { isSupavisor: false, runQuery, reported: () => undefined };
  try {
    await deadline.race(confirmSettings({ options: target.options }, pooled));
  } catch (error) {
    session.destroy();
    throw alreadyEndedFailure(socketFailure(error));
  }
}

/** Resolves to `undefined` if the login was pipelined, and the server asks for another method. */
async function logIn(
  login: Login,
  Client: DriverClass,
  isPipelined: boolean,
): Promise<WebSocketSession | undefined> {
  const { target, facts, deadline } = login;
  const slot = deadline.takeSlot("statement");
  if (slot?.queued) await deadline.awaitSlot(slot, true);
  let socket: DriverWebSocket | undefined;
  let session: WebSocketSession | undefined;
  const attempt = new Promise<WebSocketSession | undefined>((resolve, reject) => {
    const fail = (code: string, event?: object): void => {
      const failure = requestLimit(event) ??
        connectionFailure(code, session ? "sent" : "connecting");
      if (session === undefined) reject(failure);
      else session.fail(failure);
    };
    const opened = socket = openSocket(target, {
      lost: (code, event) => fail(code ?? "CONNECTION_CLOSED", event),
      protocolError: () => fail("PROTOCOL"),
    });
    opened.addEventListener("open", () => {
      deadline.isReached = true;
      slot?.release();
    });
    const client = clientOf(login, Client, opened);
    client.neonConfig.pipelineConnect = isPipelined ? "password" : false;
    const refuse = (error: unknown): void => reject(loginFailure(error));
    client.on("error", refuse);
    client.connect().catch(refuse);
    answerScram(client.connection, login.password, () => fail("SASL_SIGNATURE_MISMATCH"));
    const parameters = new Map<string, string>();
    let isFirst = true;
    client.connection.on("message", (message) => {
      if (isFirst && message.name.startsWith("authentication")) {
        isFirst = false;
        facts.asksForCleartext = message.name === "authenticationCleartextPassword";
        if (isPipelined && !facts.asksForCleartext) resolve(undefined);
      } else if (message.name === "parameterStatus") {
        parameters.set(message.parameterName, message.parameterValue);
      } else if (message.name === "readyForQuery") {
        // Waiting for it costs a round trip, but guarantees that no statement was sent if the login is refused.
        session = new WebSocketSession({ ...login, client, socket: opened, parameters });
        resolve(session);
      }
    });
  });
  const stopWatching = login.mayStay ? socket?.findNodeSocket() : undefined;
  let result: WebSocketSession | undefined;
  try {
    return result = await deadline.race(attempt);
  } finally {
    stopWatching?.();
    // Closing a WebSocket cancels its connect (workerd's `api/web-socket.c++`).
    if (result === undefined) socket?.close();
    slot?.release();
  }
}

function loginFailure(error: unknown): Failure {
  const fields = fieldsOf(error);
  return fields.severity === undefined
    ? connectionFailure("PROTOCOL", "connecting", "The login failed in the client")
    : loginRefusal(fields);
}

function openSocket(target: NeonTarget, listener: WebSocketListener): DriverWebSocket {
  const WebSocketConstructor = webSocketOf(target);
  try {
    return new DriverWebSocket(WebSocketConstructor, target.webSocketUrl, listener);
  } catch (error) {
    const reason = error instanceof Error ? error.message : "no reason given";
    const message = `A WebSocket could not be made: ${reason.replaceAll(/\w+:\/\/\S+/g, "…")}`;
    throw requestLimit(error) ??
      new Failure({ origin: "network", phase: "connecting", message, connection: "broken" });
  }
}

function clientOf(
  { target, password }: Login,
  Client: DriverClass,
  socket: DriverWebSocket,
): DriverClient {
  const { host, port = 5432, user, database, applicationName, options } = target;
  const client = new Client({
    ...target.loginSettings,
    host,
    port,
    user,
    password,
    database,
    application_name: applicationName,
    ...(options === undefined ? {} : { options }),
    ssl: false,
  });
  client.neonConfig.webSocketConstructor = function (): DriverWebSocket {
    return socket;
  };
  client.neonConfig.wsProxy = () => host;
  return client;
}
