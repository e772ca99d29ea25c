/** For Node, Deno and Bun: `script.ts <order>`. It has to exit by itself. */

import process from "node:process";
import { program } from "./program.ts";

console.log(JSON.stringify(await program(JSON.parse(process.argv[2] ?? ""))));
