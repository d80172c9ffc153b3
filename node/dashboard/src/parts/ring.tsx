// The ring: a small field for each of the 4,096 partitions, in the arc and the colour of the node that owns it. One that the
// ring proposes for another node has that node's colour already; one that has just come has the colour of text.
import { useCallback, useMemo, useRef, useState } from "preact/hooks";
import { hueOf, useCluster } from "../cluster";
import { count, plural, shortList } from "../format";
import type { Ring } from "../types";
import { Canvas, colour } from "./canvas";
import { arcsOf, columnsOf, partitionAt, TRACKS, type Arc } from "./ring_layout";

/** Above and below, and at the sides: for the names. */
const MARGIN = 32;
const SIDE = 44;
const OUTER = 168;
const INNER = 92;
/** More names would overlap. */
const NAMES_MAX = 16;

const scaleOf = (width: number) => Math.max(0.1, Math.min(1, (width / 2 - SIDE) / OUTER));
const heightOf = (width: number) => 2 * (OUTER * scaleOf(width) + MARGIN);

const short = (name: string) => (name.length > 14 ? `${name.slice(0, 13)}…` : name);

function drawArc(pen: CanvasRenderingContext2D, arc: Arc, fillOf: (partition: number) => string) {
  const columns = columnsOf(arc);
  const wide = (arc.to - arc.from) / columns;
  const deep = (OUTER - INNER) / TRACKS;
  arc.partitions.forEach((partition, at) => {
    const angle = arc.from + Math.floor(at / TRACKS) * wide - Math.PI / 2;
    const radius = INNER + (at % TRACKS) * deep;
    const gap = Math.min(wide * 0.25, 0.8 / radius);
    pen.fillStyle = fillOf(partition);
    pen.beginPath();
    pen.arc(0, 0, radius, angle, angle + wide - gap);
    pen.arc(0, 0, radius + deep - 0.8, angle + wide - gap, angle, true);
    pen.fill();
  });
}

function drawName(pen: CanvasRenderingContext2D, arc: Arc) {
  const middle = (arc.from + arc.to) / 2;
  const right = Math.sin(middle) > 0.15;
  const left = Math.sin(middle) < -0.15;
  pen.textAlign = right ? "left" : left ? "right" : "center";
  pen.fillStyle = colour(arc.node ? "text" : "bad");
  pen.fillText(
    arc.node ? short(arc.node) : "no node",
    (OUTER + 10) * Math.sin(middle),
    -(OUTER + 14) * Math.cos(middle),
  );
}

export function RingPicture({
  ring,
  fresh,
  onPick,
}: {
  ring: Ring;
  fresh: Set<number>;
  onPick: (partition: number) => void;
}) {
  const { members } = useCluster();
  const arcs = useMemo(() => arcsOf(ring), [ring]);
  const [at, setAt] = useState<number>();
  const total = ring.owner?.length ?? 0;
  const moving = (ring.owner ?? []).filter(
    (owner, partition) => owner > 0 && ring.proposed?.[partition] && ring.proposed[partition] !== owner,
  ).length;
  const wide = useRef(0);

  const draw = useCallback(
    (pen: CanvasRenderingContext2D, width: number) => {
      wide.current = width;
      pen.translate(width / 2, heightOf(width) / 2);
      pen.scale(scaleOf(width), scaleOf(width));
      const hues = (ring.nodes ?? []).map((node) => colour(`hue-${hueOf(members, node)}`));
      const [text, none] = [colour("text"), colour("line")];
      const fillOf = (partition: number) => {
        if (fresh.has(partition)) return text;
        const owner = ring.owner?.[partition] ?? 0;
        return owner === 0 ? none : (hues[(ring.proposed?.[partition] || owner) - 1] ?? none);
      };
      pen.font = "600 13px system-ui, sans-serif";
      pen.textBaseline = "middle";
      for (const arc of arcs) {
        drawArc(pen, arc, fillOf);
        if (arcs.length <= NAMES_MAX || !arc.node) drawName(pen, arc);
      }
      pen.textAlign = "center";
      pen.fillStyle = text;
      pen.font = "600 24px system-ui, sans-serif";
      pen.fillText(count(moving || total), 0, -8);
      pen.font = "13px system-ui, sans-serif";
      pen.fillStyle = colour("soft");
      pen.fillText(moving ? "partitions to move" : "partitions", 0, 14);
    },
    [arcs, fresh, members.members?.length],
  );

  const find = (spot: { x: number; y: number }) => {
    const scale = scaleOf(wide.current);
    const [x, y] = [(spot.x - wide.current / 2) / scale, (spot.y - heightOf(wide.current) / 2) / scale];
    const angle = (Math.atan2(x, -y) + 2 * Math.PI) % (2 * Math.PI);
    return partitionAt(arcs, angle, (Math.hypot(x, y) - INNER) / (OUTER - INNER));
  };
  const nodeOf = (number: number | undefined) => (number ? ring.nodes?.[number - 1] : undefined) ?? "no node";
  const shares = arcs.map((arc) => `${arc.node || "no node"} ${plural(arc.partitions.length, "partition")}`);
  return (
    <div>
      <Canvas
        label={`Partition owners: ${shortList(shares)}`}
        height={heightOf}
        draw={draw}
        onPoint={(spot) => setAt(spot && find(spot))}
        onPick={(spot) => {
          const partition = find(spot);
          if (partition !== undefined) onPick(partition);
        }}
      />
      <p class="soft small center">
        {at === undefined
          ? "Hover over a partition to see its owner; click for its history."
          : `Partition ${at}: ${nodeOf(ring.owner?.[at])}, epoch ${ring.epoch?.[at] ?? 0}`}
      </p>
    </div>
  );
}
