/**
 * A registry of the few packages that it is given, on this machine: what people install, as they install it.
 */

import { createHash } from "node:crypto";
import { readFileSync } from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { run } from "../../../scripts/step.ts";
import { tarball } from "../packed.ts";

export interface Registry extends AsyncDisposable {
  readonly url: string;
}

interface Packed {
  readonly name: string;
  readonly version: string;
  readonly filename: string;
}

/** Serves the packages in these folders; `work` is where it may write. */
export async function startRegistry(folders: readonly string[], work: string): Promise<Registry> {
  const packed = await Promise.all(folders.map(async (folder) => {
    const manifest = JSON.parse(readFileSync(join(folder, "package.json"), "utf8")) as Packed;
    if (manifest.name === "holdfast") {
      return { manifest, filename: "holdfast.tgz", bytes: readFileSync(await tarball()) };
    }
    const terms = ["--json", "--ignore-scripts", "--offline", "--pack-destination", work];
    const [{ filename }] = JSON.parse(
      (await run("npm", ["pack", ...terms], folder)).stdout,
    ) as [Packed]; // npm's own format
    return { manifest, filename, bytes: readFileSync(join(work, filename)) };
  }));
  const server = createServer(({ url = "" }, response) => {
    const path = decodeURIComponent(url).slice(1);
    const file = packed.find(({ filename }) => filename === path);
    const found = packed.find(({ manifest }) => manifest.name === path);
    if (file !== undefined) return void response.end(file.bytes);
    if (found === undefined) return void response.writeHead(404).end("{}");
    const { manifest, filename, bytes } = found;
    const integrity = `sha512-${createHash("sha512").update(bytes).digest("base64")}`;
    const dist = { tarball: `${address()}${filename}`, integrity };
    response.end(JSON.stringify({
      name: manifest.name,
      "dist-tags": { latest: manifest.version },
      versions: { [manifest.version]: { ...manifest, dist } },
    }));
  });
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  const address = (): string => `http://127.0.0.1:${(server.address() as AddressInfo).port}/`;
  return {
    url: address(),
    [Symbol.asyncDispose]: () =>
      new Promise((resolve) => {
        server.closeAllConnections();
        server.close(() => resolve());
      }),
  };
}
