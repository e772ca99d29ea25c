/** Makes and ends a pool in each request. */

import { program } from "./program.ts";

export default {
  async fetch(request: Request): Promise<Response> {
    return Response.json(await program(await request.json()).catch((error: Error) => error.stack));
  },
};
