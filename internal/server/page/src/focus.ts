// The attributes that tell the links and buttons of a section apart.
const marks = ["data-job", "data-lock", "data-filter", "aria-label"];

// keepingFocus draws the page, and then gives the focus back to the link or button that had it. That
// element may have been moved or replaced. If it is gone, its section gets the focus.
export function keepingFocus(draw: () => void): void {
  const before = document.activeElement;
  const section = before?.closest<HTMLElement>("section[id]");
  const mark = marks.find((name: string): boolean => before?.hasAttribute(name) === true);
  const selector = mark && `[${mark}="${CSS.escape(before?.getAttribute(mark) ?? "")}"]`;
  draw();

  if (!section || !selector || before === section || document.activeElement?.matches(selector)) {
    return;
  }
  const same = section.querySelector<HTMLElement>(selector);
  if (!same) {
    section.tabIndex = -1;
  }
  (same ?? section).focus({ preventScroll: true });
}
