/** The function that is compiled for a statement's rows reads them as the loop does that reads its first ones. */

import { Buffer } from "node:buffer";
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { RowDecoder } from "../../../../../adapters/shared/postgres/types/row-decoder.ts";
import { UTC } from "../../../../../adapters/shared/postgres/types/time-zone.ts";
import { TypeMap } from "../../../../../adapters/shared/postgres/types/type-map.ts";
import { UserDefinedTypes } from "../../../../../adapters/shared/postgres/types/user-defined-types.ts";

/** bool, int4, float8, text and timestamptz, each with the size of a value. */
const COLUMNS = [[16, 1], [23, 4], [701, 8], [25, 3], [1184, 8]] as const;

function readerOf(types: number[]) {
  const decoder = new RowDecoder(
    types.map((type, i) => ({ name: `c${i}`, type, table: 0, number: 0, size: -1, modifier: -1 })),
    {
      types: new TypeMap({}, { dateStyle: "ISO, MDY", timeZone: UTC }),
      ownTypes: new UserDefinedTypes(),
      transform: undefined,
    },
  );
  const formats = decoder.formatsWithFloats!;
  const read = (bytes: Buffer, end = bytes.length): unknown => {
    try {
      return decoder.decode(bytes, 0, end, { formats });
    } catch (error) {
      return (error as { code?: string }).code ?? error;
    }
  };
  return { formats, read };
}

function dataRow(lengths: number[], content: Uint8Array): Buffer {
  const values = lengths.map((length) => {
    const value = Buffer.alloc(4 + Math.max(0, Math.min(length, 9)), content);
    value.writeInt32BE(length);
    return value;
  });
  return Buffer.concat([Buffer.from([68, 0, 0, 0, 0, 0, lengths.length]), ...values]);
}

const column = fc.constantFrom(...COLUMNS).chain(([type, size]) =>
  fc.record({
    type: fc.constant(type),
    length: fc.oneof(
      { weight: 9, arbitrary: fc.constantFrom(size, size, -1) },
      fc.constantFrom(-2, 0, 1, 4, 8, 9, 2 ** 31 - 1, -(2 ** 31)),
    ),
  })
);

test("the compiled and the generic row decoder agree on valid and malformed messages", async () => {
  await fc.assert(
    fc.property(
      fc.array(column, { minLength: 1, maxLength: 8 }),
      fc.oneof(fc.uint8Array({ minLength: 1 }), fc.constant(Buffer.from("t"))),
      fc.nat(12),
      (columns, content, cut) => {
        const types = columns.map(({ type }) => type);
        const [loop, compiled] = [readerOf(types), readerOf(types)];
        compiled.formats.valuesLeft = 1;
        compiled.read(dataRow(types.map(() => -1), content));
        expect(compiled.formats.read).toBeDefined();
        const bytes = dataRow(columns.map(({ length }) => length), content);
        const end = Math.max(0, bytes.length - cut);
        expect(compiled.read(bytes)).toEqual(loop.read(bytes));
        expect(compiled.read(bytes, end)).toEqual(loop.read(bytes, end));
        expect(compiled.read(bytes.subarray(0, end))).toEqual(loop.read(bytes, end));
      },
    ),
    { numRuns: 1_000 },
  );
});
