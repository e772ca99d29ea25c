import { expect, it } from "vitest";
import { pooled } from "../../../adapters/integrations/cloudflare/mod.ts";
import { neon } from "../../../adapters/connectors/neon/mod.ts";
import { planetscale } from "../../../adapters/connectors/planetscale/mod.ts";
import { postgresJs } from "../../../adapters/connectors/postgres-js/mod.ts";
import { postgres } from "../../../adapters/connectors/postgres/postgres.ts";
import type { Connector } from "../../../mod.ts";
import { digest } from "../../../src/model/digest.ts";
import { serverNames } from "../../../src/sharing/rules/identity/server-name.ts";

function nameOf(connector: Connector): string | undefined {
  const endpoint = {
    id: "a",
    role: undefined,
    access: "readWrite",
    weight: 1,
    tags: {},
    promotable: false,
  } as const;
  return serverNames([{ endpoint, connector }])?.[0]?.server;
}

it.each([
  ["app:old@db/shop", "other:new@DB:5432/shop?sslmode=require", true],
  ["app.one@pooler/postgres", "admin.one@pooler/postgres", true],
  ["app@ep-a.aws.neon.tech/shop", "app@ep-a-pooler.aws.neon.tech/shop", true],
  ["app@a,b/shop", "app@b,a/shop", true],
  ["app@db/shop", "app@db:5433/shop", false],
  ["app@db/shop", "app@db/blog", false],
  ["shop@db", "blog@db", false],
  ["app.one@pooler/postgres", "app.two@pooler/postgres", false],
  ["app.one@pooler/postgres", "app.one%7Creplica@pooler/postgres", false],
  ["app@db/shop?options=endpoint%3Da", "app@db/shop?options=endpoint%3Db", false],
])("%s and %s are one server: %s", (one, other, isSame) => {
  for (const create of [postgres, postgresJs]) {
    expect(nameOf(create(`postgres://${one}`)) === nameOf(create(`postgres://${other}`))).toBe(
      isSame,
    );
  }
});

it("every connector gives a server the name that is in stored states", () => {
  const url = "postgres://app:secret@ep-a.aws.neon.tech/shop";
  const by = { getByName: () => ({}) };
  const names = [postgres(url), postgresJs(url), neon(url), pooled(postgres(url), { by })].map(
    nameOf,
  );
  expect(new Set(names)).toEqual(new Set([digest("ep-a.aws.neon.tech:5432\nshop\n,\n")]));
  expect(digest("a")).toBe(0xaf63dc4c8601ec8cn.toString(36));
});

it("PlanetScale's branches and replicas differ, its passwords do not", () => {
  const login = { host: "aws.connect.psdb.cloud", username: "one", password: "old" };
  const changes = [{ password: "new" }, { username: "two" }, { target: "replica" }] as const;
  expect(
    changes.map((change) =>
      nameOf(planetscale({ ...login, ...change })) === nameOf(planetscale(login))
    ),
  )
    .toEqual([true, false, false]);
});

it("Hyperdrive has no name, and its binding is not read", () => {
  const binding = {
    connect: () => {},
    get connectionString(): string {
      throw new Error("global scope");
    },
  };
  for (const given of [binding, "postgres://u:p@0a1b.hyperdrive.local:5432/shop"]) {
    expect(nameOf(postgres(given, { cached: false }))).toBeUndefined();
  }
});
