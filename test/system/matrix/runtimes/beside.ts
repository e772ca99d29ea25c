import { PEERS } from "../../../package/packed.ts";

/** What the user has installed beside the package. */
export const BESIDE: readonly string[] = [...PEERS, "ioredis"];
