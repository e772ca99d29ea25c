/** The declaration files of the packed package, as a user's compiler reads them with `skipLibCheck: false`. */

import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { beforeAll, expect, test } from "vitest";
import { entries } from "../../scripts/api.ts";
import { run } from "../../scripts/step.ts";
import { COMPAT_PROGRAM } from "./compat-program.ts";
import { installPacked, PEERS } from "./packed.ts";

const PROGRAM = Object.keys(entries())
  .map((name, index) => `export * as entry${index} from "holdfast${name.slice(1)}";\n`).join("");

/** The compiler also checks the declarations of all peers, which takes minutes on a busy machine. */
const TIMEOUT_MS = 300_000;

let shipped: string[];
/** The compiler's errors, followed by the files that it has read. */
let output: string[];

beforeAll(async () => {
  using project = await installPacked([...PEERS, "@types/node", "@types/pg"]);
  const programs = ["program.mts", "program.cts"];
  for (const file of programs) writeFileSync(join(project.folder, file), PROGRAM + COMPAT_PROGRAM);
  const checks = ["--noEmit", "--strict", "--skipLibCheck", "false", "--listFiles"];
  const platform = ["--module", "nodenext", "--target", "esnext", "--types", "node"];
  const { stdout } = await run("tsc", [...checks, ...platform, ...programs], project.folder);
  shipped = project.files.filter((path) => /\.d\.c?ts$/.test(path));
  output = stdout.split(/\r?\n/);
}, TIMEOUT_MS);

test("the package ships exactly the declaration files that its entry points reach", () => {
  const read = output.flatMap((line) => /\/node_modules\/holdfast\/(\S+ts)$/.exec(line)?.[1] ?? []);
  expect(read).toContain("dist/mod.d.ts");
  expect(shipped.toSorted()).toEqual(read.toSorted());
});

test("the declarations of every entry point and a program for holdfast/compat compile, as ESM and as CommonJS", () => {
  const errors = output.filter((line) => /\berror TS\d+/.test(line));
  // Drizzle's own declarations have errors, such as imports of drivers that are not installed.
  expect(errors.filter((line) => !/^[^(]*node_modules\/drizzle-orm\//.test(line))).toEqual([]);
});
