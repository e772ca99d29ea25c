import type { Fault } from "../fault.ts";
import { ORDINARY } from "../../../support/cluster/roles.ts";

export const refusedLogin: Fault = {
  name: "login refused",
  strikes: "connect",
  postgres: ({ urlOf }) => ({ settings: urlOf(ORDINARY, "wrong") }),
  neon: ({ double }) => ({ settings: double.options(ORDINARY, "wrong") }),
  planetscale: ({ settingsOf }) => ({ settings: settingsOf("wrong") }),
};
