import { Buffer } from "node:buffer";
import type { Socket } from "node:net";
import { expect, test } from "vitest";
import { WriteBuffer } from "../../../../../adapters/connectors/postgres/connection/write-buffer.ts";

/** A socket that keeps what it is given, as one does whose peer reads slowly. */
function holding() {
  const chunks: Buffer[] = [];
  const socket = { write: (chunk: Buffer) => chunks.push(chunk) };
  return { chunks, writes: new WriteBuffer(socket as unknown as Socket) };
}

const textOf = (query: Buffer) => query.toString("utf8", 5, query.length - 1);

test("flushed bytes are not overwritten before the server responds", () => {
  const { chunks, writes } = holding();
  const texts = Array.from({ length: 2_000 }, (_, i) => `select ${i}`);
  for (const text of texts) writes.query(text).flush();
  expect(chunks.map(textOf)).toEqual(texts);
});

test("the buffer is reused after the last response, unless a large message enlarged it", () => {
  const { chunks, writes } = holding();
  for (const text of ["select 1", "select 2", "x".repeat(1_000_000), "select 3"]) {
    writes.query(text).flush();
    expect(textOf(chunks.at(-1)!)).toBe(text);
    writes.settle();
  }
  expect(chunks[1]!.buffer).toBe(chunks[0]!.buffer);
  expect(chunks[1]!.byteOffset).toBe(chunks[0]!.byteOffset);
  expect(chunks[3]!.buffer.byteLength).toBeLessThan(100_000);
});

test("an integer is bound like its decimal string, around every power of ten", () => {
  const { writes } = holding();
  const powers = Array.from({ length: 9 }, (_, i) => 10 ** (i + 1));
  for (const value of [1, ...powers.flatMap((power) => [power - 1, power]), 2 ** 31 - 1]) {
    const asText = Buffer.from(writes.bind("", [String(value)]).take());
    expect(writes.bind("", [value]).take()).toEqual(asText);
  }
});
