/**
 * Loads Node's modules at their first use. A Worker needs none of these for a usual connection. On Node an `import`
 * also runs all getters of a module, and one of `node:tls` reads every root certificate (7 ms).
 *
 * @module
 */

import type * as crypto from "node:crypto";
import type * as net from "node:net";
import type * as os from "node:os";
import type * as tls from "node:tls";
import { builtinModule } from "../../runtimes/async-local.ts";

interface NodeModules {
  crypto: Pick<typeof crypto, "createHash" | "createHmac" | "pbkdf2Sync" | "randomBytes">;
  net: Pick<typeof net, "connect">;
  os: Pick<typeof os, "userInfo">;
  tls: Pick<typeof tls, "connect">;
}

let imported: NodeModules | undefined;

/** Whether `nodeModule` needs `importNodeModules` first: Node has `process.getBuiltinModule` only since 20.16. */
export function needsImports(): boolean {
  return imported === undefined && builtinModule("node:buffer") === undefined;
}

export async function importNodeModules(): Promise<void> {
  imported = {
    crypto: await import("node:crypto"),
    net: await import("node:net"),
    os: await import("node:os"),
    tls: await import("node:tls"),
  };
}

export function nodeModule<Name extends keyof NodeModules>(name: Name): NodeModules[Name] {
  return (imported?.[name] ?? builtinModule(`node:${name}`)) as NodeModules[Name];
}
