import type { Step } from "./cluster.js";
import { h } from "./dom.js";

// By command, what its button says for a moment after a click. The page may be drawn again meanwhile.
const confirmations = new Map<string, string>();

// advice shows some remarks, and then the steps with their commands.
export function advice(remarks: string[], steps: Step[]): Node[] {
  const parts = [...remarks.map((text: string): Node => h("p", {}, text)), ...steps.map(step)];
  return parts.length > 0 ? [h("div", { class: "advice" }, ...parts)] : [];
}

function step({ to, command }: Step): Node {
  if (command === "") {
    return h("p", {}, `${to}.`);
  }
  const button = h("button", { type: "button", class: "copy", "aria-label": `Copy ${command}` }, confirmations.get(command) ?? "Copy");
  // A browser would break a line at the hyphens of a flag.
  const words = `${to}:`.split(/(--\S+)/).map((part: string): Node | string => (part.startsWith("--") ? h("span", { class: "flag" }, part) : part));
  return h("p", { class: "step" }, h("span", {}, ...words), h("span", { class: "command" }, h("code", {}, command), button));
}

// copy puts the command beside a button on the clipboard. The command is selected, too, because a page
// without TLS may have no clipboard.
export async function copy(button: HTMLElement): Promise<void> {
  const code = button.previousElementSibling as HTMLElement;
  const command = code.textContent ?? "";
  getSelection()?.selectAllChildren(code);
  try {
    await navigator.clipboard.writeText(command);
    button.textContent = "Copied";
  } catch {
    button.textContent = "Selected";
  }
  confirmations.set(command, button.textContent);
  setTimeout((): boolean => confirmations.delete(command), 1500);
}
