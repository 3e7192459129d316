import { get, h, patch } from "./dom.js";
import { spelled } from "./words.js";
const few = 12;
function fold(text) {
    return spelled(text).normalize("NFD").replace(/[\u0300-\u036f]/g, "").normalize().toLowerCase();
}
export function wordsOf(filter) {
    return `${fold(filter)} `.match(/exit code \d+ |\S+/g) ?? [];
}
export function matches(row, filter) {
    const text = filter.length > 0 ? fold(`${row.name} ${row.words} `) : "";
    return filter.every((word) => text.includes(word));
}
export class Table {
    id;
    none;
    body;
    total;
    note;
    more;
    columns;
    shown = new Map();
    all = false;
    constructor(id, none, redraw) {
        this.id = id;
        this.none = none;
        this.body = get(`#${id} tbody`);
        this.total = get(`#${id} h2 small`);
        this.columns = [...document.querySelectorAll(`#${id} thead th`)].map((th) => th.textContent ?? "");
        this.note = h("p", { class: "note" });
        this.more = h("button", { type: "button", class: "more" });
        this.more.addEventListener("click", () => {
            this.all = !this.all;
            redraw();
        });
        get(`#${id}`).append(this.note, this.more);
    }
    show(rows, filter, missing, chosen) {
        const isNamed = (r) => filter.length > 0 && fold(r.name) === filter.join(" ");
        const matching = rows.filter((r) => matches(r, filter)).sort((a, b) => Number(isNamed(b)) - Number(isNamed(a)));
        const hasFocus = (r) => ["row", "below"].some((kind) => this.shown.get(`${kind} ${r.name}`)?.contains(document.activeElement) === true);
        this.draw(matching.filter((r, i) => this.all || i < few || r.name === chosen || hasFocus(r)));
        this.total.textContent = missing && rows.length === 0 ? "" : filter.length > 0 ? `${matching.length} of ${rows.length}` : String(rows.length);
        this.note.textContent = missing || (rows.length === 0 ? this.none : matching.length === 0 ? "None matches the filter." : "");
        patch(this.more, h("button", { type: "button", class: "more", hidden: matching.length <= few }, this.all ? "Show fewer" : `Show all ${matching.length}`));
        get(`#${this.id} table`).hidden = matching.length === 0;
    }
    draw(rows) {
        const next = new Map();
        const add = (key, row) => {
            const old = this.shown.get(key);
            if (old) {
                patch(old, row);
            }
            next.set(key, old ?? row);
        };
        for (const r of rows) {
            const cells = r.cells().map((parts, i) => h("td", { "data-column": this.columns[i + 1] }, ...parts));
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
            }
            else {
                this.body.insertBefore(row, place);
            }
        }
        this.shown = next;
    }
}
