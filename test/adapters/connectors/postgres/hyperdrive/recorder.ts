/** A relay that records what clients send after their login. */

import { type AddressInfo, connect, createServer } from "node:net";
import { Cutter } from "./messages.ts";

export interface Recorder extends Disposable {
  readonly url: string;
  /** The message types of each request, such as `PDBES` or `Q`. */
  readonly requests: string[];
}

/** The server at `url` must let everybody in. */
export async function startRecorder(url: string): Promise<Recorder> {
  const address = new URL(url);
  const port = Number(address.port);
  const requests: string[] = [];
  const server = createServer({ noDelay: true }, (client) => {
    const upstream = connect({ host: "127.0.0.1", port, noDelay: true });
    const cutter = new Cutter();
    let request = "";
    client.once("data", () =>
      client.on("data", (chunk: Buffer) => {
        for (const { type } of cutter.push(chunk)) {
          request += type;
          if (!"SQH".includes(type)) continue;
          requests.push(request);
          request = "";
        }
      }));
    client.on("error", () => upstream.destroy()).pipe(upstream);
    upstream.on("error", () => client.destroy()).pipe(client);
  });
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  address.port = String((server.address() as AddressInfo).port);
  address.password = "unused";
  address.search = "sslmode=disable";
  return { url: address.href, requests, [Symbol.dispose]: () => void server.close() };
}
