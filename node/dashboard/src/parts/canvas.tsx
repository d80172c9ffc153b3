// A canvas that is as wide as its place, sharp on every screen, and drawn again in the other colours when the reader
// changes the scheme.
import { useEffect, useLayoutEffect, useRef, useState } from "preact/hooks";

/** The value of a custom property of troupe.css, for what CSS does not draw. */
export const colour = (name: string): string =>
  getComputedStyle(document.documentElement).getPropertyValue(`--${name}`).trim();

const dark = matchMedia("(prefers-color-scheme: dark)");

/** Changes when the scheme does. */
export function useScheme(): boolean {
  const [is, setIs] = useState(dark.matches);
  useEffect(() => {
    const changed = () => setIs(dark.matches);
    dark.addEventListener("change", changed);
    return () => dark.removeEventListener("change", changed);
  }, []);
  return is;
}

export function useWidth<E extends Element>() {
  const place = useRef<E>(null);
  const [width, setWidth] = useState(0);
  useLayoutEffect(() => {
    const observer = new ResizeObserver(([entry]) => setWidth(Math.floor(entry?.contentRect.width ?? 0)));
    observer.observe(place.current!);
    return () => observer.disconnect();
  }, []);
  return { place, width };
}

interface Props {
  label: string;
  height: number | ((width: number) => number);
  draw: (pen: CanvasRenderingContext2D, width: number, height: number) => void;
  /** Where the pointer is, in the units of draw; nothing: it has left. */
  onPoint?: (at?: { x: number; y: number }) => void;
  onPick?: (at: { x: number; y: number }) => void;
}

export function Canvas({ label, height, draw, onPoint, onPick }: Props) {
  const { place, width } = useWidth<HTMLDivElement>();
  const canvas = useRef<HTMLCanvasElement>(null);
  const scheme = useScheme();
  const high = typeof height === "number" ? height : height(width);

  useLayoutEffect(() => {
    const element = canvas.current!;
    const scale = devicePixelRatio || 1;
    element.width = width * scale;
    element.height = high * scale;
    const pen = element.getContext("2d")!;
    pen.scale(scale, scale);
    if (width > 0) draw(pen, width, high);
  }, [width, high, draw, scheme]);

  const spot = (event: PointerEvent | MouseEvent) => ({ x: event.offsetX, y: event.offsetY });
  return (
    <div ref={place} class="canvas" style={{ minHeight: typeof height === "number" ? `${height}px` : undefined }}>
      <canvas
        ref={canvas}
        role="img"
        aria-label={label}
        style={{ width: `${width}px`, height: `${high}px`, display: "block" }}
        onPointerMove={onPoint && ((event) => onPoint(spot(event)))}
        onPointerLeave={onPoint && (() => onPoint())}
        onClick={onPick && ((event) => onPick(spot(event)))}
      />
    </div>
  );
}
