/**
 * Makes every workerd of this process trust the tests' certificate. Miniflare reads the trusted certificates when it is
 * loaded, so this has to be the first import.
 *
 * @module
 */

import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { createRequire } from "node:module";
import { tmpdir } from "node:os";
import { join } from "node:path";
import process from "node:process";
import { CERTIFICATE } from "../test/system/workerd/certificate.ts";

const folder = mkdtempSync(join(tmpdir(), "holdfast-trust-"));
const file = join(folder, "trusted.pem");
const before = process.env["NODE_EXTRA_CA_CERTS"];
writeFileSync(file, CERTIFICATE);
process.env["NODE_EXTRA_CA_CERTS"] = file;
createRequire(import.meta.url)("miniflare");
// Child processes inherit the environment.
if (before === undefined) delete process.env["NODE_EXTRA_CA_CERTS"];
else process.env["NODE_EXTRA_CA_CERTS"] = before;
rmSync(folder, { recursive: true });
