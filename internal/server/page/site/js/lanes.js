const nearest = 0.12;
const farthest = 0.84;
const stride = 0.04;
const lane = 11;
export function arrange(messages, obstacles, stageWidth) {
    const taken = [...obstacles];
    const ahead = new Map();
    return messages.map((m) => {
        const limit = Math.max(nearest, (ahead.get(m.link) ?? farthest) - stride);
        const wanted = Math.min(limit, 0.3 + 0.36 * (1 - Math.exp(-m.age / 5)));
        let best = { part: wanted, box: beside(m, wanted, lane, stageWidth), covered: Infinity };
        for (const [part, aside] of candidates(m, wanted, limit)) {
            const box = beside(m, part, aside, stageWidth);
            const covered = covering(box, taken);
            if (covered < best.covered) {
                best = { part, box, covered };
            }
            if (covered === 0) {
                break;
            }
        }
        ahead.set(m.link, best.part);
        taken.push(best.box);
        return best.box;
    });
}
function candidates(m, wanted, limit) {
    const parts = [wanted];
    for (let part = nearest; part <= limit; part += stride) {
        parts.push(part);
    }
    parts.sort((a, b) => Math.abs(a - wanted) - Math.abs(b - wanted));
    return [lane, lane + m.width / 2].flatMap((aside) => parts.map((part) => [part, aside]));
}
function beside(m, part, aside, stageWidth) {
    const [dx, dy] = [m.to.x - m.from.x, m.to.y - m.from.y];
    const length = Math.hypot(dx, dy) || 1;
    return {
        x: within(m.from.x + dx * part - (dy / length) * aside, m.width, stageWidth),
        y: m.from.y + dy * part + (dx / length) * aside,
        width: m.width,
        height: m.height,
    };
}
export function within(x, width, stageWidth) {
    const margin = width / 2 + 2;
    return Math.max(margin, Math.min(x, stageWidth - margin));
}
export function covering(box, others) {
    return others.reduce((sum, other) => sum + overlap(box, other), 0);
}
function overlap(a, b) {
    const across = (a.width + b.width) / 2 + 1 - Math.abs(a.x - b.x);
    const down = (a.height + b.height) / 2 + 1 - Math.abs(a.y - b.y);
    return Math.max(0, across) * Math.max(0, down);
}
