/** The wording of an `OptionError`. */

import { describe, expect, test } from "vitest";
import { connect as connectNeon } from "../../../adapters/connectors/neon/mod.ts";
import { connect as connectPostgres } from "../../../adapters/connectors/postgres/mod.ts";
import { OptionError } from "../../../mod.ts";

test("each problem is a sentence on its own line, followed by its advice", () => {
  const problems = [
    { path: "pool.max", value: "-1", allowed: "a positive integer" },
    { path: "params", value: '"$&. A"', allowed: "a list. Pass one value for each placeholder" },
  ];
  expect(new OptionError(problems)).toMatchObject({
    problems,
    message: "Invalid pool.max: expected a positive integer, but got -1.\n" +
      'Invalid params: expected a list, but got "$&. A". Pass one value for each placeholder.',
  });
});

describe.each([
  ["postgres", connectPostgres],
  ["neon", connectNeon],
])("a misspelt URL parameter of holdfast/%s", (_, connect) => {
  const host = "ep-a.aws.neon.tech";

  test.each(["sslmdoe", "serach_path", "pasword"])("is named: %s", (name) => {
    const call = () => connect(`postgres://app:hunter2@${host}/shop?${name}=hunter2`);
    expect(call).toThrow(`"${name}"`);
    expect(call).not.toThrow("hunter");
  });

  const jdbc = `jdbc:postgresql://${host}/shop?user=app&password=hunter2&sslmode=require`;

  test("is not seen in Neon's JDBC URL", async () => {
    await expect(connect(`${jdbc}&channelBinding=require`).close()).resolves.toBeUndefined();
  });

  test.each([
    ["sslmdoe", 'not shown; did you mean "sslmode"?'],
    ["chanelBinding", 'not shown; did you mean "channel_binding"?'],
    ["sslfactory", '"sslfactory"'],
  ])("is described by a known name after a password: %s", (name, description) => {
    expect(() => connect(`${jdbc}&${name}=a`)).toThrow(`a misspelt name (${description})`);
  });

  test.each([
    `postgres://app@${host}/shop?password=a&sslhunter=b`,
    `postgres://app@${host}/shop?pasword=a&sslhunter`,
    `postgres://app:1?sslhunter=b@${host}`,
    `postgres://app:1?ssl%68unter=b@${host}`,
    `host=${host} user=app password = a sslhunter=b`,
  ])("is not named where it may be part of a password: %s", (url) => {
    expect(() => connect(url)).toThrow("misspelt");
    expect(() => connect(url)).not.toThrow("hunter");
  });
});
