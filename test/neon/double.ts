// The acceptance cases, which are kept outside the repository, import Neon's stand-in from this path.
export { startDouble } from "../adapters/connectors/neon/double.ts";
