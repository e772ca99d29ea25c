import { describe, expect, test } from "vitest";
import { pooled } from "../../../../adapters/integrations/cloudflare/mod.ts";
import { scripted } from "../../../../adapters/connectors/scripted/mod.ts";
import { connect } from "../../../../adapters/connectors/postgres/mod.ts";
import { whyNoCluster } from "../../../support/cluster/mod.ts";
import { pausedReplica } from "./paused-replica.ts";

const missing = whyNoCluster();
if (missing) console.error(missing);

describe.skipIf(missing)(`connect() ${missing ?? ""}`, () => {
  const urls = pausedReplica();
  const WRITE = "insert into orders values (1)";

  test("takes a connection string, a URL and the options of postgres()", async () => {
    const [url = ""] = urls();
    for (const target of [url, new URL(url), { url, applicationName: "shop" }]) {
      await using db = connect(target);
      expect(await db.query(WRITE)).toMatchObject({ servedBy: "db", rowsAffected: 1 });
    }
  });

  test("finds the primary when it is not first in the list", async () => {
    await using db = connect(urls().toReversed());
    expect((await db.query(WRITE)).servedBy).toBe("db2");
  });

  test("begins no transaction on a replica whose login reports no role, as behind Hyperdrive", async () => {
    const bindings = urls().map((connectionString) => ({ hyperdrive: { connectionString } }));
    await using db = connect(bindings.toReversed(), { cached: false });
    expect(await db.transaction((tx) => tx.query(WRITE))).toMatchObject({ rowsAffected: 1 });
  });

  test("finds the primary among the hosts of one URL", async () => {
    const [primary, replica] = urls().map((url) => new URL(url));
    await using db = connect(
      primary?.href.replace(primary.host, `${replica?.host},${primary.host}`),
    );
    expect((await db.query(WRITE)).rowsAffected).toBe(1);
  });
});

test("connect() takes any connector", async () => {
  await using db = connect([scripted(), scripted({ role: "replica" })], {
    readPreference: "secondary",
  });
  expect((await db.query("select 1")).servedBy).toBe("db2");
});

test("query() with a pg-style config object fails with a pointer to new Pool(db)", async () => {
  await using db = connect(scripted());
  await expect(db.query({ text: "select 1" } as never)).rejects.toThrow("new Pool(db)");
});

test.each<[string, () => unknown, RegExp]>([
  ["a variable that is not set", () => connect(undefined), /undefined.+the variable is set/],
  ["an empty URL in a list", () => connect(["postgres://a/b", ""]), /\[1\].+\.filter\(Boolean\)/],
  [
    "pool objects without a name",
    () => connect(pooled(scripted(), { by: { getByName: () => ({}) } as never })),
    /by, endpoint/,
  ],
  [
    "two URLs in one string",
    () => connect("postgres://app:secret@a/b,postgres://app:secret@c/b"),
    /several URLs.+\[primary, replica\]/,
  ],
  [
    "a primary and replicas by name",
    () => connect({ primary: "postgres://app:secret@a/b", replicas: [] } as never),
    /\[primary, replica\]/,
  ],
  ["an empty list", () => connect([]), /a connection string.+an empty list/],
  ["MySQL", () => connect("mysql://app:secret@host/shop"), /"holdfast\/planetscale"/],
  ["two addresses", () => connect("postgres://a/b", "postgres://c/d" as never), /For several URLs/],
  [
    "an unset connectionString",
    () => connect({ connectionString: undefined as never }),
    /the variable is set/,
  ],
  ["an option of pg", () => connect("postgres://a/b", { max: 3 } as never), /pool: \{ max \}/],
  [
    "an option of the driver",
    () => connect("postgres://a/b", { password: "secret" } as never),
    /url, password/,
  ],
  ["an unknown option", () => connect("postgres://a/b", { colour: 3 } as never), /colour/],
])("connect() refuses %s", (_, call, says) => {
  expect(call).toThrow(says);
  expect(call).not.toThrow(/secret/);
});
