import { expect, test } from "vitest";
import { CLUSTER_DEFAULTS } from "../../../src/model/cluster-rules.ts";
import {
  CIRCUIT_NUMBERS,
  HOLDFAST_NUMBERS,
  OUTLIER_NUMBERS,
  SHARING_NUMBERS,
} from "../../../src/model/generated/defaults.ts";

test("the default rules of a store are the defaults of the options", () => {
  const { hearingMs: _hearing, evidenceMs: _evidence, trialTimeoutMs: _trial, ...shared } =
    CLUSTER_DEFAULTS;
  expect({ ...CIRCUIT_NUMBERS, ...HOLDFAST_NUMBERS, ...OUTLIER_NUMBERS, ...SHARING_NUMBERS })
    .toMatchObject(shared);
});
