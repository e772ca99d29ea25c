/**
 * Runs holdfast's SCRAM, with WebCrypto, in place of that of Neon's driver. The driver awaits each of the 4,096
 * iterations, which exceeds the connect timeout in a busy process.
 *
 * @module
 */

import { Scram, WEB_CRYPTO } from "../../shared/postgres/protocol/scram.ts";
import type { DriverConnection } from "./driver.ts";

const EVENTS = ["authenticationSASL", "authenticationSASLContinue", "authenticationSASLFinal"];

/** Takes SCRAM over from the driver. Calls `refuse` if the server does not prove that it knows the password. */
export function answerScram(wire: DriverConnection, password: string, refuse: () => void): void {
  /** Set while the server's proof is due. */
  let scram: Scram | undefined;
  const answer = async (serverFirst: string): Promise<void> => {
    if (scram === undefined) return refuse();
    wire.sendSCRAMClientFinalMessage(await scram.clientFinal(serverFirst, password));
  };
  for (const event of EVENTS) wire.removeAllListeners(event);
  wire.on("message", (message) => {
    if (message.name === "authenticationSASL") {
      scram = new Scram(WEB_CRYPTO);
      wire.sendSASLInitialResponseMessage("SCRAM-SHA-256", scram.clientFirst());
    } else if (message.name === "authenticationSASLContinue") answer(message.data).catch(refuse);
    else if (message.name === "authenticationSASLFinal") {
      if (scram?.isProof(message.data)) scram = undefined;
      else refuse();
    } else if (message.name === "readyForQuery" && scram !== undefined) refuse();
  });
}
