/** The packed `holdfast/compat/neon` finds the copy of Neon's package on which Drizzle 0.45 has set its parsers. */

import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { build, type BuildOptions } from "esbuild";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { run } from "../../scripts/step.ts";
import { installPacked, type PackedProject } from "./packed.ts";

const NEON = "@neondatabase/serverless", ENTRY = "holdfast/compat/neon";
const LOADERS = { require: "require", import: "await import" };
type Loader = keyof typeof LOADERS;

/** It prints the type of a date before and after Drizzle has taken a wrapper of the tag. */
function programOf(ofHoldfast: Loader, ofDrizzle?: Loader): string {
  const withDrizzle = ofDrizzle &&
    `const { drizzle } = ${LOADERS[ofDrizzle]}("drizzle-orm/neon-http");
    const db = drizzle({ client: { query: (...given) => sql.query(...given), transaction: sql.transaction } });
    console.log(typeof (await db.batch([db.execute("select current_date")]))[0].rows[0].day);`;
  return `(async () => {
    const { neon, neonConfig } = ${LOADERS[ofHoldfast]}("${ENTRY}");
    const result = { command: "SELECT", rowCount: 1, fields: [{ name: "day", dataTypeID: 1082 }], rows: [["2026-03-01"]] };
    neonConfig.fetchFunction = async (_, { body }) => {
      const { queries } = await new Response(body).json();
      return Response.json(queries ? { results: queries.map(() => result) } : result);
    };
    const sql = neon("postgres://app:secret@db.localhost/app");
    console.log(typeof (await sql\`select current_date\`)[0].day);
    ${withDrizzle ?? ""}
  })();`;
}

const AROUND_DRIZZLE = { code: 0, stdout: "object\nstring\n", stderr: "" };

let project: PackedProject;
beforeAll(async () => {
  project = await installPacked([NEON, "drizzle-orm"]);
});
afterAll(() => project?.[Symbol.dispose]());

function runProgram(text: string, [runtime = "node", ...args]: readonly string[] = []) {
  writeFileSync(join(project.folder, "program.cjs"), text);
  return run(runtime, [...args, "program.cjs"], project.folder);
}

async function bundled(contents: string, options: BuildOptions = {}): Promise<string> {
  const { outputFiles } = await build({
    stdin: { contents, resolveDir: project.folder },
    bundle: true,
    minify: true,
    platform: "node",
    ...options,
    write: false,
  });
  return outputFiles[0]?.text ?? "";
}

describe.each<[Loader, Loader]>([
  ["import", "import"],
  ["require", "require"],
  ["require", "import"],
  ["import", "require"],
])("with holdfast by %s and Drizzle by %s", (ofHoldfast, ofDrizzle) => {
  const program = programOf(ofHoldfast, ofDrizzle);

  test.each(["node", "bun", "deno run -A"])(
    "Drizzle gets texts in %s",
    async (command) => {
      expect(await runProgram(program, command.split(" "))).toEqual(AROUND_DRIZZLE);
    },
  );

  // An ES module cannot reach the CommonJS copy in a bundle.
  test.skipIf(ofHoldfast === "import" && ofDrizzle === "require")(
    "Drizzle gets texts in a minified bundle",
    async () => {
      expect(await runProgram(await bundled(program))).toMatchObject(AROUND_DRIZZLE);
    },
  );

  test("Drizzle gets texts if Neon's package is an alias of the entry", async () => {
    const bundle = await bundled(program, {
      alias: { [NEON]: ENTRY },
      absWorkingDir: project.folder,
    });
    expect(await runProgram(bundle)).toMatchObject(AROUND_DRIZZLE);
  });
});

test("a required Drizzle gets texts in a Node without require(esm)", async () => {
  const node = ["node", "--no-experimental-require-module"];
  expect(await runProgram(programOf("require", "require"), node)).toEqual(AROUND_DRIZZLE);
});

test.each(["import", "require"] as const)(
  "the entry works by %s without Neon's package",
  async (loader) => {
    using bare = await installPacked([]);
    const contents = programOf(loader);
    const bundle = await bundled(contents, { stdin: { contents, resolveDir: bare.folder } });
    for (const text of [contents, bundle]) {
      writeFileSync(join(bare.folder, "program.cjs"), text);
      expect(await run("node", ["program.cjs"], bare.folder))
        .toMatchObject({ code: 0, stdout: "object\n", stderr: "" });
    }
  },
);
