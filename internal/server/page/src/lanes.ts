// Where the messages of a frame are drawn: on their links, in order, and clear of each other.

export interface Point {
  x: number;
  y: number;
}

// Box is a rectangle around its middle.
export interface Box extends Point {
  width: number;
  height: number;
}

// Traveller is a message that needs a place.
export interface Traveller {
  link: string; // names one direction of a link
  from: Point;
  to: Point;
  age: number; // in steps
  width: number;
  height: number;
}

// These are parts of a link's length.
const nearest = 0.12;
const farthest = 0.84;
const stride = 0.04;

const lane = 11; // pixels between a link and its messages

// arrange returns a box for each message, given the oldest of each link first. A message drifts on
// as it ages, and stays behind the older ones of its link. It gives way to the obstacles and to the
// messages before it. If its link is full, it takes the place at which it covers least.
export function arrange(messages: Traveller[], obstacles: Box[], stageWidth: number): Box[] {
  const taken = [...obstacles];
  const ahead = new Map<string, number>();

  return messages.map((m: Traveller): Box => {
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

// candidates lists the places on a link, the best first: how far along it, and how far beside it.
function candidates(m: Traveller, wanted: number, limit: number): [number, number][] {
  const parts = [wanted];
  for (let part = nearest; part <= limit; part += stride) {
    parts.push(part);
  }
  parts.sort((a: number, b: number): number => Math.abs(a - wanted) - Math.abs(b - wanted));
  return [lane, lane + m.width / 2].flatMap((aside: number) => parts.map((part: number): [number, number] => [part, aside]));
}

// beside returns the box of a message to the right of its link, within the stage.
function beside(m: Traveller, part: number, aside: number, stageWidth: number): Box {
  const [dx, dy] = [m.to.x - m.from.x, m.to.y - m.from.y];
  const length = Math.hypot(dx, dy) || 1;
  return {
    x: within(m.from.x + dx * part - (dy / length) * aside, m.width, stageWidth),
    y: m.from.y + dy * part + (dx / length) * aside,
    width: m.width,
    height: m.height,
  };
}

// within moves the middle of something just so far that the stage does not cut it off.
export function within(x: number, width: number, stageWidth: number): number {
  const margin = width / 2 + 2;
  return Math.max(margin, Math.min(x, stageWidth - margin));
}

// covering returns how much of some other boxes a box covers.
export function covering(box: Box, others: Box[]): number {
  return others.reduce((sum: number, other: Box): number => sum + overlap(box, other), 0);
}

// overlap returns the area that two boxes share, if each has a thin margin.
function overlap(a: Box, b: Box): number {
  const across = (a.width + b.width) / 2 + 1 - Math.abs(a.x - b.x);
  const down = (a.height + b.height) / 2 + 1 - Math.abs(a.y - b.y);
  return Math.max(0, across) * Math.max(0, down);
}
