/** `instanceof` between the source and a minified copy of it. */

import { Buffer } from "node:buffer";
import { build } from "esbuild";
import { expect, test } from "vitest";
import * as own from "../../mod.ts";
import { ROOT } from "../../scripts/step.ts";

type ErrorClass = new (first: unknown) => Error;

const NAMES = Object.keys(own).filter((name) => /^[A-Z]\w+Error$|^Failure$/.test(name));

async function minified(names: readonly string[]): Promise<string> {
  const stdin = { contents: `export { ${names.join()} } from "./mod.ts";`, resolveDir: ROOT };
  const { outputFiles } = await build({
    stdin,
    bundle: true,
    minify: true,
    format: "esm",
    write: false,
  });
  return outputFiles[0]?.text ?? "";
}

const url = `data:text/javascript;base64,${Buffer.from(await minified(NAMES)).toString("base64")}`;
const copy = await import(url) as typeof own;
const classOf = (module: object, name: string) => Reflect.get(module, name) as ErrorClass;
const classesOf = (value: unknown, module: object) =>
  NAMES.filter((name) => value instanceof classOf(module, name));

test.each(NAMES)("%s is an instance of its class and its parent, in both copies", (name) => {
  const expected = new Set(name === "Failure" ? [name] : [name, "HoldfastError"]);
  for (const maker of [own, copy]) {
    const error = new (classOf(maker, name))([]);
    expect(new Set(classesOf(error, own))).toEqual(expected);
    expect(new Set(classesOf(error, copy))).toEqual(expected);
  }
});

test("an application's subclass has only its own instances, whatever its name", () => {
  class UsageError extends own.UsageError {}
  class Sibling extends own.UsageError {}
  const classes = [UsageError, Sibling, own.UsageError, copy.UsageError];
  expect(classes.map((one) => new one("") instanceof UsageError)).toEqual([
    true,
    false,
    false,
    false,
  ]);
  expect(new Sibling("") instanceof copy.UsageError).toBe(true);
});

test("the same fields do not make an instance", () => {
  const alike = Object.assign(new Error(), new copy.UsageError(""));
  for (
    const value of [alike, null, undefined, "UsageError", Object.create(null), copy.UsageError]
  ) {
    expect(classesOf(value, own)).toEqual([]);
  }
  expect(classesOf(new copy.HoldfastError("QUERY", ""), own)).toEqual(["HoldfastError"]);
});

test("a bundle leaves out the classes that it does not use", async () => {
  expect(await minified(["UsageError"])).not.toContain("KeyReusedError");
});
