/**
 * Turns the manual's examples into programs, and runs them on Node.
 *
 * @module
 */

import { execFile } from "node:child_process";
import { writeFileSync } from "node:fs";
import { stripTypeScriptTypes } from "node:module";
import { join } from "node:path";
import process from "node:process";
import type { ToolResult } from "../../../scripts/step.ts";
import type { Cluster } from "../../support/cluster/mod.ts";
import { type Block, blocksIn } from "./blocks.ts";
import { environmentOf, withAddresses } from "./servers.ts";

/** The file that a block stands in. */
export function pageOf({ where }: Block): string {
  return where.replace(/:\d+$/, "");
}

/** The name of a block's program: `README.md:12` → `readme-md-12`. */
export function nameOf({ where }: Block): string {
  return where.toLowerCase().replaceAll(/[^a-z0-9]+/g, "-");
}

/**
 * The block whose client an example uses if it creates none: the block of its own page that begins with `// db.js`, or
 * else that of docs/replicas.md, which has three endpoints.
 */
function clientOf(block: Block): Block | undefined {
  if (/\b(?:const|using) db\b/.test(block.text) || !/\bdb[.,;)]/.test(block.text)) return undefined;
  return [pageOf(block), "docs/replicas.md"].flatMap(blocksIn)
    .find(({ text }) => text.startsWith("// db.js"));
}

/** A block with the import of its client. A client at module scope is closed, so that the process exits at once. */
export function programOf(block: Block): string {
  const client = clientOf(block);
  // On the first line, so that errors have the block's line numbers.
  const head = client ? `import { db } from "./${nameOf(client)}.js"; ` : "";
  const hasClient = client !== undefined || /^(?:export )?const db\b/m.test(block.text);
  const closesItself = isCommonJs(block) || block.text.includes('"node:test"');
  return `${head}${block.text}${hasClient && !closesItself ? "await db.close();\n" : ""}`;
}

function isCommonJs({ text }: Block): boolean {
  return /\brequire\("/.test(text);
}

/** Runs a block in `folder`. Only its types are removed, so syntax that Node lacks is an error. */
export function runExample(block: Block, folder: string, cluster: Cluster): Promise<ToolResult> {
  const write = (file: string, program: string): void =>
    writeFileSync(join(folder, file), stripTypeScriptTypes(withAddresses(program, cluster)));
  const client = clientOf(block);
  if (client) write(`${nameOf(client)}.js`, client.text);
  const file = `${nameOf(block)}.${isCommonJs(block) ? "cjs" : "js"}`;
  write(file, programOf(block));
  const options = { cwd: folder, env: environmentOf(cluster), timeout: 50_000 };
  return new Promise((resolve) => {
    execFile(
      process.execPath,
      [file],
      { ...options, killSignal: "SIGKILL" },
      (error, stdout, stderr) => {
        resolve({ code: error ? 1 : 0, stdout, stderr });
      },
    );
  });
}
