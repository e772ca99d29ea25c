/** Runs the cases of test/system/stacks in workerd. */

import { allUnnamed } from "../stacks/application.ts";

export default {
  async fetch(_: Request, { URLS }: { readonly URLS: [string, string] }): Promise<Response> {
    return Response.json(await allUnnamed(...URLS));
  },
};
