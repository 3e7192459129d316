// The work of the service for Node.js. It has the log and the switches of shop/work.py.

import { randomUUID } from "node:crypto";
import { appendFileSync, existsSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";

const PAUSE = 20; // between two steps

function record(verb, id) {
  appendFileSync("log", `${Date.now() / 1000} ${process.env.SHOP_REPLICA} ${verb} ${id}\n`);
}

/** Takes steps for as long as it believes in its lock. It finishes even if it is told to stop. */
async function work(hold, step = () => {}) {
  if (hold.lock !== process.env.SHOP_LOCK) return;
  const id = randomUUID().slice(0, 8);
  record("begins", id);
  try {
    do {
      await sleep(PAUSE);
      await step();
      if (hold.left() === 0) throw hold.signal.reason;
      record("steps", id);
    } while (existsSync("slow"));
  } catch (error) {
    record("quits", id);
    throw error;
  }

  const fails = existsSync("fail");
  record("ends", id);
  if (fails) throw new Error("the test lets the work fail");
}

/** Reads before it writes, so that two holders would lose an update. */
export async function charge(tx, id, hold) {
  const { rows } = await tx.query("SELECT charges FROM customers WHERE id = $1", [id]);
  await work(hold, () => tx.query("SELECT 1"));
  await tx.query("UPDATE customers SET charges = $1 WHERE id = $2", [rows[0].charges + 1, id]);
  return "charged";
}

export { work as sendReminders, work as writeReport };
