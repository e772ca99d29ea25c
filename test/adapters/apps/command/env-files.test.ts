/** `.env` files, as people save them. */

import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { EnvFiles } from "../../../../adapters/apps/command/env-files.ts";
import { freePort } from "../../../support/cluster/place.ts";
import { served, start } from "./process.ts";

function folderWith(files: Record<string, string | Buffer>): string {
  const folder = mkdtempSync(join(tmpdir(), "holdfast-env-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  for (const [name, text] of Object.entries(files)) writeFileSync(join(folder, name), text);
  return folder;
}

const valueIn = (text: string | Buffer) =>
  new EnvFiles(folderWith({ ".env": text })).get("DB")?.value;

test.each([
  ["\uFEFFDB=a?b=c \r\nX=1\r\n", "a?b=c"],
  [Buffer.from("\uFEFFDB=é\r\n", "utf16le"), "é"],
  ['  export DB = "a # b" # comment', "a # b"],
  ["DB=a#b # comment", "a#b"],
  ["DB=old\nDB=new\n# DB=comment", "new"],
  ['DB=a\nKEY="first\nDB=inside\n"', "a"],
  ["DB=\nX=1", undefined],
  ["DB=${DB_A}:$DB_A:${DB_B:-5432}\nDB_A=a", "a:a:5432"],
  ["DB_A=a\nDB='${DB_A}'", "${DB_A}"],
  ["DB_A=a\nDB=pa$$word\\$DB_A", "pa$$word$DB_A"],
])("reads %j", (text, value) => {
  expect(valueIn(text)).toBe(value);
});

test.each([
  ["DB in .env refers to DB_A, which is not set", "DB=${DB_A}"],
  ["refers to itself", "DB=${DB}${DB}"],
  ["at most 1 MB", " ".repeat(1_000_001)],
])("says: %s", (message, text) => {
  expect(() => valueIn(text)).toThrow(message);
});

test("a folder named .env is ignored", () => {
  const folder = folderWith({ ".env.local": "DB=a" });
  mkdirSync(join(folder, ".env"));
  expect(new EnvFiles(folder).get("DB")).toEqual({ value: "a", source: ".env.local" });
});

test("doctor prefers the environment to .env.local to .env, and says which it uses", async () => {
  const address = `127.0.0.1:${await freePort()}`;
  const url = `postgres://app:secret@${address}/`;
  const folder = folderWith({ ".env": `A=${url}a\nB=no\nC=no`, ".env.local": `B=${url}b\nC=no` });
  const { stdout, stderr } = await start(["doctor", "A", "B", "C"], { C: `${url}c` }, folder).ended;
  expect(stderr).toBe("Using A from .env\nUsing B from .env.local\nUsing C from the environment\n");
  for (const name of "abc") expect(stdout).toContain(`${address}/${name}`);
});

test("doctor reads .dev.vars last, and expands nothing in it", async () => {
  const url = `postgres://app:secret@127.0.0.1:${await freePort()}/`;
  const literal = url.replace("secret", "${UNSET}");
  const folder = folderWith({ ".env": `A=${url}a`, ".dev.vars": `A=no\nB="${literal}b"` });
  const { stderr } = await start(["doctor", "A", "B"], {}, folder).ended;
  expect(stderr).toBe("Using A from .env\nUsing B from .dev.vars\n");
});

test("doctor takes POSTGRES_URL if DATABASE_URL is not set", async () => {
  const url = `postgres://app:secret@127.0.0.1:${await freePort()}/`;
  const doctor = (files: Record<string, string>, env = {}, ...args: string[]) =>
    start(["doctor", ...args], env, folderWith(files)).ended;
  const [inFile, inEnvironment, both, named, other] = await Promise.all([
    doctor({ ".env.local": `POSTGRES_URL=${url}vercel` }),
    doctor({}, { POSTGRES_URL: `${url}vercel` }),
    doctor({ ".dev.vars": `DATABASE_URL=${url}own` }, { POSTGRES_URL: `${url}vercel` }),
    doctor({}, { POSTGRES_URL: `${url}vercel` }, "DATABASE_URL"),
    doctor({ ".env": `SHOP_URL=${url}shop` }),
  ]);
  expect(inFile.stderr).toBe("Using POSTGRES_URL from .env.local\n");
  for (const { stdout } of [inFile, inEnvironment]) expect(stdout).toContain("127.0.0.1");
  expect(both.stderr).toBe("Using DATABASE_URL from .dev.vars\n");
  expect([named.code, other.code]).toEqual([2, 2]);
  expect(other.stderr).toMatch(/DATABASE_URL or POSTGRES_URL.*SHOP_URL/s);
  expect(other.stderr).not.toContain("secret");
});

test("the API's token is not taken from .dev.vars", () => {
  const folder = folderWith({ ".dev.vars": "HOLDFAST_TOKEN=local" });
  expect(new EnvFiles(folder).get("HOLDFAST_TOKEN")).toBeUndefined();
});

test("only a command that reads takes the API from .env, and never with another token", async () => {
  const tokens: unknown[] = [];
  const api = await served({
    fetch(request) {
      tokens.push(request.headers.get("authorization"));
      return new Response(null, { status: 404 });
    },
  });
  onTestFinished(() => api.close());
  const folder = folderWith({ ".env": `HOLDFAST_URL=${api.url}\nHOLDFAST_TOKEN=filed` });
  const [read, ...refused] = await Promise.all([
    start(["status"], {}, folder).ended,
    start(["status"], { HOLDFAST_TOKEN: "other" }, folder).ended,
    start(["status", "--url", api.url], {}, folder).ended,
    start(["isolate", "a"], {}, folder).ended,
  ]);
  expect(read.stderr).toContain("Using HOLDFAST_URL from .env");
  for (const { stderr } of refused) expect(stderr).toContain("Only status and watch read .env");
  expect(tokens).toEqual(["Bearer filed"]);
});

test("doctor names the variables that it has not checked, and a command that checks them", async () => {
  const url = `postgres://app:secret@127.0.0.1:${await freePort()}/`;
  const folder = folderWith({
    ".env":
      `DATABASE_URL=${url}a\nSAME=$DATABASE_URL\nBUILT=\${SAME}2\nBROKEN=\${UNSET}\nCACHE=redis://x`,
    ".dev.vars": `REPLICA_URL=${url}b\nDATABASE_URL=${url}c\nSHOP=mysql://app:secret@x`,
  });
  async function notesFor(...args: string[]): Promise<unknown[]> {
    const { stdout, stderr } = await start(
      ["doctor", "--json", ...args],
      { lower_url: `${url}d` },
      folder,
    ).ended;
    expect(stdout + stderr).not.toMatch(/secret|:\/\/|no-url/);
    return JSON.parse(stdout).findings.filter(({ code }: { code: string }) => code === "unchecked");
  }
  const names = ["DATABASE_URL", "BUILT", "lower_url", "REPLICA_URL"];
  const lasting = ["DATABASE_URL of .dev.vars", "MySQL URL in SHOP"].map((part) => ({
    says: expect.stringContaining(part),
  }));
  expect(await notesFor()).toMatchObject([
    { commands: [`npx holdfast doctor ${names.join(" ")}`] },
    ...lasting,
  ]);
  expect(await notesFor(...names)).toMatchObject(lasting);
  expect(await notesFor(`${url}a`)).toMatchObject([{
    commands: ["npx holdfast doctor <URL 1> BUILT lower_url REPLICA_URL"],
  }, ...lasting]);
});
