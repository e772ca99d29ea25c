/**
 * The RPC replies of the coordinator, the Durable Object that holds the shared state.
 *
 * Errors are returned as data, because an error thrown over RPC loses its class and is logged as uncaught.
 *
 * @module
 */

import {
  FailoverError,
  type HoldfastError,
  isHoldfastError,
  StoreError,
  UsageError,
} from "../../../src/errors.ts";
import { quotaErrorOf } from "./failure.ts";

/**
 * The result or error of an RPC call. Never rename or remove a field: during a deploy, the Worker and the object may
 * run different versions of holdfast.
 */
export type Reply =
  | { readonly done: unknown }
  | {
    readonly refused: {
      readonly code: string;
      readonly message: string;
      readonly overloaded?: boolean;
    };
  };

/** Runs `work`, and wraps its result or error in a reply. Never rejects. */
export async function replyTo(work: () => unknown): Promise<Reply> {
  try {
    return { done: await work() };
  } catch (error) {
    const quota = quotaErrorOf(error);
    const { code, message } = quota ?? (isHoldfastError(error) ? error : GENERIC_ERROR);
    return { refused: { code, message, ...(quota && { overloaded: true }) } };
  }
}

/** Replaces errors that are not holdfast's own, whose messages may contain a URL with a password. */
const GENERIC_ERROR = {
  code: "STORE",
  message: "The coordinator failed and changed nothing. It still accepts calls.",
};

/** Returns the result in a reply, or throws its error. */
export function readReply(reply: unknown): unknown {
  if (typeof reply === "object" && reply !== null) {
    if ("done" in reply) return reply.done;
    if ("refused" in reply) throw refusalOf(reply.refused);
  }
  throw invalidReplyError();
}

/** The error for a malformed reply, which suggests that the binding points to another class. */
export function invalidReplyError(): StoreError {
  return new StoreError(
    "The durable-object store's object sent an invalid response: is the binding that of the class " +
      "which extends `coordinator(db, DurableObject)`?",
  );
}

function refusalOf(refused: unknown): HoldfastError {
  const { code, message, overloaded } = {
    overloaded: false,
    ...GENERIC_ERROR,
    ...(typeof refused === "object" ? refused : {}),
  };
  const text = String(message);
  switch (code) {
    case "FAILOVER":
      return new FailoverError(text);
    case "USAGE":
      return new UsageError(text);
    default:
      return new StoreError(text, { overloaded });
  }
}
