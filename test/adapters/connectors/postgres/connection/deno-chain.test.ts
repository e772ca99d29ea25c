import { Buffer } from "node:buffer";
import { X509Certificate } from "node:crypto";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { expect, onTestFinished, test } from "vitest";
import { readCertificate } from "../../../../../adapters/shared/postgres/protocol/certificate.ts";
import { run } from "../../../../../scripts/step.ts";
import { whyNoProgram } from "../../../../package/docs/shell.ts";
import { openGate } from "../gate.ts";
import { CERTIFICATE, tlsServer } from "../tls-server.ts";
import { AUTHORITY, curve, type Issued, issuerIn, revoke, SERVER } from "./chains.ts";

const missing = whyNoProgram("openssl");

test.skipIf(missing)(`on Deno, only a valid chain is accepted ${missing ?? ""}`, async () => {
  const folder = mkdtempSync(join(tmpdir(), "holdfast-chains-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const issue = issuerIn(folder);
  const authority = (order = {}) => issue({ name: "root", extensions: AUTHORITY, ...order });
  const server = (by: Issued, flags = "") => issue({ by, extensions: SERVER, flags });
  const root = authority(), other = authority();
  const rsa = authority({ keyType: "rsa:2048" }), p521 = authority({ keyType: curve("P-521") });
  const middle = authority({ by: root, name: "middle" });
  const forged = issue({ by: other, name: "middle" });
  const client = issue({ by: root, name: "client", extensions: SERVER });
  const own = issue({ extensions: `${AUTHORITY}\n${SERVER}` });
  const old = issue({ by: root });
  const isVersion1 = !new X509Certificate(old.cert).raw.includes("a003020102", 0, "hex");
  const pss = "-sigopt rsa_padding_mode:pss -sigopt rsa_pss_saltlen:-1";
  const cases: [name: string, outcome: string, ca: Issued, leaf: Issued, ...Issued[]][] = [
    ["valid", "accepted", root, server(root)],
    ["out of order", "accepted", root, server(middle), client, root, middle],
    ["its own authority", "accepted", own, own],
    ["RSA-PSS", "accepted", rsa, server(rsa, pss)],
    ["P-521", "accepted", p521, server(p521)],
    ["forged leaf", "refused", root, issue({ by: other })],
    ["forged intermediate", "refused", root, server(forged), forged],
    ["a leaf as issuer", "refused", root, issue({ by: client }), client],
    ["expired", "refused", root, issue({ by: root, flags: "-days -1" })],
    ["wrong name", "refused", root, issue({ by: root, name: "elsewhere" })],
    ["version 1", isVersion1 ? "refused" : "accepted", root, old],
  ];
  const urls = await Promise.all(cases.map(async ([name, , ca, ...chain]) => {
    const identity = { key: chain[0].key, cert: chain.map(({ cert }) => cert).join("") };
    const gate = await openGate(tlsServer("S", { cancels: [], secured: [] }, identity));
    onTestFinished(async () => await gate[Symbol.asyncDispose]());
    const query = `host=localhost&sslmode=verify-full&sslrootcert=${ca.path}.crt`;
    return [name, `${gate.url}?${query}`];
  }));
  const child = fileURLToPath(new URL("deno-chain-child.ts", import.meta.url));
  const { stdout, stderr } = await run("deno", ["run", "-A", child, JSON.stringify(urls)]);
  expect(stderr).toBe("");
  expect(JSON.parse(stdout)).toEqual(Object.fromEntries(cases));
});

test.skipIf(missing).each([
  ["node", "refused", []],
  ["bun", "refused", []],
  ["deno", "ERR_OPTION_NOT_IMPLEMENTED", ["run", "-A"]],
])("a revoked certificate on %s: %s", async (runtime, revoked, flags) => {
  const folder = mkdtempSync(join(tmpdir(), "holdfast-revoked-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const issue = issuerIn(folder);
  const root = issue({ name: "root", extensions: AUTHORITY });
  const leaf = issue({ by: root, extensions: SERVER });
  await using gate = await openGate(
    tlsServer("S", { cancels: [], secured: [] }, { key: leaf.key, cert: leaf.cert }),
  );
  const url = `${gate.url}?host=localhost&sslmode=verify-full&sslrootcert=${root.path}.crt`;
  const urls = [["withoutList", url], ["revoked", `${url}&sslcrl=${revoke(leaf, root)}`], [
    "modern",
    `${url}&ssl_min_protocol_version=TLSv1.3`,
  ]];
  const child = fileURLToPath(new URL("deno-chain-child.ts", import.meta.url));
  const { stdout } = await run(runtime, [...flags, child, JSON.stringify(urls)]);
  expect(JSON.parse(stdout)).toEqual({ withoutList: "accepted", modern: "accepted", revoked });
});

test.skipIf(missing)("on Deno, holdfast/postgres-js refuses a revocation list too", async () => {
  const folder = mkdtempSync(join(tmpdir(), "holdfast-revoked-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const issue = issuerIn(folder), root = issue({ name: "root", extensions: AUTHORITY });
  const leaf = issue({ by: root, extensions: SERVER });
  await using gate = await openGate(tlsServer("S", { cancels: [], secured: [] }, leaf));
  const query = `sslmode=verify-ca&sslrootcert=${root.path}.crt&sslcrl=${revoke(leaf, root)}`;
  const child = fileURLToPath(new URL("deno-chain-child.ts", import.meta.url));
  const urls = JSON.stringify([["postgresJs", `${gate.url}?${query}`]]);
  const { stdout } = await run("deno", ["run", "-A", child, urls]);
  expect(JSON.parse(stdout)).toEqual({ postgresJs: "ERR_OPTION_NOT_IMPLEMENTED" });
});

test("a certificate's canonical form has no longer length and no trailing bytes", () => {
  const { raw } = new X509Certificate(CERTIFICATE);
  const longer = Buffer.concat([Buffer.from("308300", "hex"), raw.subarray(2)]);
  for (const der of [raw, longer, Buffer.concat([raw, Buffer.alloc(1)])]) {
    expect(readCertificate(der).canonical).toEqual(raw);
  }
});
