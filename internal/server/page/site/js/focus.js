const marks = ["data-job", "data-lock", "data-filter", "aria-label"];
export function keepingFocus(draw) {
    const before = document.activeElement;
    const section = before?.closest("section[id]");
    const mark = marks.find((name) => before?.hasAttribute(name) === true);
    const selector = mark && `[${mark}="${CSS.escape(before?.getAttribute(mark) ?? "")}"]`;
    draw();
    if (!section || !selector || before === section || document.activeElement?.matches(selector)) {
        return;
    }
    const same = section.querySelector(selector);
    if (!same) {
        section.tabIndex = -1;
    }
    (same ?? section).focus({ preventScroll: true });
}
