import { setTimeout } from "node:timers/promises";
import { expect, test } from "vitest";
import type { Connection, ConnectOptions } from "../../../../../src/ports/connector.ts";
import { toFirstOf } from "../../../../../adapters/shared/postgres/connecting/several-hosts.ts";

/** A host that is the primary, refuses, or never answers; and how often it was asked. */
function host(kind: "primary" | "refuses" | "silent") {
  const asked = { times: 0 };
  const connect = async ({ timeoutMs }: ConnectOptions): Promise<Connection> => {
    asked.times++;
    // Timers may fire a little early.
    if (kind === "silent") await setTimeout(timeoutMs + 2);
    if (kind !== "primary") throw new Error("no connection");
    return { toldRole: "primary", close: () => Promise.resolve() } as unknown as Connection;
  };
  return { connect, asked };
}

test.each([["silent", 1], ["refuses", 3]] as const)(
  "prefer-standby tries a standby that %s %d times in three connects, and uses the primary",
  async (kind, times) => {
    const [standby, primary] = [host(kind), host("primary")];
    const connect = toFirstOf([standby.connect, primary.connect], "prefer-standby");
    for (let n = 0; n < 3; n++) {
      const connection = await connect({ timeoutMs: 100 } as ConnectOptions);
      expect(connection.toldRole).toBe("primary");
    }
    expect(standby.asked.times).toBe(times);
  },
);
