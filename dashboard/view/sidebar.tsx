/**
 * The sidebar: figures about the cluster and the shared state.
 *
 * @module
 */

import type { JSX } from "preact";
import type { SharingStats, Stats } from "../../mod.ts";
import { list, whole } from "../text/numbers.ts";
import { Facts } from "./facts.tsx";

const PROBERS: Readonly<Record<SharingStats["prober"], string>> = {
  this: "this process",
  another: "another process",
  store: "the store",
  each: "every process",
};

export function Sidebar(
  { stats: { sharing, total, epoch, disputed } }: { readonly stats: Stats },
): JSX.Element {
  return (
    <Facts
      title="Cluster"
      facts={{
        "Available": `${total.available} of ${total.endpoints}`,
        "Health score": whole(total.score),
        "Primary's timeline": disputed ? "disputed" : epoch || "unknown",
        ...sharing && {
          "Shared state": `${sharing.state}, version ${sharing.version}`,
          "Processes": `about ${sharing.fleet}`,
          "Health checks run by": PROBERS[sharing.prober],
          "Out of rotation in all processes": list(sharing.out),
          "Down, with no server to replace it": list(sharing.held),
        },
      }}
    />
  );
}
