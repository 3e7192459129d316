import { hideTip } from "./tip.js";

// press calls act for a click, and for a key that presses a button: when it is let go, so
// that it does not press what act brings up as well.
export function press(g: SVGGElement, act: () => void): void {
  let down = false;
  const pressed = (): void => {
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
