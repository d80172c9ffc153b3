/** The messages of `proto/topic.proto`, by which a client waits for news of topics. */
import { NOTHING, Reader, Writer } from "./wire.ts";

/** A topic in a poll. */
export interface Wanted {
  topic: string;
  /** Up to where everything is known already; empty: from now on. */
  token: string;
  /** Of several events only the last one counts. */
  latest: boolean;
  /** Identifies the last view. Undefined: changed views are not wanted. */
  viewToken: string | undefined;
}

/** Writes a poll, which waits for so long at most. With `leave`, it ends the caller's other polls of these topics. */
export function pollRequest(wanted: readonly Wanted[], waitMs: number, leave = false): Buffer {
  const poll = new Writer();
  for (const { topic, token, latest, viewToken } of wanted)
    poll.bytes(
      1,
      new Writer()
        .text(1, topic)
        .text(2, token)
        .number(3, latest ? 1 : 0)
        .number(4, 1)
        .number(5, Number(viewToken !== undefined))
        .text(6, viewToken ?? "")
        .finish(),
    );
  return poll.number(2, waitMs).number(3, 1).number(4, Number(leave)).finish();
}

/** A value that was published, or a view: as JSON text if the node knows its type, and as it was published. */
export interface Published {
  json: string;
  payload: Buffer;
}

/** The part of a poll's answer that is about one topic. */
export interface TopicNews {
  topic: string;
  token: string;
  events: (Published & { token: string })[];
  resync: boolean;
  missed: number;
  view: Published | undefined;
  viewToken?: string;
  /** The view has changed or disappeared, after the events. */
  viewChanged?: boolean;
  /** A status code and a message, if the entity keeps failing to start. */
  fault?: number;
  faultMessage?: string;
  /** Why a live query has no current page. */
  waiting?: string;
}

/** Reads the news of a poll. */
export function readPollReply(message: Buffer): TopicNews[] {
  const all: TopicNews[] = [];
  for (const of = new Reader(message); of.next();) if (of.field === 1) all.push(readNews(of.bytes()));
  return all;
}

function readNews(message: Buffer): TopicNews {
  const news: TopicNews = { topic: "", token: "", events: [], resync: false, missed: 0, view: undefined };
  const view = { json: "", payload: NOTHING };
  for (const of = new Reader(message); of.next();) {
    if (of.field === 1) news.topic = of.text();
    else if (of.field === 2) news.token = of.text();
    else if (of.field === 3) news.events.push(readEvent(of.bytes()));
    else if (of.field === 4) news.resync = of.number() !== 0;
    else if (of.field === 5) news.missed = of.number();
    else if (of.field === 6 && of.number() !== 0) news.view = view;
    else if (of.field === 7) view.payload = of.bytes();
    else if (of.field === 8) view.json = of.text();
    else if (of.field === 9) news.fault = of.number();
    else if (of.field === 10) news.faultMessage = of.text();
    else if (of.field === 11) news.viewToken = of.text();
    else if (of.field === 12) news.viewChanged = of.number() !== 0;
    else if (of.field === 13) news.waiting = of.text();
  }
  return news;
}

function readEvent(message: Buffer): Published & { token: string } {
  const event = { token: "", json: "", payload: NOTHING };
  for (const of = new Reader(message); of.next();) {
    if (of.field === 1) event.token = of.text();
    else if (of.field === 2) event.payload = of.bytes();
    else if (of.field === 3) event.json = of.text();
  }
  return event;
}
