/**
 * Runs in an isolate before the README's code, and puts it into a region. Every region has the same URLs, because the
 * store knows a server by its address. So the distance is added below the driver, where a socket is opened.
 */

import { env } from "cloudflare:workers";
import { overNetwork } from "../clients/invocation.ts";
import type { Objects, Routes } from "./host-worker.ts";

type Address = string | { readonly port: number };

interface Sockets {
  connect(address: Address, ...rest: unknown[]): unknown;
}

const { routes, objects } = env as { routes: Routes; objects: Objects };

function routed(address: Address): Address {
  if (typeof address === "string") {
    return address.replace(/\d+$/, (port) => `${routes.ports[Number(port)] ?? port}`);
  }
  return { ...address, port: routes.ports[address.port] ?? address.port };
}

const builtin = process.getBuiltinModule.bind(process);
Object.assign(process, {
  getBuiltinModule(name: string): object | undefined {
    if (name !== "cloudflare:sockets" && name !== "node:net") return builtin(name);
    const sockets = builtin(name) as Sockets;
    const connect: Sockets["connect"] = (address, ...rest) =>
      sockets.connect(routed(address), ...rest);
    return { ...sockets, connect };
  },
});

function getByName(name: string): object {
  const network = { storeState: "up", roundTripMs: routes.objectMs } as const;
  return new Proxy({}, {
    get: (_, method: string) => (...args: unknown[]) =>
      overNetwork(network, () => objects.forward(name, method, args)),
  });
}

Object.assign(env, { HOLDFAST: { getByName } });
