/**
 * Types and loader for the part of `@neondatabase/serverless` that the connector uses: its WebSocket PostgreSQL client.
 * The package is loaded for the first WebSocket session, so applications that only use HTTP need not install it.
 *
 * @module
 */

import type { RawRow } from "../../../src/model/result.ts";
import type { Notification } from "../../../src/ports/connector.ts";
import { clientFailure } from "../../shared/postgres/protocol/failure.ts";
import type { NeonField } from "./http-query.ts";

/** Options of the driver's `Client`. They are passed explicitly, so that the driver does not use `PG*` variables. */
export interface ClientSettings {
  readonly host: string;
  readonly port: number;
  readonly user: string;
  readonly password: string;
  readonly database: string;
  readonly application_name: string;
  readonly options?: string;
  readonly ssl: false;
}

/** The server's messages as the driver parses them. Those that are not listed are ignored. */
export type DriverMessage =
  | { readonly name: "authenticationCleartextPassword" | "authenticationSASL" }
  | {
    readonly name: "authenticationSASLContinue" | "authenticationSASLFinal";
    readonly data: string;
  }
  | { readonly name: "copyInResponse" | "error" | "notice" }
  | { readonly name: "commandComplete" | "portalSuspended"; readonly text?: string }
  | { readonly name: "dataRow"; readonly fields: RawRow }
  | { readonly name: "notification" } & Notification
  | {
    readonly name: "parameterStatus";
    readonly parameterName: string;
    readonly parameterValue: string;
  }
  | { readonly name: "readyForQuery"; readonly status: "I" | "T" | "E" }
  | {
    readonly name: "rowDescription";
    readonly fields: readonly NeonField[];
  };

/** The driver's protocol layer, which `pg-cursor` uses too. */
export interface DriverConnection {
  on(event: "message", listener: (message: DriverMessage) => void): void;
  removeAllListeners(event?: string): void;
  sendSASLInitialResponseMessage(mechanism: string, text: string): void;
  sendSCRAMClientFinalMessage(text: string): void;
  query(text: string): void;
  parse(statement: { readonly text: string }): void;
  bind(portal: { readonly portal: string; readonly values: RawRow }): void;
  describe(portal: { readonly type: "P"; readonly name: string }): void;
  execute(portal: { readonly portal: string; readonly rows: number }): void;
  close(portal: { readonly type: "P"; readonly name: string }): void;
  sync(): void;
  sendCopyFail(reason: string): void;
}

/** The members of the driver's `Client` that the connector uses. */
export interface DriverClient {
  /** Settings of this client alone. The driver's global `neonConfig` would affect every client. */
  readonly neonConfig: {
    webSocketConstructor: unknown;
    wsProxy: unknown;
    pipelineConnect: "password" | false;
  };
  readonly connection: DriverConnection;
  readonly processID: number | null;
  readonly secretKey: number | null;
  on(event: "error", listener: (payload: unknown) => void): void;
  connect(): Promise<void>;
}

/** The constructor of the driver's `Client`. */
export type DriverClass = new (settings: ClientSettings) => DriverClient;

/** Imports the driver's `Client`. Rejects with a `Failure` if the package cannot be loaded. */
export async function loadDriver(): Promise<DriverClass> {
  try {
    const { Client } = await import("@neondatabase/serverless");
    // The package's type declarations omit some members of `DriverClient`.
    return Client as unknown as DriverClass;
  } catch {
    const message =
      "Transactions, scripts, streams and listen() need the package @neondatabase/serverless, which cannot be loaded: install it";
    throw clientFailure(message, "DRIVER_MISSING", "connecting", "broken");
  }
}
