/**
 * A statement as `pg` sends it: in a simple query, or parsed as the unnamed statement with no declared type. Nothing is
 * remembered from earlier runs, so its literals, names, types and plan are always those of this moment.
 *
 * @module
 */

import type { Buffer } from "node:buffer";
import { BYTEA } from "../../types/type-oids.ts";
import { NO_COLUMNS } from "./read-rows.ts";
import { MessageBuffer } from "../write-buffer.ts";
import type { Doubt, SentStatement, StatementMemory } from "./prepared-run.ts";
import {
  encodeInto,
  encodeParseInto,
  type PreparedStatement,
  type Writing,
} from "./prepared-statement.ts";
import { encodeScript } from "./script-run.ts";

const UNNAMED: PreparedStatement = { hints: [], name: "", types: [], ...NO_COLUMNS };
const WRITING: Writing = { serializers: {}, sendsBytes: true, integerTypes: [] };

/** Its parameters are texts, bytes and nulls. A class for the same reason as `PreparedCall`. */
export class NativeStatement implements SentStatement {
  readonly text: string;
  readonly params: readonly unknown[];
  readonly plan: PreparedStatement;
  readonly raw = true;
  readonly isParsed = true;

  constructor(text: string, params: readonly unknown[]) {
    this.text = text;
    this.params = params;
    // Bytes go in the binary format, whatever type the server finds for them.
    this.plan = params.some(isBytes) ? { ...UNNAMED, types: params.map(() => BYTEA) } : UNNAMED;
  }

  /** Appends its messages. Those of `unnamed` end with Execute and Sync. */
  encodeInto(out: MessageBuffer, protocol: "simple" | "unnamed"): void {
    if (protocol === "simple") return out.append(encodeScript(this.text));
    encodeParseInto(out, this.text);
    encodeInto(out, this, WRITING);
  }

  /** The messages of `unnamed`, for a caller that puts others around them. */
  encode(): Buffer {
    const out = new MessageBuffer();
    this.encodeInto(out, "unnamed");
    return out.take();
  }
}

/** The memory of statements that leave none: no refusal is a reason to send one again. */
export function withoutMemory({ reading, shapes }: StatementMemory): StatementMemory {
  return { reading, shapes, learn: noop, doubt: (): Doubt => "none", again: noop };
}

function isBytes(value: unknown): boolean {
  return value instanceof Uint8Array;
}

function noop(): void {}
