/** Makes and ends a pool in each request. */

import { program } from "./program.ts";

// oxlint-disable-next-line import/no-default-export -- a Worker has one
export default {
  async fetch(request: Request): Promise<Response> {
    return Response.json(await program(await request.json()).catch((error: Error) => error.stack));
  },
};
