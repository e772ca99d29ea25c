/** The pauses between the reconnects of `db.listen()`, in virtual time. */

import { expect, test } from "vitest";
import { createHoldfastOn } from "../../../src/entries/create-holdfast.ts";
import type { Connection, Connector } from "../../../src/ports/connector.ts";
import { server } from "../../support/stage/mod.ts";
import { virtualRuntime } from "../../support/virtual.ts";

test("reconnects back off to 5 s with jitter, and end with the subscription", async () => {
  const runtime = virtualRuntime(7);
  const { clock } = runtime;
  const primary = server(clock, "primary");
  const attempts: number[] = [];
  let connection: Connection | undefined;
  const direct: Connector = {
    name: "once",
    dialect: "postgres",
    transport: "socket",
    transactions: true,
    async connect(options) {
      if (attempts.push(clock.now()) > 1) throw new Error("refused");
      return connection = Object.assign(await primary.connect(options), {
        onNotification: undefined,
      });
    },
  };
  const connector = Object.assign(primary, { direct });
  const db = createHoldfastOn(runtime, { endpoints: [{ id: "a", connector }] });
  const { unlisten } = await clock.runUntil(db.listen("jobs", () => {}));
  connection?.destroy();
  await clock.advance(120_000);
  const pauses = attempts.slice(2).map((at, i) => Math.round(at - (attempts[i + 1] ?? 0)));
  const late = pauses.slice(7);
  expect(pauses[0]).toBeLessThan(200);
  expect(late.filter((ms) => ms < 2_500 || ms > 5_100)).toEqual([]);
  expect(new Set(late).size).toBeGreaterThan(10);
  await clock.runUntil(unlisten());
  attempts.length = 0;
  await clock.advance(60_000);
  expect(attempts).toEqual([]);
  await clock.runUntil(db.close());
});
