import { get } from "./dom.js";
const box = get("#tip");
const menu = get("#menu");
export function tip(on, text) {
    const show = () => {
        if (!menu.hidden) {
            return;
        }
        box.textContent = text();
        box.hidden = false;
        const [at, own] = [on.getBoundingClientRect(), box.getBoundingClientRect()];
        const left = Math.max(8, Math.min(at.left + at.width / 2 - own.width / 2, innerWidth - own.width - 8));
        const above = at.top - own.height - 8;
        box.style.left = `${left + scrollX}px`;
        box.style.top = `${(above > 0 ? above : at.bottom + 8) + scrollY}px`;
    };
    on.addEventListener("pointerenter", show);
    on.addEventListener("focus", () => {
        if (on.matches(":focus-visible")) {
            show();
        }
    });
    on.addEventListener("pointerleave", hideTip);
    on.addEventListener("blur", hideTip);
}
export function hideTip() {
    box.hidden = true;
}
