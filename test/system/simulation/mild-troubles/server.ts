/** A scripted server, and the network before it, with the troubles of a scenario. */

import { scripted, type ScriptedConnector } from "../../../../adapters/connectors/scripted/mod.ts";
import type { Backend, Connection } from "../../../../src/ports/connector.ts";
import { shutDown } from "../../../support/stage/mod.ts";
import { withPipelining } from "../../../support/stage/traffic.ts";
import type { VirtualClock } from "../../../support/virtual.ts";
import type { Trouble } from "./scenario.ts";

/** A slow link gives each connection this many bytes a millisecond, divided by its factor. */
const LINK_SPEED = 200;

/** A statement's first parameter is its time on the server, and the second its payload. */
export function troubledServer(
  clock: VirtualClock,
  troubles: readonly Trouble[],
): ScriptedConnector {
  const server = scripted({ clock, generation: 1 });
  const during = (kind: Trouble["kind"], at: number): Trouble | undefined =>
    troubles.find((one) => one.kind === kind && one.from <= at && at < one.to);
  const awake = (at: number): number => during("server pause", at)?.to ?? at;
  const busy = new Map<Backend, { from: number; to: number }>();
  const isIdle = (backend: Backend): boolean => {
    const { from = 0, to = 0 } = busy.get(backend) ?? {};
    return clock.now() < from || clock.now() >= to;
  };

  function addTroubles(connection: Connection): void {
    const openedAt = clock.now();
    // The worst loss: the open connections back off, while new ones get through.
    const delivered = (at: number): number => {
      const loss = during("lost packets", at);
      return awake(loss !== undefined && openedAt < loss.from ? loss.to : at);
    };
    const backend = {
      received: 0,
      idleAmong: (others: readonly Backend[]) =>
        connection.inspect().then(() => others.filter(isIdle)),
    };
    function exchange<T>(send: () => Promise<T>, ms = 1, bytes = 0): Promise<T> {
      const now = clock.now();
      const from = delivered(now + bytes * (during("slow link", now)?.factor ?? 0) / LINK_SPEED);
      const to = awake(from + ms * (during("slowdown", from)?.factor ?? 1));
      busy.set(backend, { from, to });
      server.latencyMs = delivered(to) - now;
      return send().catch(() => Promise.reject(shutDown())).finally(() => backend.received++);
    }
    const run = connection.run.bind(connection);
    connection.run = (text, params, how) => {
      const [ms, payload] = params as [number?, string?];
      return exchange(() => run(text, params, how), ms, payload?.length);
    };
    for (const name of ["inspect", "measure", "rehearse"] as const) {
      const ask = connection[name]?.bind(connection) as () => Promise<never>;
      connection[name] = () => exchange(ask);
    }
    Object.assign(withPipelining(connection), { backend });
  }

  const connect = server.connect.bind(server);
  // The inherited method would take the plain queue's statements for a busy loop of holdfast.
  server.serve = (answered) => {
    const timer = clock.after(server.latencyMs, answered);
    return () => timer.cancel();
  };
  server.renew = () => server;
  server.connect = async (options) => {
    server.latencyMs = awake(clock.now() + 5) - clock.now();
    const connection = await connect(options);
    addTroubles(connection);
    return connection;
  };
  for (const { kind, from, to } of troubles) {
    if (kind === "process pause") clock.after(from, () => clock.block(to - from));
    if (kind !== "restart") continue;
    clock.after(from, () => server.die());
    clock.after(to, () => server.revive());
  }
  return server;
}
