import { covering, within } from "./lanes.js";
const turn = 2 * Math.PI;
const maxLeaves = 5;
const captionHeight = 14;
export function layOut(count, shape, width, height) {
    const radius = count > 6 || width < 480 ? 24 : 32;
    const top = radius + 12;
    const bottom = height - radius - 30;
    const parents = shape?.parents ?? [];
    const leaves = parents.filter((_, i) => !parents.includes(i)).length;
    if (leaves > 1 && leaves <= maxLeaves) {
        const span = Math.min(width - 2 * (radius + 16), 190 * (leaves - 1) + 120);
        const places = tree(parents).map((p) => ({ x: (width - span) / 2 + p.x * span, y: top + p.y * (bottom - top) }));
        return { places, centre: { x: width - 84, y: top - 8 }, radius, width, height };
    }
    const start = count === 2 ? turn / 2 : -turn / 4;
    const angles = Array.from({ length: count }, (_, i) => start + (turn * i) / count);
    const lowest = Math.max(...angles.map(Math.sin));
    const ry = count === 2 ? 0 : (bottom - top) / (1 + lowest);
    const rx = Math.min(width / 2 - radius - 16, Math.max(ry * 1.45, height * 0.5));
    const centre = { x: width / 2, y: count === 2 ? height / 2 - 10 : top + ry };
    const places = angles.map((angle) => ({ x: centre.x + rx * Math.cos(angle), y: centre.y + ry * Math.sin(angle) }));
    return { places, centre, radius, width, height };
}
function tree(parents) {
    const places = [];
    let columns = 0;
    const visit = (peer, row) => {
        const below = parents.flatMap((parent, i) => (parent === peer && i !== peer ? [visit(i, row + 1)] : []));
        places[peer] = { x: below.length > 0 ? (Math.min(...below) + Math.max(...below)) / 2 : columns++, y: row };
        return places[peer].x;
    };
    visit(0, 0);
    const lastRow = Math.max(...places.map((p) => p.y));
    return places.map((p) => ({ x: p.x / (columns - 1), y: p.y / lastRow }));
}
export function placeCaptions(layout, widths) {
    const { places, radius } = layout;
    const taken = places.map((place) => ({ ...place, width: 2 * radius, height: 2 * radius }));
    return places.map(({ x, y }, i) => {
        const width = widths[i];
        const aside = radius + 8 + width / 2;
        const inward = x < layout.width / 2 ? aside : -aside;
        const boxes = [[0, radius + 16], [0, radius + 9], [inward, 0], [-inward, 0], [0, -radius - 12]]
            .map(([dx, dy]) => ({ x: within(x + dx, width, layout.width), y: y + dy, width, height: captionHeight }))
            .filter((box) => box.y > captionHeight / 2);
        const best = boxes.reduce((a, b) => (covering(b, taken) < covering(a, taken) ? b : a));
        taken.push(best);
        return best;
    });
}
