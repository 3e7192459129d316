function fill(e, attributes, children) {
    for (const [name, value] of Object.entries(attributes)) {
        if (typeof value === "function") {
            e.addEventListener(name, value);
        }
        else if (value === true) {
            e.setAttribute(name, "");
        }
        else if (value !== undefined && value !== false) {
            e.setAttribute(name, String(value));
        }
    }
    e.append(...children);
    return e;
}
export function h(tag, attributes = {}, ...children) {
    return fill(document.createElement(tag), attributes, children);
}
export function s(tag, attributes = {}, ...children) {
    return fill(document.createElementNS("http://www.w3.org/2000/svg", tag), attributes, children);
}
export function patch(old, next) {
    for (const name of new Set([...old.getAttributeNames(), ...next.getAttributeNames()])) {
        const value = next.getAttribute(name);
        if (value === null) {
            old.removeAttribute(name);
        }
        else if (value !== old.getAttribute(name)) {
            old.setAttribute(name, value);
        }
    }
    const [have, want] = [[...old.childNodes], [...next.childNodes]];
    have.slice(want.length).forEach((node) => node.remove());
    want.forEach((node, i) => {
        const there = have[i];
        if (!there) {
            old.append(node);
        }
        else if (there instanceof Element && node instanceof Element && there.tagName === node.tagName) {
            patch(there, node);
        }
        else if (!there.isEqualNode(node)) {
            there.replaceWith(node);
        }
    });
}
export function get(selector) {
    const found = document.querySelector(selector);
    if (!found) {
        throw new Error(`the page has no ${selector}`);
    }
    return found;
}
export const still = () => matchMedia("(prefers-reduced-motion: reduce)").matches;
