import { get, h, patch } from "./dom.js";
import { spelled } from "./words.js";

export type Cell = (Node | string)[];

// Row is a line of a table. Its cells are made only if it is shown.
export interface Row {
  name: string; // unique in its table
  head?: () => Cell; // shown in place of the name
  words: string; // The filter looks at these, and at the name.
  cells: () => Cell[];
  below?: () => Cell; // gets the full width of the table, unless it is empty
}

const few = 12; // A table shows so many rows until somebody wants all.

// fold drops case and accents.
function fold(text: string): string {
  return spelled(text).normalize("NFD").replace(/[\u0300-\u036f]/g, "").normalize().toLowerCase();
}

// wordsOf splits a filter. An exit code counts as one word, whose final space keeps it from matching a longer number.
export function wordsOf(filter: string): string[] {
  return `${fold(filter)} `.match(/exit code \d+ |\S+/g) ?? [];
}

// matches reports whether a row has all words of a filter.
export function matches(row: Pick<Row, "name" | "words">, filter: string[]): boolean {
  const text = filter.length > 0 ? fold(`${row.name} ${row.words} `) : "";
  return filter.every((word: string): boolean => text.includes(word));
}

// Table is a section with a row for each of some jobs, runs, locks or peers. What is there stays in place while its
// text changes: a button that is replaced in the middle of a click does nothing.
export class Table {
  private readonly body: HTMLElement;
  private readonly total: HTMLElement;
  private readonly note: HTMLElement;
  private readonly more: HTMLElement;
  private readonly columns: string[];
  private shown = new Map<string, HTMLElement>();
  private all = false;

  // The section has the given id, and says none while it has no rows.
  constructor(private readonly id: string, private readonly none: string, redraw: () => void) {
    this.body = get(`#${id} tbody`);
    this.total = get(`#${id} h2 small`);
    this.columns = [...document.querySelectorAll(`#${id} thead th`)].map((th: Element): string => th.textContent ?? "");
    this.note = h("p", { class: "note" });
    this.more = h("button", { type: "button", class: "more" });
    this.more.addEventListener("click", (): void => {
      this.all = !this.all;
      redraw();
    });
    get(`#${id}`).append(this.note, this.more);
  }

  // show lists the rows that have all words of the filter, first the one with just that name. Missing says why
  // rows may be missing. A shortened table keeps the chosen row, and the one that has the focus.
  show(rows: Row[], filter: string[], missing: string, chosen?: string): void {
    const isNamed = (r: Row): boolean => filter.length > 0 && fold(r.name) === filter.join(" ");
    const matching = rows.filter((r: Row): boolean => matches(r, filter)).sort((a: Row, b: Row): number => Number(isNamed(b)) - Number(isNamed(a)));
    const hasFocus = (r: Row): boolean => ["row", "below"].some((kind: string): boolean => this.shown.get(`${kind} ${r.name}`)?.contains(document.activeElement) === true);
    this.draw(matching.filter((r: Row, i: number): boolean => this.all || i < few || r.name === chosen || hasFocus(r)));
    this.total.textContent = missing && rows.length === 0 ? "" : filter.length > 0 ? `${matching.length} of ${rows.length}` : String(rows.length);
    this.note.textContent = missing || (rows.length === 0 ? this.none : matching.length === 0 ? "None matches the filter." : "");
    patch(this.more, h("button", { type: "button", class: "more", hidden: matching.length <= few }, this.all ? "Show fewer" : `Show all ${matching.length}`));
    get(`#${this.id} table`).hidden = matching.length === 0;
  }

  private draw(rows: Row[]): void {
    const next = new Map<string, HTMLElement>();
    const add = (key: string, row: HTMLElement): void => {
      const old = this.shown.get(key);
      if (old) {
        patch(old, row);
      }
      next.set(key, old ?? row);
    };
    for (const r of rows) {
      const cells = r.cells().map((parts: Cell, i: number): Node => h("td", { "data-column": this.columns[i + 1] }, ...parts));
      add(`row ${r.name}`, h("tr", {}, h("th", { scope: "row" }, ...(r.head?.() ?? [r.name])), ...cells));
      const below = r.below?.() ?? [];
      if (below.length > 0) {
        add(`below ${r.name}`, h("tr", { class: "below" }, h("td", { colspan: this.columns.length }, ...below)));
      }
    }
    for (const [name, row] of this.shown) {
      if (!next.has(name)) {
        row.remove();
      }
    }
    let place = this.body.firstElementChild;
    for (const row of next.values()) {
      if (row === place) {
        place = row.nextElementSibling;
      } else {
        this.body.insertBefore(row, place);
      }
    }
    this.shown = next;
  }
}
