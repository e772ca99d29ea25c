/** What `postgres()` and `connect()` take for Hyperdrive, and what they say of a mistake. */

import { expect, test } from "vitest";
import { readOptions } from "../../../../../adapters/shared/postgres/config/options.ts";
import { connect, postgres } from "../../../../../adapters/connectors/postgres/mod.ts";
import { problemsOf } from "../../../../support/problems.ts";

const URL_OF_BINDING = "postgres://ann:secret@0a1b.hyperdrive.local:5432/shop?sslmode=disable";
const PLAIN = "postgres://ann:secret@db-a/shop";
const paths = (options: object): unknown => postgres(options).problems.map(({ path }) => path);

test("an ordinary { connectionString } is treated as a URL, not as a Hyperdrive binding", () => {
  expect(readOptions({ connectionString: PLAIN })).toEqual(readOptions(PLAIN));
  expect(postgres({ connectionString: PLAIN }, { followAt: "a:1" }).followAt).toBe("a:1");
  expect(paths({ connectionString: PLAIN, cached: false })).toEqual(["cached"]);
  expect(paths({ connectionString: PLAIN, url: PLAIN })).toEqual(["connectionString"]);
  expect(paths({ connectionString: undefined })).toEqual([]); // as with pg: the environment says where
  const direct = postgres({ connectionString: PLAIN, directUrl: "postgres://db-b/shop" });
  expect([direct.problems, direct.followAt]).toEqual([[], "db-b:5432"]);
});

test("options apply to a binding's URL as to any other URL", () => {
  const { target, problems } = readOptions({
    url: URL_OF_BINDING,
    cached: false,
    database: "other",
    statementTimeoutMs: 5,
    connection: { search_path: "app" },
  });
  expect(problems).toEqual([]);
  expect(target).toMatchObject({
    hyperdrive: { cached: false },
    database: "other",
    followAt: undefined,
    startup: { statement_timeout: 5, search_path: "app" },
  });
});

test.each([["a#b", "a#b"], ["a/b?c@d", "a/b?c@d"], ["5%", "5%"], ["a%23b", "a#b"]])(
  "the password %s in a binding's URL is parsed as %s",
  (written, password) => {
    const url = URL_OF_BINDING.replace("secret", written);
    expect(readOptions({ url, cached: false }).target).toMatchObject({ user: "ann", password });
  },
);

test("the error for an undefined binding points to the Worker's configuration", () => {
  const unbound = undefined as never;
  const calls = [
    () => connect(postgres(unbound)),
    () => connect(postgres(unbound, { cached: false })),
    () => connect({ hyperdrive: unbound, cached: false }),
  ];
  for (const call of calls) {
    expect(problemsOf(call)).toHaveLength(1);
    expect(call).toThrow("in the Worker's configuration");
  }
});

test("connect() passes cached on, and refuses it where it would have no effect", () => {
  expect(() => connect({ url: URL_OF_BINDING }, { cached: false })).not.toThrow();
  expect(() => connect({ url: PLAIN }, { cached: false })).toThrow("no value without hyperdrive");
  expect(() => connect(postgres(PLAIN), { cached: false })).toThrow(
    "postgres(binding, { cached })",
  );
});
