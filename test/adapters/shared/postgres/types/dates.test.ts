import * as fc from "fast-check";
import { afterEach, expect, test, vi } from "vitest";
import { MessageWriter } from "../../../../../adapters/shared/postgres/protocol/frontend.ts";
import { writeAt, writeDate } from "../../../../../adapters/shared/postgres/types/dates.ts";
import { Temporal } from "temporal-polyfill";

afterEach(() => void vi.unstubAllEnvs());

const usual = fc.date({
  min: new Date("0002-01-01"),
  max: new Date("9998-12-31"),
  noInvalidDate: true,
});
const aroundLastSeconds = fc.date({
  min: new Date("1969-01-01"),
  max: new Date("1976-01-01"),
  noInvalidDate: true,
});

/** Temporal rounds an offset to minutes in its own text. */
function textIn(zone: string, date: Date): string {
  const zoned = Temporal.Instant.fromEpochMilliseconds(date.getTime()).toZonedDateTimeISO(zone);
  return zoned.toPlainDateTime().toString({ fractionalSecondDigits: 3 }) + zoned.offset;
}

test.each(["UTC", "America/St_Johns", "Asia/Kathmandu", "Africa/Monrovia"])(
  "writeDate() gives the local time and its offset in %s",
  async (zone) => {
    vi.stubEnv("TZ", zone);
    const recent = fc.date({
      min: new Date("1900-01-01"),
      max: new Date("2037-01-01"),
      noInvalidDate: true,
    });
    await fc.assert(
      fc.property(fc.oneof(recent, aroundLastSeconds), (date) => {
        expect(writeDate(date)).toBe(textIn(zone, date));
      }),
      { numRuns: 1_000 },
    );
  },
);

test("writeAt() gives the time at an offset in every year", async () => {
  await fc.assert(
    fc.property(
      usual,
      fc.constantFrom(["+00:00", 0], ["-03:30", -210], ["+14:00", 840]),
      (date, [zone, minutes]) => {
        expect(writeAt(date, (minutes as number) * 60_000)).toBe(textIn(zone as string, date));
      },
    ),
    { numRuns: 2_000 },
  );
  expect(() => writeAt(new Date(Number.NaN), 0)).toThrow(RangeError);
});

test("a Date is bound as its microseconds since 2000", async () => {
  await fc.assert(
    fc.property(fc.date({ noInvalidDate: true }), (date) => {
      const message = new MessageWriter().bind("", [date]).take();
      // The value is followed by the number of result formats.
      expect(message.readBigInt64BE(message.length - 10))
        .toBe(BigInt(date.getTime() - Date.UTC(2000, 0)) * 1_000n);
    }),
    { numRuns: 2_000 },
  );
});
