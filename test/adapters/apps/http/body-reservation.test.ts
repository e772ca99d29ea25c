import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { BodyMemory, BodyReservation } from "../../../../adapters/apps/http/limits/body-memory.ts";

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

test("a reservation lasts while its request's timers run, and expires when they stop", () => {
  const memory = new BodyMemory(150_000);
  const fits = (): boolean => new BodyReservation(memory).resize(100_000);
  expect(fits(), "the first").toBe(true);
  vi.advanceTimersByTime(60_000);
  expect(fits(), "while the first runs").toBe(false);
  const now = Date.now();
  vi.clearAllTimers();
  vi.setSystemTime(now + 5_000);
  expect(fits(), "after the first was cut off").toBe(true);
});

test("a small body needs no timer, and a released reservation takes nothing again", () => {
  const reservation = new BodyReservation(new BodyMemory(150_000));
  reservation.resize(1_000);
  expect(vi.getTimerCount(), "small").toBe(0);
  reservation.resize(100_000);
  reservation.release();
  reservation.resize(120_000);
  expect(vi.getTimerCount(), "released").toBe(0);
});
