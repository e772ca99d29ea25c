/**
 * `holdfast/copy`: PostgreSQL's COPY from and to the client, in constant memory. It needs the connector of
 * `holdfast/postgres`.
 *
 * @example
 * ```ts
 * import { copyFrom, copyTo } from "holdfast/copy";
 *
 * await copyFrom(db, { table: "users", columns: ["name"] }, [{ name: "Ann" }, { name: "Bob" }]);
 * const csv = await new Response(copyTo(db, "copy users to stdout (format csv)")).text();
 * ```
 *
 * @module
 */

export type { TransferOptions as CopyToOptions } from "../../../src/streaming/options.ts";
export { copyFrom, type CopyFromOptions } from "./copy-from.ts";
export { type CopyChunk, copyTo } from "./copy-to.ts";
export type { CopyTable } from "./rows.ts";
export type { CopySource } from "./source.ts";
export type { CopyTarget } from "./target.ts";
