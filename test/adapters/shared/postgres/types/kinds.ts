/**
 * Values in a few words, for the tables of `docs/reference/types.md`.
 */

import { inspect } from "node:util";
import { ExactNumber } from "../../../../../mod.ts";

/** What kind of value it is. `parsed`: its text is JSON, and it is what that says. */
export function kindOf(value: unknown, isJson = false): string {
  if (isJson) return "parsed JSON";
  if (value === null) return "null";
  if (Array.isArray(value)) return `array of ${kindOf(value[0])}`;
  if (typeof value === "string") return "text";
  if (typeof value !== "object") return typeof value;
  const { name } = value.constructor;
  return name === "Object" ? `\`{ ${Object.keys(value).join(", ")} }\`` : `\`${name}\``;
}

/** The value itself, as a program would write it. */
export function written(value: unknown): string {
  if (Array.isArray(value)) return `\`[${value.map(bare).join(", ")}]\``;
  return `\`${bare(value)}\``;
}

function bare(value: unknown): string {
  if (value instanceof Date) {
    return Number.isNaN(value.getTime()) ? "Invalid Date" : value.toISOString();
  }
  if (value instanceof ExactNumber) return inspect(value);
  return typeof value === "number" ? String(value) : JSON.stringify(value);
}
