/** Runs one check with a timeout, and leaves it no connection to go on with. */

import type { Connection, Connector } from "../../../src/ports/connector.ts";
import type { ConnectorGround } from "../../adapters/contract/connector/mod.ts";
import { terminate } from "../../adapters/contract/connector/stage.ts";
import type { Check } from "./assumptions/assumption.ts";
import { SLEEP_SECONDS } from "./database.ts";

/** Shorter than a sleep, so that no check passes by waiting for the end of a statement that was not cancelled. */
const TIMEOUT_MS = (SLEEP_SECONDS - 5) * 1_000;

export async function runCheck(
  { run, timeoutMs = TIMEOUT_MS }: Check,
  ground: ConnectorGround,
): Promise<void> {
  using connections = new Connections();
  const connector = connections.track(ground.connector);
  const hangUp = (connection: Connection): Promise<void> => terminate(connector, connection);
  let timer: NodeJS.Timeout | undefined;
  const timeout = new Promise<never>((_, reject) => {
    timer = setTimeout(() => reject(new Error(`No result within ${timeoutMs} ms`)), timeoutMs);
  });
  try {
    await Promise.race([run({ ...ground, connector, hangUp }), timeout]);
  } finally {
    clearTimeout(timer);
  }
}

/** The connections of one check. */
class Connections implements Disposable {
  readonly #opened: Connection[] = [];
  #isDisposed = false;

  track(connector: Connector): Connector {
    return {
      ...connector,
      connect: async (options) => {
        const connection = await connector.connect(options);
        this.#opened.push(connection);
        if (this.#isDisposed) connection.destroy();
        return connection;
      },
    };
  }

  [Symbol.dispose](): void {
    this.#isDisposed = true;
    for (const connection of this.#opened) connection.destroy();
  }
}
