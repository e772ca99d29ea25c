import { beforeEach, describe, expect, test } from "vitest";
import { READER } from "../../adapters/connectors/planetscale/double.ts";
import { vitessError } from "../../adapters/connectors/planetscale/faults.ts";
import { planetscaleGround } from "../../adapters/connectors/planetscale/ground.ts";
import { APP, IS_MYSQL } from "../../adapters/connectors/planetscale/mysql.ts";
import { start } from "./command.ts";

// MariaDB has no JSON type, so one assumption is false there.
const missing = IS_MYSQL ? undefined : "NO MYSQL HERE: .ci/run installs it";
if (missing) console.error(missing);

describe.skipIf(missing)(`test:hosted on PlanetScale's stand-in ${missing ?? ""}`, () => {
  const ground = planetscaleGround([
    "create table users (id int primary key)",
    "insert into users values (1)",
  ]);
  const tables = async (): Promise<unknown[]> =>
    (await ground.pair.primary.query("show tables")).flatMap(Object.values);

  beforeEach(() => {
    const { double } = ground;
    double.heal();
    // The stand-in has no clock for the limit of a transaction.
    double.onArrival = (query) => {
      if (query.includes("until_ended")) double.forget();
    };
  });

  test("passes, and never names the user's table", async () => {
    const ended = await start({
      HOLDFAST_HOSTED_URL: ground.double.url(),
      HOLDFAST_HOSTED_REPLICA_URL: ground.double.url(READER),
    }).ended;
    expect(ended.failed, `${ended.output}`).toEqual([]);
    expect(ended).toMatchObject({
      code: 0,
      rows: [expect.stringMatching(/`holdfast\/planetscale`.*Replica: 3 passed, 2 not tried/)],
    });
    expect(ground.double.log.filter((query) => query.includes("users"))).toEqual([]);
    expect(await tables()).toEqual(["users"]);
  });

  test("fails if only an assumption is false, hides the password, and removes the table", async () => {
    ground.double.fault(
      vitessError(`not for ${ground.double.url()}`, /^select \* from \w+_[\da-f]{16}$/),
    );
    const { code, output, rows } = await start({ HOLDFAST_HOSTED_URL: ground.double.url() }).ended;
    expect(code).toBe(1);
    expect(rows[0]).toMatch(/Contract: \d+ passed\. .*\*\*2 failed\*\*/);
    expect(output).toContain("not for http://app:***@");
    expect(output).not.toContain(APP.password);
    expect(await tables()).toEqual(["users"]);
  });

  test("names what it could not remove", async () => {
    ground.double.fault(vitessError("denied", /^drop table/));
    const { code, failed } = await start({ HOLDFAST_HOSTED_URL: ground.double.url() }).ended;
    const [left] = await tables();
    await ground.pair.primary.query(`drop table ${String(left)}`);
    expect(code).toBe(1);
    expect(failed.at(-1)).toContain(String(left).slice(0, 32));
  });
});
