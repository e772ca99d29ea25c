/** The Worker of `npm run dev`, under the names that `startWorkerd` binds. */

export {
  default,
  HoldfastCoordinator as HOLDFAST,
  HoldfastPool as POOL,
} from "../../../../../../examples/workers/worker.ts";
