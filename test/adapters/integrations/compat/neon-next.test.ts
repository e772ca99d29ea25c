/** What `holdfast/compat/neon` passes to the `fetch` of Next.js. `test/package/next/static-pages.test.ts` builds pages. */

import { AsyncLocalStorage } from "node:async_hooks";
import { afterEach, describe, expect, test, vi } from "vitest";
import { neon } from "../../../../adapters/integrations/compat/neon/mod.ts";

const URL = "postgres://app:pw@ep-main.neon.invalid/shop";

interface Render {
  readonly incrementalCache?: { get(key: string, entry: object): unknown };
}
type Init = RequestInit & { readonly next?: { readonly internal?: boolean } };

afterEach(() => void vi.unstubAllGlobals());

/** The request of a statement in a render. Next.js 15 keeps the route's `revalidate` to itself. */
async function requestOf(
  work: () => PromiseLike<unknown>,
  render: object = {},
  revalidate = 0xff_ff_ff_fe,
): Promise<Init & { isUnique: boolean }> {
  const storage = new AsyncLocalStorage<Render>();
  const requests: (Init & { isUnique: boolean })[] = [];
  function fetch(url: string, init: Init): Promise<Response> {
    if (url === "data:,") storage.getStore()?.incrementalCache?.get("", { revalidate });
    else requests.push({ ...init, isUnique: url.includes("#") });
    return Promise.resolve(Response.json({ fields: [], rows: [] }));
  }
  const marks = { __nextPatched: true, __nextGetStaticStore: () => storage };
  vi.stubGlobal("fetch", Object.assign(fetch, marks));
  await storage.run(render, async () => await work());
  return requests[0] ?? expect.unreachable();
}

describe("a route's statement leaves the page static", () => {
  const BUILD_14 = { isStaticGeneration: true, isPrerendering: true, pagePath: "/page" };
  const BUILD_15 = { isStaticGeneration: true, isBuildTimePrerendering: true, page: "/page" };

  test.each<[string, boolean, object, number?]>([
    ["14, with revalidate", true, { ...BUILD_14, revalidate: 60 }],
    ["14, with generateStaticParams", true, { ...BUILD_14, pagePath: "/[id]/page" }],
    ["14, without a request", false, { ...BUILD_14, revalidate: false }],
    ["14, in an image", false, { ...BUILD_14, pagePath: "/icon/[[...__metadata_id__]]/route" }],
    ["14, in an action", false, { ...BUILD_14, isStaticGeneration: false, revalidate: 60 }],
    ["15, with revalidate", true, BUILD_15, 60],
    ["15, in an export", true, { ...BUILD_15, dynamicShouldError: true }],
    ["15, after the build", true, { ...BUILD_15, isBuildTimePrerendering: undefined }],
    ["15, without a request", false, BUILD_15],
    ["15, with cacheComponents", false, { ...BUILD_15, cacheComponentsEnabled: true }, 60],
  ])("in Next.js %s: %s", async (_, isStatic, render, revalidate) => {
    const request = await requestOf(() => neon(URL)`select 1`, render, revalidate);
    expect(request).toMatchObject({ cache: "no-store", isUnique: true });
    expect(request.next?.internal === true).toBe(isStatic);
  });
});

describe.each([{ cache: "force-cache" }, { next: { revalidate: 60 } }])("with %j", (given) => {
  test.each([
    ["select 1", false],
    ["update views set n = n + 1 returning n", true],
    ["select count_view()", true],
  ])("the URL of %s is unique: %s", async (text, isUnique) => {
    const request = await requestOf(() => neon(URL, { fetchOptions: given }).query(text));
    const { cache, next } = request;
    expect({ cache, next, isUnique: request.isUnique }).toEqual({ ...given, isUnique });
  });
});
