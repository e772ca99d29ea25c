/** An edge runtime of some years ago. */

import { build } from "esbuild";
import { expect, test } from "vitest";
import { ROOT } from "../../../../scripts/step.ts";
import { startWorkerd } from "../../../system/workerd/workerd.ts";

async function bundled(contents: string): Promise<string> {
  const { outputFiles: [file] } = await build({
    stdin: { contents, resolveDir: ROOT, loader: "ts" },
    bundle: true,
    write: false,
    format: "esm",
    target: "es2022",
    // Anything that is not in this repository would fail to resolve here.
    packages: "external",
    logLevel: "silent",
  });
  return file?.text ?? "";
}

test("the connector runs in workerd with a compatibility date before 2024-11-11, without nodejs_compat", async () => {
  const contents = await bundled(
    `import { planetscale } from "./adapters/connectors/planetscale/mod.ts";
     export default { async fetch() {
       const connector = planetscale({ host: "h", username: "u", password: "p", fetch: (url, init) => {
         new Request(url, init);
         return Promise.resolve(Response.json({ session: {}, result: { rowsAffected: "3" } }));
       } });
       const connection = await connector.connect({ timeoutMs: 1000 });
       return Response.json(await connection.run("delete from t", [], { prepare: false }));
     } };`,
  );
  await using workerd = await startWorkerd({
    entry: { text: contents },
    compatibilityDate: "2024-09-01",
    nodeCompat: false,
  });
  expect(await (await workerd.fetch("/")).json()).toEqual({
    rows: [],
    fields: [],
    rowsAffected: 3,
  });
});
