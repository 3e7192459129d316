// Deliberate mistakes. Each breaks one safety rule in a copy of the source, and a test must notice.
// Below CONCH_TESTS=deep, this only checks that the edits still apply.

import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { cpSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { tempDir } from "./programs.js";

const root = join(import.meta.dirname, "..");

/** For each mistake: its file in src, the right and the wrong code, and the file and name of its test. */
const mistakes = {
  "a grant counts from its answer": [
    "take.ts", "{ sent, valid: grant.valid ?? 0 }", "{ sent: now(), valid: grant.valid ?? 0 }",
    "lease", "a grant counts from before",
  ],
  "a confirmation counts from its answer": [
    "take.ts", "{ sent, valid: answer", "{ sent: now(), valid: answer",
    "grants", "an old grant is given back",
  ],
  "a renewal counts from its answer": [
    "lease.ts", "sent + (answer", "now() + (answer",
    "lease", "a renewal counts from before",
  ],
  "check trusts the timers": [
    "hold.ts", "check(): void {\n    this.left();", "check(): void {",
    "lease", "check reads the clock",
  ],
  "the signal trusts the timers": [
    "hold.ts", "get signal(): AbortSignal {\n    this.left();", "get signal(): AbortSignal {",
    "lease", "signal reads the clock",
  ],
  "a release trusts the timers": [
    "hold.ts", "this.left(); // This may abort", "// This may abort",
    "lease", "a release notices a loss",
  ],
  "no timer watches the deadline": [
    "lease.ts", "Promise<void> {\n    this.#watchDeadline();", "Promise<void> {",
    "lease", "the signal aborts at the deadline of 4000",
  ],
  "a short lease waits for the shared timer": [
    "lease.ts", "if (isShort) this.renew();", "",
    "lease", "the signal aborts at the deadline of 30",
  ],
  "a late renewal revives a hold": [
    "lease.ts", "if (this.#hasEnded) return 0;", "",
    "lease", "a loss is final",
  ],
  "a refused renewal is ignored": [
    "lease.ts", "(error: Error) => this.lose(error)", "() => {}",
    "lease", "a refused renewal",
  ],
  "the clock stops in a suspend": [
    "clock.ts", "return awake + timeAsleep;", "return awake;",
    "lease", "a suspend ends a hold",
  ],
  "a released hold is still believed in": [
    "hold.ts", "    this.#lease.end();\n", "",
    "lease", "a released hold has ended",
  ],
  "a release hides a loss": [
    "hold.ts", "        this.#recordLoss(error);\n      } else", "      } else",
    "lease", "a release reports a loss",
  ],
  "the release of a lost hold does not wait": [
    "hold.ts", "await this.#pipe.call(request);", "this.#pipe.call(request).catch(() => {});",
    "lease", "a lost hold is released only by its holder",
  ],
  "a loss releases the lock under its work": [
    "hold.ts", "this.stop(this.#recordLoss(why));", "this.stop(this.#recordLoss(why)); this.release();",
    "lease", "a lost hold is released only by its holder",
  ],
  "work begins under an old grant": [
    "take.ts", "return now() - sent < valid / 2;", "return valid > 0;",
    "grants", "^lock begins no work",
  ],
  "work begins a step after the check": [
    "take.ts", "return begin(hold);", "return Promise.resolve(hold).then(begin);",
    "grants", "^lock begins no work",
  ],
  "acquire shares its turn": [
    "conch.ts", "ownTurn: true", "ownTurn: false",
    "grants", "^acquire begins no work",
  ],
  "acquireAll shares its turn": [
    "holds.ts", "    await nextTurn();\n", "",
    "grants", "^acquireAll begins no work",
  ],
  "work begins without a child": [
    "take.ts", "if (pipe.failure) throw pipe.failure;", "",
    "grants", "no work begins if the child has died",
  ],
  "a new request overtakes the return of an attempt": [
    "take.ts", "await wait.until(pipe.cancel(grant.id));", "void pipe.cancel(grant.id);",
    "grants", "an expired grant is given back",
  ],
  "an abort keeps a grant": [
    "take.ts", "void pipe.cancel(grant.id);", "",
    "grants", "an abort just after a grant",
  ],
  "a cancel waits for the next tick": [
    "pipe.ts", "    this.flush();\n    await answered", "    await answered",
    "grants", "an abort rejects at once",
  ],
  "the death of the child ends no hold": [
    "pipe.ts", "for (const lease of this.#leases) lease.lose(why);", "",
    "child", "the death of the child",
  ],
  "calls are repeated after any signal": [
    "child.ts", " && IGNORED_SIGNALS.has(signal)", "",
    "child", "no call is repeated",
  ],
  "close releases locks under their work": [
    "session.ts", "hold.stop(closed);", "hold.release();",
    "child", "close releases no lock",
  ],
  "the credential is an argument": [
    "command.ts", "env.CONCH_CREDENTIAL = credential;", "args.push(credential);",
    "child", "the credential is in no argument",
  ],
  "a label shows an argument": [
    "command.ts", "isInline ? undefined : process.argv[1]", "process.argv[1]",
    "child", "an argument of a program from --eval",
  ],
  "a job that was told to stop is done": [
    "work.ts", "if (!hold.isCompleting) hold.check();", "",
    "jobs", "a job that was told to stop is not done",
  ],
  "a generator is done": [
    "work.ts", "    refuseGenerator(result);\n", "",
    "jobs", "a generator",
  ],
  "a failed job can be completed": [
    "hold.ts", "if (this.hasFailed) throw", "if (false) throw",
    "jobs", "a job that calls fail",
  ],
  "a success waits for the next tick": [
    "hold.ts", "this.#pipe.flush();", "",
    "jobs", "the success of a job is written",
  ],
  "a job shares its turn": [
    "take.ts", " || grant.key !== undefined", "",
    "jobs", "a short job is done",
  ],
  "a success hides a loss under the work": [
    "work.ts", "endedInTime && hold.isDone", "hold.isDone",
    "jobs", "a job that goes on",
  ],
  "a record has the text of an error": [
    "work.ts", "error.name : ", "error.message : ",
    "jobs", "a job that throws",
  ],
  "an undefined key is dropped": [
    "arguments.ts", "refusesUndefined: true", "refusesUndefined: false",
    "arguments", "an undefined once",
  ],
  "an unknown option is dropped": [
    "arguments.ts", "!Object.hasOwn(kinds, name)", "false",
    "arguments", "a misspelt option",
  ],
  "a stopped leader releases before its work ends": [
    "leaders.ts", "(reason) => hold.stop(reason)", "() => hold.release()",
    "leaders", "signal stops a leader",
  ],
  "locks are sorted as UTF-16": [
    "names.ts", "(a, b) => Buffer.compare(Buffer.from(a), Buffer.from(b))", "",
    "several", "locks are taken one by one",
  ],
  "earlier locks are not checked": [
    "holds.ts", "    holds.check();\n", "",
    "several", "no work begins if an earlier lock",
  ],
};

/** Runs some tests in a copy of the package, and returns their report. */
function report(copy, file, pattern) {
  const env = { ...process.env, NODE_TEST_CONTEXT: undefined }; // It would choose another format.
  const args = ["--test-reporter=tap", `--test-name-pattern=${pattern}`, `test/${file}.test.js`];
  return spawnSync(process.execPath, args, { cwd: copy, env, encoding: "utf8", timeout: 120_000 }).stdout;
}

for (const [name, [file, right, wrong, tests, pattern]] of Object.entries(mistakes)) {
  test(name, (t) => {
    const parts = readFileSync(join(root, "src", file), "utf8").split(right);
    assert.equal(parts.length, 2, `src/${file} must have this exactly once: ${right}`);
    if (process.env.CONCH_TESTS !== "deep") return;

    const copy = tempDir(t);
    for (const path of ["package.json", "src", "test"]) cpSync(join(root, path), join(copy, path), { recursive: true });
    assert.match(report(copy, tests, pattern), /^# pass [1-9]\d*\n# fail 0\n# cancelled 0$/m);

    writeFileSync(join(copy, "src", file), parts.join(wrong));
    assert.match(report(copy, tests, pattern), /code: 'ERR_ASSERTION'/, "no assertion has noticed the mistake");
  });
}
