import { afterAll, beforeAll, describe, expect, test } from "vitest";
import {
  type Recorder,
  startRecorder,
} from "../../adapters/connectors/postgres/hyperdrive/recorder.ts";
import { type Cluster, startCluster, whyNoCluster } from "../../support/cluster/mod.ts";
import { startWorkerd, type Workerd } from "./workerd.ts";

const missing = whyNoCluster();
if (missing) console.error(missing);

const TYPES = "text int4 bool jsonb bytea timestamptz int4[] jsonb[] mood mood[] document".split(
  " ",
);

describe.skipIf(missing)(`values through a Hyperdrive binding ${missing ?? ""}`, () => {
  let cluster: Cluster;
  let recorder: Recorder;
  let place: Workerd;
  beforeAll(async () => {
    cluster = await startCluster({ replicas: 0 });
    await cluster.primary.migrate(`create type mood as enum ('calm');
      create domain document as jsonb not null;
      ${TYPES.map((type) => `create table "of ${type}" (v ${type})`).join(";")}`);
    recorder = await startRecorder(cluster.primary.url());
    place = await startWorkerd({
      entry: new URL("hyperdrive-values-worker.ts", import.meta.url),
      hyperdrives: { DB: recorder.url },
      bindings: { URL: cluster.primary.url() },
    });
  });
  afterAll(async () => {
    await place?.dispose();
    recorder?.[Symbol.dispose]();
    await cluster?.stop();
  });

  test.each(TYPES)(
    "are those of a direct connection, and each Parse is executed: %s",
    async (type) => {
      const outcomes = async (isDirect: boolean) =>
        (await place.fetch("/", { method: "POST", body: JSON.stringify({ type, isDirect }) }))
          .json();
      const direct = await outcomes(true);
      expect(JSON.stringify(direct)).toContain('{"v":"');
      expect(await outcomes(false)).toEqual(direct);
      expect(recorder.requests.splice(0).filter((one) => /P(?!D?BE)|H/.test(one))).toEqual([]);
    },
    120_000,
  );
});
