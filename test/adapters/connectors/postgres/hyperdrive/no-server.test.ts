/** Writes for which Hyperdrive, having answered the login, finds no server. */

import { afterAll, beforeAll, beforeEach, describe, expect, test } from "vitest";
import { postgresJs } from "../../../../../adapters/connectors/postgres-js/mod.ts";
import { connect, postgres } from "../../../../../adapters/connectors/postgres/mod.ts";
import { type Cluster, startCluster, whyNoCluster } from "../../../../support/cluster/mod.ts";
import { type Double, startDouble } from "./double.ts";
import { refusal } from "./messages.ts";

const missing = whyNoCluster();
if (missing) console.error(missing);

const ADD = "insert into item values (1)";
const ADD_VALUE = "insert into item values ($1)";
const NO_CONNECTION = refusal("58000", "Timed out while creating a new server connection.");
const NO_ANSWER = "Timed out while waiting for a message from the origin database.";
const never = () => new Promise<Buffer>(() => {});
const through = (double: Double) => postgres({ hyperdrive: double.binding(), cached: false });

describe.skipIf(missing)(`Hyperdrive without a server ${missing ?? ""}`, () => {
  let cluster: Cluster;
  let double: Double;
  const written = async () => (await cluster.primary.query("select n from item")).length;
  /** Answers the first request that contains `text` with the error. */
  const failOnce = (text: string, error: Buffer) => {
    double.fault = {
      kind: "noServer",
      error(request) {
        if (!request.includes(text)) return undefined;
        double.fault = { kind: "none" };
        return Promise.resolve(error);
      },
    };
  };
  beforeAll(async () => {
    cluster = await startCluster({ replicas: 0 });
    double = await startDouble(cluster.primary.port);
    await cluster.primary.migrate("create table item (n int)");
  });
  beforeEach(async () => {
    double.fault = { kind: "none" };
    await cluster.primary.query("delete from item");
  });
  afterAll(async () => {
    await double?.close();
    await cluster?.stop();
  });

  test.each([
    ["ERROR", "58000", "Timed out while creating a new server connection."],
    ["FATAL", "08006", "Failed to acquire a connection from the pool."],
    ["FATAL", "57P03", "the database system is starting up"],
    ["ERROR", "57P03", "the database system is shutting down"],
    ["FATAL", "53300", "sorry, too many clients already"],
    ["ERROR", "XX000", "Couldn't connect to compute node"],
  ])("after %s %s %j a write, a script and a procedure run once", async (severity, code, text) => {
    for (const write of [ADD, `${ADD}; commit`, `do $$ begin ${ADD}; commit; end $$`]) {
      await using db = connect(through(double));
      failOnce(ADD, refusal(code, text, severity));
      await db.query(write);
      expect(double.fault.kind).toBe("none");
    }
    expect(await written()).toBe(3);
  });

  test.each([
    ["two bindings", () => postgres({ hyperdrive: double.binding(), fresh: double.binding() })],
    [
      "postgres.js",
      () => postgresJs(Object.assign(double.binding(), { connect() {} }), { cached: false }),
    ],
  ])("a write over %s runs once", async (_, connector) => {
    await using db = connect(connector());
    failOnce(ADD, NO_CONNECTION);
    await db.query(ADD);
    expect([double.fault.kind, await written()]).toEqual(["none", 1]);
  });

  test.each(["28P01", "3D000", "42501"])(
    "a login refused with %s has run nothing",
    async (code) => {
      await using db = connect(through(double));
      failOnce(ADD, refusal(code, "refused", "FATAL"));
      await expect(db.query(ADD)).rejects.toMatchObject({ kind: "misconfigured", executed: "no" });
    },
  );

  test.each([
    ["ERROR", "58000", NO_ANSWER],
    ["ERROR", "XX000", NO_ANSWER],
    ["FATAL", "57P01", "terminating connection due to administrator command"],
  ])("%s %s %j is ambiguous for a write, but not for its EXPLAIN", async (severity, code, text) => {
    await using db = connect(through(double));
    failOnce("explain", refusal(code, text, severity));
    await db.query(ADD_VALUE, ["1"]);
    expect([double.fault.kind, await written()]).toEqual(["none", 1]);
    await using other = connect(through(double));
    failOnce(`\0${ADD_VALUE}`, refusal(code, text, severity));
    await expect(other.query(ADD_VALUE, ["1"])).rejects.toMatchObject({ code: "AMBIGUOUS_WRITE" });
  });

  test.each(["57P03", "58000"])(
    "a procedure that commits and raises %s is not repeated",
    async (code) => {
      await using db = connect(through(double));
      const raise = `raise 'Server connection attempt failed' using errcode = '${code}'`;
      await expect(db.query(`do $$ begin ${ADD}; commit; ${raise}; end $$`)).rejects.toMatchObject({
        code: "AMBIGUOUS_WRITE",
      });
      expect(await written()).toBe(1);
    },
  );

  test.each([["explain", "no"], [`\0${ADD_VALUE}`, "unknown"]])(
    "a write that is aborted at %j has executed: %s",
    async (text, executed) => {
      await using db = connect(through(double));
      const controller = new AbortController();
      double.fault = {
        kind: "noServer",
        error(request) {
          if (!request.includes(text)) return undefined;
          controller.abort();
          return never();
        },
      };
      await expect(db.query(ADD_VALUE, ["1"], { signal: controller.signal })).rejects.toMatchObject(
        { executed },
      );
    },
  );

  test("a write whose timeout ends before Hyperdrive's is not sent without a server", async () => {
    await using db = connect(through(double));
    double.fault = { kind: "noServer", error: never };
    await expect(db.query(ADD, [], { timeoutMs: 500 })).rejects.toMatchObject({
      code: "DEADLINE",
      executed: "no",
    });
  });

  test("only a connection's first write checks the server, and only with a short timeout", async () => {
    let checks = 0;
    double.fault = {
      kind: "noServer",
      error: (request) => void (checks += Number(request.includes("select random()"))),
    };
    const short = { timeoutMs: 10_000 };
    await using usual = connect(through(double));
    await usual.query(ADD);
    await using reader = connect(through(double));
    await reader.query("select n from item", [], short);
    await using transactor = connect(through(double));
    await transactor.transaction((tx) => tx.query(ADD), short);
    expect(checks).toBe(0);
    await using writer = connect(through(double));
    await writer.query(ADD, [], short);
    await writer.query(ADD, [], short);
    expect(checks).toBe(1);
  });

  test("after a failover, writes that reached no server run on the new primary", async () => {
    await using own = await startCluster({ replicas: 1 });
    const [replica = own.primary] = own.replicas;
    await own.primary.migrate("create table item (n int)");
    await own.waitCaughtUp();
    await using first = await startDouble(own.primary.port);
    await using second = await startDouble(replica.port);
    await using db = connect([through(first), through(second)]);
    await db.query("delete from item");
    let giveVerdict = (_error: Buffer) => {};
    const verdict = new Promise<Buffer>((resolve) => giveVerdict = resolve);
    first.fault = { kind: "noServer", error: () => verdict };
    const sent = db.query(ADD).catch((error: unknown) => error);
    const explained = db.query(ADD_VALUE, ["2"]);
    await own.primary.stop("immediate");
    await replica.promote();
    // The explained write needs no verdict, and its success shows that the client knows the new primary.
    await explained;
    giveVerdict(NO_CONNECTION);
    expect(await sent).toMatchObject({ rowsAffected: 1 });
    expect(await replica.query("select n from item")).toHaveLength(2);
  });
});
