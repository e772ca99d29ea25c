/**
 * Turns a copy of a data folder into a database system of its own. holdfast tells clusters apart by their system
 * identifier, and PostgreSQL has no program that changes it.
 *
 * @module
 */

import type { Buffer } from "node:buffer";
import { randomInt } from "node:crypto";
import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";

/** The offset of `xlp_sysid` in a WAL file. No checksum covers it. */
const IN_WAL = 24;

function crc32c(bytes: Uint8Array): number {
  let crc = -1;
  for (const byte of bytes) {
    crc ^= byte;
    for (let bit = 0; bit < 8; bit++) crc = (crc >>> 1) ^ (crc & 1 ? 0x82f63b78 : 0);
  }
  return ~crc >>> 0;
}

/** Where `pg_control` has the checksum of all bytes before it. That depends on the version. */
function checksumOffset(control: Buffer): number {
  for (let offset = 8; offset < 512; offset += 4) {
    if (control.readUInt32LE(offset) === crc32c(control.subarray(0, offset))) return offset;
  }
  throw new Error("pg_control has an unknown format");
}

function edit(file: string, change: (bytes: Buffer) => void): void {
  const bytes = readFileSync(file);
  change(bytes);
  writeFileSync(file, bytes);
}

/** Gives a stopped server a new identifier. As with initdb, its upper half is the time in seconds. */
export function renewSystemIdentifier(data: string): void {
  const identifier = BigInt(Math.floor(Date.now() / 1_000)) << 32n | BigInt(randomInt(2 ** 32));
  edit(join(data, "global", "pg_control"), (control) => {
    const offset = checksumOffset(control);
    control.writeBigUInt64LE(identifier, 0);
    control.writeUInt32LE(crc32c(control.subarray(0, offset)), offset);
  });
  for (const name of readdirSync(join(data, "pg_wal"))) {
    if (!/^[\dA-F]{24}$/.test(name)) continue;
    edit(join(data, "pg_wal", name), (wal) => wal.writeBigUInt64LE(identifier, IN_WAL));
  }
}
