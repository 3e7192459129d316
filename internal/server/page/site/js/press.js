import { hideTip } from "./tip.js";
export function press(g, act) {
    let down = false;
    const pressed = () => {
        hideTip();
        act();
    };
    g.addEventListener("click", pressed);
    g.addEventListener("blur", () => (down = false));
    g.addEventListener("keydown", (e) => {
        if (e.key === "Enter" || e.key === " ") {
            e.preventDefault();
            e.stopPropagation();
            down = true;
        }
    });
    g.addEventListener("keyup", () => {
        if (down) {
            down = false;
            pressed();
        }
    });
}
