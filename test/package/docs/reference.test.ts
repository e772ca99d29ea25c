import { readFileSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, test } from "vitest";
import { scripted } from "../../../adapters/connectors/scripted/mod.ts";
import { createHoldfast, OptionError } from "../../../mod.ts";
import { ROOT } from "../../../scripts/step.ts";
import { Holdfast } from "../../../src/holdfast.ts";
import { ReservedConnection } from "../../../src/reserved.ts";
import { Session } from "../../../src/session.ts";
import { Transaction } from "../../../src/transaction.ts";

const read = (file: string): string => readFileSync(join(ROOT, file), "utf8");
const api = read("docs/api.md");

const UNKNOWN: object = { noSuchOption: true };

describe("docs/api.md", () => {
  test.each([
    { variable: "db", type: Holdfast },
    { variable: "session", type: Session },
    { variable: "tx", type: Transaction },
    { variable: "connection", type: ReservedConnection },
  ])("has a heading for exactly the named members of $variable", ({ variable, type }) => {
    const names = Object.getOwnPropertyNames(type.prototype).filter((name) =>
      name !== "constructor" && !name.startsWith("~")
    );
    const headings = api.match(new RegExp(`(?<=^### ${variable}\\.)\\w+$`, "gm"));
    expect(headings?.toSorted()).toEqual(names.toSorted());
  });

  test.each<[string, (db: Holdfast) => unknown]>([
    ["query", (db) => db.query("select 1", [], UNKNOWN)],
    ["transaction", (db) => db.transaction((tx) => tx.query("select 1"), UNKNOWN)],
    ["batch", (db) => db.batch(["select 1"], UNKNOWN)],
    ["session", (db) => db.session(UNKNOWN)],
    ["reserve", (db) => db.reserve(UNKNOWN)],
    ["stream", (db) => db.stream("select 1", [], UNKNOWN).next()],
  ])("lists exactly the options that db.%s accepts", async (method, call) => {
    const db = createHoldfast({ endpoints: [{ id: "db", connector: scripted() }] });
    const error = await Promise.resolve(db).then(call).catch((thrown: unknown) => thrown);
    await db.close();
    expect(error).toBeInstanceOf(OptionError);
    const accepted = (error as OptionError).problems
      .flatMap(({ allowed }) => allowed.replace("one of ", "").split(", "));
    const section = api.split("\n### ").find((text) => text.startsWith(`db.${method}\n`));
    const listed = section?.match(/(?<=^- Options:)[^-]+/m)?.[0].match(/\w+/g);
    expect(listed?.toSorted()).toEqual(accepted.toSorted());
  });

  test("describes every signature", () => {
    expect(api.match(/^`\w+[(<:].*[)\w>\]}]`\n\n- .*/gm)).toBeNull();
  });
});

describe.each(["docs/api.md", "docs/options.md"])("%s", (file) => {
  const [, generated = ""] = read(file).split("The rest of this page is generated");

  test("has a description in every table row, except for discriminants", () => {
    const tables = generated.match(/(?:^\|.*\n)+/gm) ?? [];
    expect(tables.length).toBeGreaterThan(10);
    const undescribed = tables.flatMap((table) => {
      const [head = "", , ...rows] = table.trimEnd().split("\n");
      // The generator omits a column that is empty in every row.
      const hasColumn = /(?:Description|Meaning|The usual way) \|$/.test(head);
      return rows.filter((row) => !hasColumn || /\| +\|$/.test(row));
    });
    expect(undescribed.filter((row) => !/^\| `\w+` \| `"\w+"` \|/.test(row))).toEqual([]);
  });

  test("refers to no source file, and has no unrendered tag", () => {
    expect(generated.match(/\w+\.ts\b|availability\sguide|@(?:link|default|range)/g)).toBeNull();
  });
});
