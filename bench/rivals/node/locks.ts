// Takes free locks of one service as often as it can:
//
//   node locks.ts SERVICE ADDRESS
//
// It is a process of clients, like the one in worker.go. It reads a task from each line of its input,
// and answers with the number of pairs. Each caller has locks of its own, so nobody waits for a holder.

import { createInterface } from "node:readline";
import { crc32 } from "node:zlib";

/** The fields of a task of worker.go that count here. */
interface Task {
  Lock: string;
  New: boolean;
  Callers: number;
  /** In nanoseconds. */
  Length: number;
}

/** A client that all callers share. */
interface Client {
  /** Takes a lock, and gives it back. */
  pair(name: string): Promise<unknown>;
  close(): unknown;
}

const LEASE_SECONDS = 5; // as in a default cluster of Conch
const MOST_CALLERS = 16;

function nothing(): void {}

async function connectConch(socket: string): Promise<Client> {
  // This is the compiled package, which users run.
  const { Conch } = await import("../../../clients/node/dist/index.js");
  const conch = new Conch({ addr: `unix:${socket}` });
  return { pair: (name) => conch.lock(name, nothing), close: () => conch.close() };
}

async function connectEtcd(address: string): Promise<Client> {
  const { Etcd3 } = await import("etcd3");
  const etcd = new Etcd3({ hosts: address });
  return { pair: (name) => etcd.lock(name).ttl(LEASE_SECONDS).do(nothing), close: () => etcd.close() };
}

async function connectRedis(address: string): Promise<Client> {
  const { Redis } = await import("ioredis");
  const { default: Redlock } = await import("redlock");
  const redis = new Redis(`redis://${address}`);
  // @ts-expect-error: The types of ioredis lack the call with one array that redlock makes, though it works.
  const redlock = new Redlock([redis]);

  async function pair(name: string): Promise<void> {
    const lock = await redlock.lock(name, 1000 * LEASE_SECONDS);
    await lock.unlock();
  }
  return { pair, close: () => redis.quit() };
}

async function connectPostgres(address: string): Promise<Client> {
  const { Pool } = await import("pg");
  const pool = new Pool({
    connectionString: `postgres://rivals@${address}/postgres`,
    max: MOST_CALLERS,
    idleTimeoutMillis: 0, // The connections stay open while other services have their turns.
  });

  async function pair(name: string): Promise<void> {
    const values = [crc32(name)];
    const connection = await pool.connect();
    try {
      await connection.query({ name: "lock", text: "select pg_advisory_lock($1)", values });
      await connection.query({ name: "unlock", text: "select pg_advisory_unlock($1)", values });
    } finally {
      connection.release();
    }
  }
  return { pair, close: () => pool.end() };
}

const SERVICES: Record<string, (address: string) => Promise<Client>> = {
  conch: connectConch,
  etcd: connectEtcd,
  redis: connectRedis,
  postgres: connectPostgres,
};

/** Lets the callers of a task take locks until its time is over, and returns their pairs. */
async function run(client: Client, task: Task): Promise<number> {
  const end = performance.now() + task.Length / 1e6;
  let pairs = 0;

  async function loop(caller: number): Promise<void> {
    for (let turn = 0; performance.now() < end; turn++) {
      await client.pair(`${task.Lock}${caller}-${task.New ? turn : 0}`);
      pairs++;
    }
  }
  await Promise.all(Array.from({ length: task.Callers }, (_, caller) => loop(caller)));
  return pairs;
}

const [service = "", address] = process.argv.slice(2);
const connect = SERVICES[service];
if (connect === undefined || address === undefined) {
  throw new Error(`usage: node locks.ts ${Object.keys(SERVICES).join("|")} ADDRESS`);
}

const client = await connect(address);
for await (const line of createInterface({ input: process.stdin })) {
  const pairs = await run(client, JSON.parse(line) as Task);
  console.log(JSON.stringify({ Pairs: pairs }));
}
await client.close();
