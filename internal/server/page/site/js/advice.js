import { h } from "./dom.js";
const confirmations = new Map();
export function advice(remarks, steps) {
    const parts = [...remarks.map((text) => h("p", {}, text)), ...steps.map(step)];
    return parts.length > 0 ? [h("div", { class: "advice" }, ...parts)] : [];
}
function step({ to, command }) {
    if (command === "") {
        return h("p", {}, `${to}.`);
    }
    const button = h("button", { type: "button", class: "copy", "aria-label": `Copy ${command}` }, confirmations.get(command) ?? "Copy");
    const words = `${to}:`.split(/(--\S+)/).map((part) => (part.startsWith("--") ? h("span", { class: "flag" }, part) : part));
    return h("p", { class: "step" }, h("span", {}, ...words), h("span", { class: "command" }, h("code", {}, command), button));
}
export async function copy(button) {
    const code = button.previousElementSibling;
    const command = code.textContent ?? "";
    getSelection()?.selectAllChildren(code);
    try {
        await navigator.clipboard.writeText(command);
        button.textContent = "Copied";
    }
    catch {
        button.textContent = "Selected";
    }
    confirmations.set(command, button.textContent);
    setTimeout(() => confirmations.delete(command), 1500);
}
