import { get, h, patch } from "./dom.js";

export type Cell = (Node | string)[];

// Row is a line of a table. Its cells are made only if it is shown.
export interface Row {
  name: string;
  isLock: boolean; // The name is a button that shows the lock in detail.
  words: string; // The filter looks at these, and at the name.
  cells: () => Cell[];
}

const few = 12; // A table shows so many rows until somebody wants all.

// Table is a section with a row for each of some locks or peers. What is there stays in place while its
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

  // show lists the rows that have all words of the filter. Missing says why rows may be missing.
  show(rows: Row[], filter: string[], chosen: string, missing: string): void {
    const matching = rows.filter((r: Row): boolean => {
      const text = `${r.name} ${r.words}`.toLowerCase();
      return filter.every((word: string): boolean => text.includes(word));
    });
    this.draw(this.all ? matching : matching.slice(0, few), chosen);
    this.total.textContent = missing && rows.length === 0 ? "" : filter.length > 0 ? `${matching.length} of ${rows.length}` : String(rows.length);
    this.note.textContent = missing || (rows.length === 0 ? this.none : matching.length === 0 ? "None matches the filter." : "");
    patch(this.more, h("button", { type: "button", class: "more", hidden: matching.length <= few }, this.all ? "Show fewer" : `Show all ${matching.length}`));
    get(`#${this.id} table`).hidden = matching.length === 0;
  }

  private draw(rows: Row[], chosen: string): void {
    const next = new Map<string, HTMLElement>();
    for (const r of rows) {
      const name = r.isLock ? h("button", { type: "button", "data-lock": r.name, "aria-pressed": String(r.name === chosen) }, r.name) : r.name;
      const cells = r.cells().map((parts: (Node | string)[], i: number): Node => h("td", { "data-column": this.columns[i + 1] }, ...parts));
      const row = h("tr", {}, h("th", { scope: "row" }, name), ...cells);
      const old = this.shown.get(r.name);
      if (old) {
        patch(old, row);
      }
      next.set(r.name, old ?? row);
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
