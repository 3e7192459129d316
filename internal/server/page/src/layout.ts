// Where the peers and their captions are drawn.

import { type Box, covering, type Point, within } from "./lanes.js";
import type { Shape } from "./types.js";

export interface Layout {
  places: Point[]; // of the peers
  centre: Point; // the place of the resource
  radius: number; // of a peer
  width: number;
  height: number;
}

const turn = 2 * Math.PI;
const maxLeaves = 5; // More do not fit side by side on a phone.
const captionHeight = 14;

// layOut places the peers of a tree in rows, and all others on an ellipse. That also suits a line
// and a wide star.
export function layOut(count: number, shape: Shape | undefined, width: number, height: number): Layout {
  const radius = count > 6 || width < 480 ? 24 : 32;
  const top = radius + 12;
  const bottom = height - radius - 30; // for what stands below the lowest peer

  const parents = shape?.parents ?? [];
  const leaves = parents.filter((_: number, i: number): boolean => !parents.includes(i)).length;
  if (leaves > 1 && leaves <= maxLeaves) {
    const span = Math.min(width - 2 * (radius + 16), 190 * (leaves - 1) + 120);
    const places = tree(parents).map((p: Point): Point => ({ x: (width - span) / 2 + p.x * span, y: top + p.y * (bottom - top) }));
    return { places, centre: { x: width - 84, y: top - 8 }, radius, width, height };
  }

  const start = count === 2 ? turn / 2 : -turn / 4;
  const angles = Array.from({ length: count }, (_: unknown, i: number): number => start + (turn * i) / count);
  const lowest = Math.max(...angles.map(Math.sin));
  const ry = count === 2 ? 0 : (bottom - top) / (1 + lowest);
  const rx = Math.min(width / 2 - radius - 16, Math.max(ry * 1.45, height * 0.5));
  const centre = { x: width / 2, y: count === 2 ? height / 2 - 10 : top + ry };
  const places = angles.map((angle: number): Point => ({ x: centre.x + rx * Math.cos(angle), y: centre.y + ry * Math.sin(angle) }));
  return { places, centre, radius, width, height };
}

// tree places a tree with several leaves in the unit square. Peer 0 is the root, and is at the top.
// Each leaf has a column, and each parent is above the middle of its children.
function tree(parents: number[]): Point[] {
  const places: Point[] = [];
  let columns = 0;
  const visit = (peer: number, row: number): number => {
    const below = parents.flatMap((parent: number, i: number): number[] => (parent === peer && i !== peer ? [visit(i, row + 1)] : []));
    places[peer] = { x: below.length > 0 ? (Math.min(...below) + Math.max(...below)) / 2 : columns++, y: row };
    return places[peer].x;
  };
  visit(0, 0);

  const lastRow = Math.max(...places.map((p: Point): number => p.y));
  return places.map((p: Point): Point => ({ x: p.x / (columns - 1), y: p.y / lastRow }));
}

// placeCaptions returns a box for each peer's caption, given their widths. A caption stands below
// its peer. If something is in the way, it takes the side on which it covers least.
export function placeCaptions(layout: Layout, widths: number[]): Box[] {
  const { places, radius } = layout;
  const taken = places.map((place: Point): Box => ({ ...place, width: 2 * radius, height: 2 * radius }));

  return places.map(({ x, y }: Point, i: number): Box => {
    const width = widths[i];
    const aside = radius + 8 + width / 2;
    const inward = x < layout.width / 2 ? aside : -aside;
    const boxes = [[0, radius + 16], [0, radius + 9], [inward, 0], [-inward, 0], [0, -radius - 12]]
      .map(([dx, dy]: number[]): Box => ({ x: within(x + dx, width, layout.width), y: y + dy, width, height: captionHeight }))
      .filter((box: Box): boolean => box.y > captionHeight / 2);

    const best = boxes.reduce((a: Box, b: Box): Box => (covering(b, taken) < covering(a, taken) ? b : a));
    taken.push(best);
    return best;
  });
}
