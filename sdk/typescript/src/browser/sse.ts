/**
 * Parses server-sent events: https://html.spec.whatwg.org/multipage/server-sent-events.html#event-stream-interpretation
 *
 * The package `eventsource-parser` (3.1) does not fit. It discards the `id` of a block without data, which is how a node
 * reports a position. Pages also load this package without a bundler, so it cannot have dependencies.
 */

/** The fields of one block. By the standard, a block without `data` is not an event, but its `id` and `retry` apply. */
export interface Block {
  id?: string;
  event?: string;
  data?: string;
  retry?: number;
}

const LINE_END = /\r\n|\r|\n/;

/** Returns a function that takes a stream's bytes in chunks of any size, and returns the blocks that each completes. */
export function newBlockParser(): (chunk: Uint8Array) => Block[] {
  const decoder = new TextDecoder(); // removes a leading byte order mark, and keeps incomplete UTF-8 sequences
  let block: Block = {};
  let unfinished = "";
  let endedWithCr = false;
  return (chunk) => {
    const text = decoder.decode(chunk, { stream: true });
    if (text === "") return [];
    const lines = text.slice(endedWithCr && text.startsWith("\n") ? 1 : 0).split(LINE_END);
    endedWithCr = text.endsWith("\r");
    lines[0] = unfinished + lines[0]!;
    unfinished = lines.pop()!;
    const complete: Block[] = [];
    for (const line of lines) {
      if (line !== "") {
        addField(block, line);
      } else if (Object.keys(block).length > 0) {
        complete.push(block);
        block = {};
      }
    }
    return complete;
  };
}

/** Adds a line's field to the block. Ignores comments, unknown fields and invalid values. */
function addField(block: Block, line: string): void {
  const colon = line.includes(":") ? line.indexOf(":") : line.length;
  const name = line.slice(0, colon);
  const value = line.slice(colon + (line[colon + 1] === " " ? 2 : 1));
  if (name === "data") block.data = block.data === undefined ? value : `${block.data}\n${value}`;
  else if (name === "event") block.event = value;
  else if (name === "id" && !value.includes("\0")) block.id = value;
  else if (name === "retry" && /^\d+$/.test(value)) block.retry = Number(value);
}
