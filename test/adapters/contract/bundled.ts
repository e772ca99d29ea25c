/** What `minified.ts` bundles. The contract is included, so that it knows the same `Failure` as the connectors. */

export { neon } from "../../../adapters/connectors/neon/mod.ts";
export { planetscale } from "../../../adapters/connectors/planetscale/mod.ts";
export { remote } from "../../../adapters/connectors/remote/mod.ts";
export { postgres } from "../../../adapters/connectors/postgres/mod.ts";
export { VERSIONS } from "../connectors/postgres-js/versions.ts";
export { connectorContract } from "./connector/mod.ts";
