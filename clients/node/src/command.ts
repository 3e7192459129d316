import { basename } from "node:path";
import type { ConchOptions } from "./options.ts";

/** How to start `conch pipe`. */
export interface Command {
  binary: string;
  args: string[];
  env: NodeJS.ProcessEnv;
}

export function findBinary(option: string | undefined): string {
  return option || process.env.CONCH_BINARY || "conch";
}

export function pipeCommand({ addr, credential, label, program, binary }: ConchOptions): Command {
  const args = ["pipe", `--program=${program ?? scriptName()}`];
  if (addr !== undefined) args.push(`--addr=${addr}`);
  if (label !== undefined) args.push(`--label=${label}`);

  // Other users can read the arguments of a process, but not its environment.
  const env = { ...process.env };
  if (credential !== undefined) {
    env.CONCH_CREDENTIAL = credential;
    delete env.CONCH_CREDENTIAL_FILE;
  }
  return { binary: findBinary(binary), args, env };
}

function scriptName(): string {
  // Without a script, argv[1] is an argument of the program, which may be a password.
  const isInline = process.execArgv.some((flag) => /^(-e|-p|-pe|--eval|--print)(=|$)/.test(flag));
  const script = isInline ? undefined : process.argv[1];
  if (!script) return "node";

  // pm2 starts each program through a script of its own. The program's children inherit its variable.
  const isUnderPm2 = basename(script).startsWith("ProcessContainer");
  return basename((isUnderPm2 && process.env.pm_exec_path) || script);
}
