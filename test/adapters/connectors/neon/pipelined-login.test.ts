/** The login as Neon allows it: the password in clear text, in one with the greeting, through a secure WebSocket. */

import { describe, expect, test } from "vitest";
import { neon, type NeonOptions } from "../../../../adapters/connectors/neon/mod.ts";
import { whyNoCluster } from "../../../support/cluster/mod.ts";
import { failing, LIMIT, PREPARE, said } from "./outcome.ts";
import { HostedDouble } from "./websocket/hosted-double.ts";

describe.skipIf(whyNoCluster())("a pipelined login", () => {
  const hosted = new HostedDouble();
  const options = (password = "pw"): NeonOptions => ({ ...hosted.options(), password });

  test("supports consecutive transactions", async () => {
    const connection = await neon(options()).connect(LIMIT);
    for (let i = 0; i < 2; i++) {
      await connection.run("begin", [], PREPARE);
      const { rows } = await connection.run("select $1::int as i", [i], PREPARE);
      expect(rows).toEqual([{ i }]);
      expect((await connection.run("commit", [], PREPARE)).command).toBe("COMMIT");
    }
    await connection.close();
  });

  test("tracks the transaction status: the transaction check fails with BUSY inside a transaction", async () => {
    const connection = await neon(options()).connect(LIMIT);
    expect(await connection.rehearse?.()).toEqual({ writable: true });
    await connection.run("begin", [], PREPARE);
    await expect(connection.rehearse?.()).rejects.toMatchObject({ code: "BUSY" });
    await connection.close();
  });

  test("fails with 28000 for a wrong password, for which the proxy sends no code", async () => {
    const connection = await neon(options("wrong")).connect(LIMIT);
    const failure = await failing(connection, "begin");
    expect([failure.code, said(failure)]).toEqual(["28000", "misconfigured endpoint no"]);
  });
});
