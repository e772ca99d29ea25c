/** An application on the packed package, built and started by the Next.js of `examples/next`. */

import { spawn } from "node:child_process";
import { cpSync, existsSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { ROOT, run } from "../../../scripts/step.ts";
import { until } from "../../support/cluster/mod.ts";
import { freePort } from "../../support/cluster/place.ts";
import { installPacked } from "../packed.ts";

export const EXAMPLE: string = join(ROOT, "examples/next");
const NEXT = "node_modules/next/dist/bin/next";

export function whyNoNext(): string | undefined {
  return existsSync(join(EXAMPLE, NEXT))
    ? undefined
    : "NO NEXT.JS HERE: run `npm ci --prefix examples/next`";
}

export class NextApplication implements Disposable {
  readonly folder: string = mkdtempSync(join(tmpdir(), "holdfast-next-"));
  /** What the build and the server have printed. */
  output = "";
  readonly #resources = new DisposableStack();

  /** Copies these paths of `examples/next`, and these packages of the repository. */
  async install(paths: readonly string[], packages: readonly string[]): Promise<void> {
    const copy = (from: string, path: string, dereference = false): void =>
      cpSync(join(from, path), join(this.folder, path), { recursive: true, dereference });
    for (const path of paths) copy(EXAMPLE, path);
    using packed = await installPacked([]);
    copy(packed.folder, "node_modules/holdfast");
    for (const name of packages) copy(ROOT, join("node_modules", name), true);
    this.write({
      ".env": "NEXT_TELEMETRY_DISABLED=1\n",
      // By default Next.js asks a hosted service for advisories.
      "next.config.js": "export default { experimental: { agentUpgrade: false } };",
    });
  }

  write(files: Readonly<Record<string, string>>): void {
    for (const [path, text] of Object.entries(files)) {
      mkdirSync(dirname(join(this.folder, path)), { recursive: true });
      writeFileSync(join(this.folder, path), text);
    }
  }

  setVariables(variables: Readonly<Record<string, string>>): void {
    const lines = Object.entries(variables).map(([name, value]) => `${name}="${value}"\n`);
    writeFileSync(join(this.folder, ".env"), lines.join(""), { flag: "a" });
  }

  async build(nodeOptions: readonly string[] = []): Promise<void> {
    const { code, stdout, stderr } = await run(
      "node",
      [...nodeOptions, NEXT, "build"],
      this.folder,
    );
    this.output += stdout + stderr;
    if (code !== 0) throw new Error(`next build: ${this.output}`);
  }

  /** Returns the server's URL, once it answers. */
  async start(nodeOptions: readonly string[] = []): Promise<string> {
    const port = await freePort(), url = `http://127.0.0.1:${port}/`;
    const args = [...nodeOptions, NEXT, "start", "-p", `${port}`, "-H", "127.0.0.1"];
    const child = spawn("node", args, { cwd: this.folder });
    this.#resources.defer(() => void child.kill("SIGKILL"));
    for (const stream of [child.stdout, child.stderr]) {
      stream.on("data", (chunk: Buffer) => this.output += chunk.toString());
    }
    await until(() => fetch(url).then(({ status }) => status < 500, () => false), {
      what: "next start",
      timeoutMs: 60_000,
      detail: () => this.output,
    });
    return url;
  }

  [Symbol.dispose](): void {
    this.#resources.dispose();
    rmSync(this.folder, { recursive: true, force: true });
  }
}
