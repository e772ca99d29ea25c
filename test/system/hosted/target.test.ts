import { once } from "node:events";
import { type AddressInfo, createServer } from "node:net";
import { expect, test, vi } from "vitest";
import { start } from "./command.ts";
import { Report, rowOf, withoutPassword } from "./report.ts";
import { readTarget, UsageError } from "./target.ts";

test("without its own variable the command connects nowhere, and says what it needs", async () => {
  let connections = 0;
  await using server = createServer((socket) => {
    connections++;
    socket.destroy();
  }).listen(0, "127.0.0.1");
  await once(server, "listening");
  const { port } = server.address() as AddressInfo;
  const env = {
    DATABASE_URL: `postgres://app@127.0.0.1:${port}/shop`,
    PGHOST: "127.0.0.1",
    PGPORT: String(port),
  };
  const { code, output } = await start(env, "npm run test:hosted").ended;
  expect([code, connections]).toEqual([2, 0]);
  expect(output).toContain("HOLDFAST_HOSTED_URL is not set");
});

// The other tests only parse their URLs.
test.each([
  [
    "postgres://app:pw@ep-private.aws.neon.tech/shop?sslmode=require&channel_binding=require",
    "Neon",
    ["postgres", "neon"],
  ],
  ["postgres://app:pw@ep-private-pooler.aws.neon.tech/shop", "Neon, pooled", ["postgres", "neon"]],
  ["postgres://app:pw@private.psdb.cloud/shop", "PlanetScale Postgres", ["postgres", "neon"]],
  ["mysql://app:pw@private.psdb.cloud/shop", "PlanetScale", ["planetscale"]],
  ["postgres://app:pw@private.invalid/shop", "PostgreSQL", ["postgres"]],
])("%s is %s, and its row omits the host", (url, service, connectors) => {
  const target = readTarget({ HOLDFAST_HOSTED_URL: url }, []);
  expect(target.routes.map(({ connector }) => connector.name)).toEqual(connectors);
  const tally = { passed: 1, failed: 0, notTried: 0 };
  const row = rowOf(
    target,
    { connector: "any", version: "1", contract: tally, assumed: tally },
    new Date(0),
  );
  expect(row).toContain(`| ${service} | real | \`npm run test:hosted\`, 1970-01-01 |`);
  expect(row).not.toContain("private");
});

test.each([
  ["postgres:///shop?password=hidden", []],
  ["postgres://app:hidden#1@db.invalid/shop", []],
  ["app:hidden@db.invalid", []],
  ["mysql://app:hidden%@db.invalid", []],
  ["http://app:hidden@db.invalid", []],
  ["postgres://app:pw@db.invalid/shop", ["postgres://app:hidden@db.invalid"]],
])("%s with the arguments %j is refused, and not quoted", (url, args) => {
  const read = (): unknown => readTarget({ HOLDFAST_HOSTED_URL: url }, args);
  expect(read).toThrow(UsageError);
  expect(read).not.toThrow("hidden");
});

test.each([
  ["postgres:///shop?password=hidden", {}],
  ["mysql://app:hidden@db.invalid/shop", {}],
  ["postgres://app:hidden@replica.invalid/shop", { HOLDFAST_HOSTED_SQL_URL: "https://a.invalid" }],
])("the replica %s is refused by its variable's name, and not quoted", (url, more) => {
  const env = { HOLDFAST_HOSTED_URL: "postgres://app:pw@db.invalid/shop", ...more };
  const read = (): unknown => readTarget({ ...env, HOLDFAST_HOSTED_REPLICA_URL: url }, []);
  expect(read).toThrow("HOLDFAST_HOSTED_REPLICA_URL");
  expect(read).not.toThrow("hidden");
});

test("a failure shows the password of neither URL", ({ onTestFinished }) => {
  const log = vi.spyOn(console, "log").mockImplementation(() => {});
  onTestFinished(() => log.mockRestore());
  const target = readTarget({
    HOLDFAST_HOSTED_URL: "postgres://app:Zq7-first@db.invalid/shop",
    HOLDFAST_HOSTED_REPLICA_URL: "postgres://app:9xK-second@replica.invalid/shop",
  }, []);
  new Report(target).failed("a check", new Error("got Zq7-first and 9xK-second"));
  expect(log.mock.calls).toEqual([[expect.stringContaining("got *** and ***")]]);
});

test("a password is hidden when it is encoded or cut off", () => {
  const password = 'p@ss/"word"-123';
  const forms = [
    password,
    password.slice(0, 8),
    encodeURIComponent(password),
    btoa(`app:${password}`),
    JSON.stringify(password),
  ];
  expect(withoutPassword(`got ${forms.join(" ")}`, { user: "app", password })).toBe(
    'got *** *** *** *** "***"',
  );
});
