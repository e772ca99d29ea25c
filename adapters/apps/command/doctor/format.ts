/**
 * Formats addresses, identifiers, numbers and lists for the report.
 *
 * @module
 */

/** `host:port`, or only the host if the port is 5432. */
export function nameOfAddress(host: string, port: number): string {
  const name = host.includes(":") ? `[${host}]` : host;
  return port === 5432 ? name : `${name}:${port}`;
}

/** Quotes a name that has upper-case or special characters, for use in SQL or `pg_hba.conf`. */
export function quoted(name: string): string {
  return /^[a-z_][a-z0-9_]*$/.test(name) ? name : `"${name.replaceAll('"', '""')}"`;
}

/** Formats a byte count, rounded up: `3 kB`, `12 MB`. */
export function size(bytes: number): string {
  return bytes < 1e6 ? `${Math.ceil(bytes / 1e3)} kB` : `${Math.ceil(bytes / 1e6)} MB`;
}

/** Formats a duration in a suitable unit: `0.4 ms`, `84 ms`, `2.1 s`, `3 min`. */
export function duration(ms: number): string {
  if (ms < 10) return `${Number(ms.toPrecision(1))} ms`;
  if (ms < 1_000) return `${Math.round(ms)} ms`;
  if (ms < 10_000) return `${Number((ms / 1_000).toFixed(1))} s`;
  if (ms < 120_000) return `${Math.round(ms / 1_000)} s`;
  return ms < 7_200_000 ? `${Math.round(ms / 60_000)} min` : `${Math.round(ms / 3_600_000)} h`;
}

/** Joins names as in a sentence: `a`, `a and b`, `a, b and c`. */
export function list(names: readonly string[], conjunction: "and" | "or" = "and"): string {
  const last = names.at(-1) ?? "";
  return names.length < 2 ? last : `${names.slice(0, -1).join(", ")} ${conjunction} ${last}`;
}

/** Formats a number with its noun: `1 replica`, `2 replicas`. */
export function count(number: number, singular: string, plural: string = `${singular}s`): string {
  return `${number} ${number === 1 ? singular : plural}`;
}
