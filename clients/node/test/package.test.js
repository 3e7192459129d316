// The file from npm pack, installed outside the checkout.

import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { cpSync, existsSync, mkdirSync, readFileSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { promisify } from "node:util";
import { build } from "esbuild";
import { localPeer } from "../src/testing.ts";
import { tempDir } from "./programs.js";

const source = join(import.meta.dirname, "..");
const tools = join(source, "node_modules");

async function run(cwd, program, ...args) {
  try {
    return (await promisify(execFile)(program, args, { cwd })).stdout.trim();
  } catch (error) {
    assert.fail(`${error.message}\n${error.stdout}`);
  }
}

/** Packs a copy of the package, so that the checkout gets no files, and installs it into a new project. */
async function install(dir) {
  const copy = join(dir, "copy");
  cpSync(source, copy, { recursive: true, filter: (path) => path !== tools && path !== join(source, "dist") });
  symlinkSync(tools, join(copy, "node_modules"));
  const file = (await run(copy, "npm", "pack")).split("\n").at(-1);

  const project = join(dir, "project");
  mkdirSync(project);
  writeFileSync(join(project, "package.json"), "{}");
  await run(project, "npm", "install", "--offline", "--no-audit", join(copy, file));
  return project;
}

const PROGRAM = `
  const locks = new Conch();
  locks.lock("a", () => locks.acquire("a")).catch((error) => {
    console.log(error.name, error instanceof ConchError, typeof localPeer);
  });
`;
const IMPORTS = `import { Conch, ConchError } from "conchlock"; import { localPeer } from "conchlock/testing";`;
const REQUIRES = `const { Conch, ConchError } = require("conchlock"), { localPeer } = require("conchlock/testing");`;
const OUTPUT = "SelfDeadlock true function";

const TYPED = `
  import { Conch, type Hold, Skipped } from "conchlock";
  import { localPeer } from "conchlock/testing";

  export async function use(): Promise<number> {
    await using peer = await localPeer();
    await using locks = new Conch({ addr: peer.addr, credential: process.env.UNSET });
    await using holds = await locks.acquireAll(new Set(["a"]));
    // @ts-expect-error An option is misspelt.
    await locks.lock("a", { onse: "k" }, () => {});
    // @ts-expect-error A string is not a list of names.
    await locks.lockAll("ab", () => {});
    // @ts-expect-error A text needs a number.
    await locks.acquire("a", { wait: "soon" });
    await locks.ready().catch((error) => error instanceof Skipped && error.key);
    return locks.lock("a", { wait: "1s" }, async (hold: Hold) => hold.token + holds.hold("a").token);
  }
`;

test("the packed file", { skip: process.platform === "win32" }, async (t) => {
  await using _peer = await localPeer();
  const dir = tempDir(t);
  const project = await install(dir);
  writeFileSync(join(project, "import.mjs"), IMPORTS + PROGRAM);
  writeFileSync(join(project, "require.cjs"), REQUIRES + PROGRAM);

  await t.test("has each file that it names, and no dependencies", () => {
    const installed = join(project, "node_modules", "conchlock");
    const { exports, dependencies } = JSON.parse(readFileSync(join(installed, "package.json")));
    const named = ["LICENSE", "README.md", ...Object.values(exports["."]), ...Object.values(exports["./testing"])];
    assert.deepEqual(named.filter((file) => !existsSync(join(installed, file))), []);
    assert.equal(dependencies, undefined);
  });

  for (const file of ["import.mjs", "require.cjs"]) {
    await t.test(`works in ${file}`, async () => {
      assert.equal(await run(project, process.execPath, file), OUTPUT);
    });
  }

  for (const [format, name] of Object.entries({ esm: "bundle.mjs", cjs: "bundle.cjs" })) {
    await t.test(`works in a minified ${name}`, async () => {
      const entryPoints = [join(project, "import.mjs")];
      await build({ entryPoints, outfile: join(dir, name), format, platform: "node", bundle: true, minify: true });
      assert.equal(await run(dir, process.execPath, name), OUTPUT);
    });
  }

  await t.test("has types for both kinds of module", async () => {
    const files = ["typed.mts", "typed.cts"];
    for (const file of files) writeFileSync(join(project, file), TYPED);
    const flags = ["--noEmit", "--strict", "--module", "nodenext", "--target", "es2022", "--types", "node"];
    await run(project, join(tools, ".bin", "tsc"), ...flags, "--typeRoots", join(tools, "@types"), ...files);
  });
});
