type Attributes = Record<string, string | number | boolean | EventListener | undefined>;

function fill<E extends Element>(e: E, attributes: Attributes, children: (Node | string)[]): E {
  for (const [name, value] of Object.entries(attributes)) {
    if (typeof value === "function") {
      e.addEventListener(name, value);
    } else if (value === true) {
      e.setAttribute(name, "");
    } else if (value !== undefined && value !== false) {
      e.setAttribute(name, String(value));
    }
  }
  e.append(...children);
  return e;
}

// h makes an HTML element. Functions among the attributes are listeners. Text stays text.
export function h<K extends keyof HTMLElementTagNameMap>(tag: K, attributes: Attributes = {}, ...children: (Node | string)[]): HTMLElementTagNameMap[K] {
  return fill(document.createElement(tag), attributes, children);
}

// s makes an SVG element.
export function s<K extends keyof SVGElementTagNameMap>(tag: K, attributes: Attributes = {}, ...children: (Node | string)[]): SVGElementTagNameMap[K] {
  return fill(document.createElementNS("http://www.w3.org/2000/svg", tag), attributes, children);
}

// patch makes an element look like another one, and keeps those of its nodes that it can. So
// the focus, a selection and a click that is under way survive. Listeners are not copied.
export function patch(old: Element, next: Element): void {
  for (const name of new Set([...old.getAttributeNames(), ...next.getAttributeNames()])) {
    const value = next.getAttribute(name);
    if (value === null) {
      old.removeAttribute(name);
    } else if (value !== old.getAttribute(name)) {
      old.setAttribute(name, value);
    }
  }
  const [have, want] = [[...old.childNodes], [...next.childNodes]];
  have.slice(want.length).forEach((node) => node.remove());
  want.forEach((node, i) => {
    const there = have[i];
    if (!there) {
      old.append(node);
    } else if (there instanceof Element && node instanceof Element && there.tagName === node.tagName) {
      patch(there, node);
    } else if (!there.isEqualNode(node)) {
      there.replaceWith(node);
    }
  });
}

// get finds what the page is known to have.
export function get<E extends Element = HTMLElement>(selector: string): E {
  const found = document.querySelector<E>(selector);
  if (!found) {
    throw new Error(`the page has no ${selector}`);
  }
  return found;
}

// still says that the person at the screen wants little to move.
export const still = (): boolean => matchMedia("(prefers-reduced-motion: reduce)").matches;
