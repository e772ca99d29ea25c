/** The arguments of `connect()` of the HTTP entries. */

import { describe, expect, test } from "vitest";
import { connect as connectNeon } from "../../../adapters/connectors/neon/mod.ts";
import { connect as connectPlanetscale } from "../../../adapters/connectors/planetscale/mod.ts";

const POSTGRES = "postgres://app:secret@ep-main.eu-central-1.aws.neon.tech/shop";
const MYSQL = "mysql://app:secret@branch.invalid/shop";

describe.each([
  ["neon", connectNeon, POSTGRES, MYSQL],
  ["planetscale", connectPlanetscale, MYSQL, POSTGRES],
])("connect() of holdfast/%s", (_, connect, url, other) => {
  test("names its endpoints as that of holdfast/postgres does", () => {
    const ids = [url, [new URL(url), { url }]].map((target) =>
      connect(target).stats().endpoints.map(({ id }) => id)
    );
    expect(ids).toEqual([["db"], ["db1", "db2"]]);
  });

  test.each([
    ["an unset variable", () => connect([url, undefined]), /\[1\].*\.filter\(Boolean\)/],
    ["a misplaced option", () => connect(url, { fetch } as object), /connect\({ url, fetch }\)/],
    [
      "replicas as an option",
      () => connect(url, { replicas: [url] } as object),
      /\[primary, replica\]/,
    ],
    [
      "a client's option beside the URL",
      () => connect({ url, pool: {} } as never),
      /connect\(url, { pool }\)/,
    ],
    ["a URL of the other dialect", () => connect(other), /"holdfast\//],
    ["joined URLs", () => connect(`${url},${url}`), /connect\(\[primary, replica\]\)/],
  ])("explains %s, without the password", (_what, create, advice) => {
    expect(create).toThrow(advice);
    expect(create).not.toThrow(/secret/);
  });
});
