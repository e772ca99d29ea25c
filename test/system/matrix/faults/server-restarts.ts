import { vitessError } from "../../../adapters/connectors/planetscale/faults.ts";
import { ofMysql } from "../../../adapters/connectors/planetscale/vttablet.ts";
import type { Fault } from "../fault.ts";

const END = "select pg_terminate_backend(pg_backend_pid())";

export const serverRestarts: Fault = {
  name: "the server ends its sessions",
  strikes: "statement",
  postgres: () => ({ text: END }),
  neon: () => ({ text: END }),
  planetscale: ({ double }) => ({
    text: "do 'restart'",
    begin: () =>
      double.fault(vitessError(ofMysql(1053, "Server shutdown in progress", "08S01"), /restart/)),
    end: () => double.heal(),
  }),
};
