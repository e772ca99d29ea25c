import { describe } from "vitest";
import { freePort } from "../../support/cluster/place.ts";
import { type Double, startDouble } from "../connectors/planetscale/double.ts";
import { type MysqlPair, startMysql, whyNoMysql } from "../connectors/planetscale/mysql.ts";
import { contractInVitest } from "./connector/in-vitest.ts";
import { loadMinified } from "./minified.ts";

const { planetscale, connectorContract } = await loadMinified();

const missing = whyNoMysql();
if (missing) console.error(missing);

describe.skipIf(missing)(`PlanetScale's API over a real server, minified ${missing ?? ""}`, () => {
  let pair: MysqlPair;
  let double: Double;
  contractInVitest(
    planetscale("mysql://nobody:none@nowhere.invalid/none"),
    async () => {
      pair = await startMysql();
      double = await startDouble(pair);
      return {
        connector: planetscale(double.url()),
        refused: planetscale(double.url().replace(String(double.port), String(await freePort()))),
      };
    },
    async () => {
      await double?.[Symbol.asyncDispose]();
      await pair?.stop();
    },
    {},
    connectorContract(),
  );
});
