/** Sockets as workerd's builds before October 2026 have them: a read detaches its buffer, and a detached one ends the reading. */

import type { Buffer } from "node:buffer";
import type * as net from "node:net";
import { expect, test, vi } from "vitest";
import { postgres } from "../../../../../adapters/connectors/postgres/mod.ts";
import { openGate } from "../gate.ts";
import { tlsServer } from "../tls-server.ts";

vi.mock(
  "../../../../../adapters/shared/runtimes/workerd.ts",
  () => ({ isWorkerd: true }),
);
vi.mock("../../../../../adapters/shared/postgres/protocol/node-modules.ts", async (original) => {
  const real = await import("node:net");
  const connect = ({ onread, ...options }: net.TcpNetConnectOpts): net.Socket => {
    const socket = real.connect(options);
    if (onread === undefined) return socket;
    const push = socket.push.bind(socket);
    socket.push = (bytes: Buffer | null) => {
      if (bytes === null) return push(null);
      const given = typeof onread.buffer === "function" ? onread.buffer() : onread.buffer;
      if (given.length === 0) return true;
      const filled = structuredClone(given, { transfer: [given.buffer as ArrayBuffer] });
      filled.set(bytes);
      return onread.callback(bytes.length, filled);
    };
    return socket.resume();
  };
  return { ...await original<object>(), nodeModule: () => ({ connect }) };
});

test("a query succeeds on a socket that detaches its read buffer, as in older workerd", async () => {
  await using gate = await openGate(tlsServer("N", { cancels: [], secured: [] }));
  const connection = await postgres(gate.url).connect({ timeoutMs: 5_000 });
  const { rows } = await connection.run("select 7 as pid", [], { prepare: false });
  expect(rows).toEqual([{ pid: 7 }]);
  await connection.close();
});
