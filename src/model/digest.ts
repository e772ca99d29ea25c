/**
 * The hashes under which a store knows servers, alerts and sinks.
 *
 * @module
 */

/** FNV-1a with 64 bits. Its results are stored, so it must never change. */
export function digest(text: string): string {
  let hash = 0xcbf29ce484222325n;
  for (let at = 0; at < text.length; at++) {
    hash = BigInt.asUintN(64, (hash ^ BigInt(text.charCodeAt(at))) * 0x100000001b3n);
  }
  return hash.toString(36);
}

/** 31 bits: enough to tell sinks apart, and too few to recover a token that is part of the text. */
export function shortDigest(text: string): string {
  return digest(text).slice(-6);
}
