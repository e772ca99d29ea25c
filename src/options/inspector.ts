/**
 * Validation of options.
 *
 * @module
 */

export { Inspector, show } from "../ports/inspector.ts";
