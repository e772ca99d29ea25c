import { globSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { ROOT } from "../../scripts/step.ts";

/** Who may log in as a superuser, and why. Everybody else takes `node.url()`, and names the grants that it needs. */
const ALLOWED: Readonly<Record<string, string>> = {
  "test/adapters/connectors/postgres/connection/statements/prepared-semantics.test.ts":
    "`set session authorization` cannot be granted",
  "test/adapters/apps/http/connect-query.test.ts": "`set session authorization` cannot be granted",
  "test/system/chaos/ring.ts": "the replicas' own login",
  "test/adapters/apps/command/doctor/balancer.test.ts":
    "stands in for Patroni, which is a superuser",
  "test/system/differential/run/servers.ts":
    "the operator, who ends sessions and pauses the replay",
  "test/adapters/apps/http/read-token.test.ts":
    "a read token writes nothing, even where the role could",
  "test/adapters/integrations/pg/carried-settings.test.ts":
    "an ordinary login sets a role that may set more than it may",
  "test/src/statement/standby.test.ts":
    "a missing right would hide that a standby refuses a function",
  "test/adapters/integrations/pg/tools/pools.ts":
    "creates the databases and reads pg_stat_statements",
};

const AS_SUPERUSER: readonly RegExp[] = [
  /\bsuperuserUrl\b|import \{[^}]*\bSUPERUSER\b/,
  /:\/\/postgres[:@]/,
  /\b(user|username|PGUSER)"?\s*[:=]\s*"postgres"|Role\("postgres"/,
  /\b(create|alter) (role|user) [^;\n]*\bsuperuser\b/i,
];

test("only the listed tests log in as a superuser", () => {
  const found = globSync("test/**/*.ts", {
    cwd: ROOT,
    exclude: [
      "**/node_modules",
      "test/support/cluster",
      "test/system/platforms/servers",
      "test/package/superuser.test.ts",
    ],
  }).filter((file) => {
    const text = readFileSync(join(ROOT, file), "utf8");
    return AS_SUPERUSER.some((pattern) => pattern.test(text));
  });
  expect(found.sort()).toEqual(Object.keys(ALLOWED).sort());
});
