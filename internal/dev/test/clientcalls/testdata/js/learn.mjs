// A program for the tests of cotalctl learn. Its argument is a credential.
import { randomUUID } from "node:crypto";
import { readFileSync } from "node:fs";
import { jetstream } from "@nats-io/jetstream";
import { Kvm } from "@nats-io/kv";
import { connect, credsAuthenticator } from "@nats-io/transport-node";

const timeout = 60_000;
const nc = await connect({ servers: process.env.NATS_URL, authenticator: credsAuthenticator(readFileSync(process.argv[2])) });
const js = jetstream(nc, { timeout });
await nc.request("prices.get", "", { timeout });
await js.publish(`orders.${randomUUID()}.paid`);
const consumer = await js.consumers.get("ORDERS", "standing");
await (await consumer.next()).ackAck({ timeout });
const kv = await new Kvm(js).open("sessions");
await kv.put("web.theme", "dark");
await kv.get("web.theme");
await nc.close();
