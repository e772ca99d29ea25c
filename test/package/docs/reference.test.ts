import { readFileSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, test } from "vitest";
import { scripted } from "../../../adapters/connectors/scripted/mod.ts";
import { createHoldfast, OptionError } from "../../../mod.ts";
import { ROOT, run } from "../../../scripts/step.ts";
import { entries } from "../../../scripts/api.ts";
import { Holdfast } from "../../../src/holdfast.ts";
import { ReservedConnection } from "../../../src/reserved.ts";
import { Session } from "../../../src/session.ts";
import { StatementRunner } from "../../../src/statement-runner.ts";
import { Transaction } from "../../../src/transaction.ts";
import { referencePages } from "./blocks.ts";

const read = (file: string): string => readFileSync(join(ROOT, file), "utf8");
const api = read("docs/api/holdfast.md");

const UNKNOWN: object = { noSuchOption: true };

describe("docs/api/holdfast.md", () => {
  test.each([
    { variable: "db", type: Holdfast },
    { variable: "session", type: Session },
    { variable: "tx", type: Transaction },
    { variable: "connection", type: ReservedConnection },
  ])("has a heading for exactly the named members of $variable", ({ variable, type }) => {
    const all = [type, StatementRunner].flatMap((one) => Object.getOwnPropertyNames(one.prototype));
    const names = [...new Set(all)].filter((name) =>
      name !== "constructor" && !name.startsWith("~")
    );
    const headings = api.match(new RegExp(`(?<=^#### ${variable}\\.)\\w+$`, "gm"));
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
    const section = api.split("\n#### ").find((text) => text.startsWith(`db.${method}\n`));
    const listed = section?.match(/(?<=^- Options:)[^-]+/m)?.[0].match(/\w+/g);
    expect(listed?.toSorted()).toEqual(accepted.toSorted());
  });

  test("describes every signature", () => {
    expect(api.match(/^`\w+[(<:].*[)\w>\]}]`\n\n- .*/gm)).toBeNull();
  });
});

interface DocMember {
  name: string;
  isOverride?: boolean;
  tsType?: { kind: string };
  jsDoc?: { tags?: { kind: string }[] };
}
interface DocSymbol {
  name: string;
  declarations: {
    location: { filename: string };
    def: { properties?: DocMember[]; methods?: DocMember[] };
  }[];
}

/** The entry point's own exports according to `deno doc`, so that a name which the generator overlooks fails the test. */
async function symbolsOf(file: string): Promise<DocSymbol[]> {
  const { nodes } = JSON.parse((await run("deno", ["doc", "--json", file])).stdout);
  return Object.values<{ symbols: DocSymbol[] }>(nodes).flatMap(({ symbols }) => symbols)
    .filter(({ declarations }) =>
      declarations.some(({ location }) => !location.filename.includes("node_modules"))
    );
}

function isPublic({ name, jsDoc, isOverride, tsType }: DocMember): boolean {
  if (name === "name" && (isOverride || tsType?.kind === "literal")) return false;
  return !/^[#[~]/.test(name) && !jsDoc?.tags?.some(({ kind }) => kind === "internal");
}

test.each(Object.entries(entries()))(
  "the reference has every name of %s, with its members",
  async (entry, file) => {
    const title = `# Reference of \`holdfast${entry.slice(1)}\``;
    const text = referencePages().map(read).filter((page) => page.includes(title)).join("\n");
    const sections = text.split(/^### /m);
    const alsoExported = text.match(/\*\*Also exported:[^]*?\n(?:\n|$)/)?.[0] ?? "";
    const symbols = await symbolsOf(file);

    const absent = symbols.flatMap(({ name, declarations }) => {
      if (alsoExported.includes(`\`${name}\``)) return [];
      const section = sections.find((one) => one.split(/\s/, 1)[0] === name);
      if (section === undefined) return [name];
      const described = section.includes("See [its options]")
        ? read("docs/reference/options.md")
        : section;
      // The last part of each table row's name and of each member's heading.
      const listed =
        described.match(/(?<=^\| `"?(?:\w+\.)*|^#### [\w.]+\.)[\w$ ]+(?="?\??`|$)/gm) ?? [""];
      return declarations.flatMap(({ def }) => [...def.properties ?? [], ...def.methods ?? []])
        .filter((member) => isPublic(member) && !listed.includes(member.name))
        .map((member) => `${name}.${member.name}`);
    });
    expect(symbols).not.toEqual([]);
    expect(absent).toEqual([]);
  },
);

test.each(["docs/reference/options.md", ...referencePages()])(
  "%s has no unrendered tag or private source",
  (file) => {
    expect(read(file).match(/availability\sguide|the guide's|@(?:link|default|range|module)/gi))
      .toBeNull();
  },
);

describe.each([
  "reference/options",
  "api/holdfast",
  "api/holdfast-errors",
  "api/holdfast-monitoring",
  "api/postgres",
])("docs/%s.md", (page) => {
  const generated = read(`docs/${page}.md`).split("The rest of this page is generated").at(-1) ??
    "";

  test("has a description in every table row, except for discriminants", () => {
    const tables = generated.match(/(?:^\|.*\n)+/gm) ?? [];
    expect(tables).not.toEqual([]);
    const undescribed = tables.flatMap((table) => {
      const [head = "", , ...rows] = table.trimEnd().split("\n");
      // The generator omits a column that is empty in every row.
      const hasColumn = /(?:Description|Meaning|The usual way) \|$/.test(head);
      return rows.filter((row) => !hasColumn || /\| +\|$/.test(row));
    });
    expect(undescribed.filter((row) => !/^\| `\w+` \| `"\w+"` \|/.test(row))).toEqual([]);
  });
});
