/**
 * The nodes to which a client speaks: found among its addresses, watched, and left for others.
 *
 * The *seed* is the node that takes every call, as any node forwards calls to the one that owns the entity. It is
 * looked for when there is something to send. Replies name owners; these get connections of their own, and their calls
 * straight. Nothing waits for a particular node: while an owner is not connected, its calls go by the seed.
 *
 * A node is used when it has said who it is: an advertised address may lead elsewhere from where the client runs. One
 * that waits for its store gets calls only if no other is to be had. A node that owes answers and is quiet is asked
 * whether it is there.
 */
import { parseAddress, textOf, type Address } from "./address.ts";
import type { Keys } from "./keys.ts";
import { Link, LinkError } from "./link.ts";
import { Owners } from "./owners.ts";
import { greet, isIdle, statusFrom } from "./question.ts";
import type { Owner } from "./rpc.ts";
import { Search, type Place } from "./search.ts";
import type { Target } from "./target.ts";
import { times } from "./times.ts";

const LINKS_MAX = 64;

/** A node that replies have named. */
interface Named extends Place {
  dials: boolean;
  retryAt: number;
  pause: number;
}

/** Words of the connections to whoever sends calls. */
export interface NodesEvents {
  /** Calls can be sent, or more of them. */
  room(): void;
  /** A connection is over. What waited to go by it has to go by another. */
  over(link: Link): void;
}

/** Keeps the connections to the nodes of a cluster. */
export class Nodes {
  /** Takes every call. */
  seed: Link | undefined;
  /** Why there is no seed, as far as known. */
  why = "";
  #given: readonly Place[];
  #turn: number;
  #named = new Map<string, Named>();
  #links = new Map<string, Link>();
  #owners = new Owners();
  #keys: Keys;
  #direct: boolean;
  #events: NodesEvents;
  #seeks = false;
  #pause = times.redialMin;
  #timer: NodeJS.Timeout | undefined;
  #doubted = new Set<Link>();
  #closed = false;

  /** `direct`: nodes that replies name may be asked as well. */
  constructor(addresses: readonly Address[], keys: Keys, direct: boolean, events: NodesEvents) {
    this.#given = addresses.map((address) => ({ address, node: "", clusterUid: "" }));
    this.#turn = Math.floor(Math.random() * addresses.length); // so clients spread over the nodes
    this.#keys = keys;
    this.#direct = direct;
    this.#events = events;
  }

  /** Ends all connections, for good. */
  close(): void {
    this.#closed = true;
    clearTimeout(this.#timer);
    for (const link of this.up()) link.end("closed");
  }

  /** Goes through the connections in use. */
  *up(): Generator<Link> {
    if (this.seed) yield this.seed;
    for (const link of [...this.#links.values()]) if (link !== this.seed) yield link;
  }

  // ---- which way ----

  /** Returns the connection by which a call goes best. Undefined: there is none, and one is looked for. */
  wayTo(target: Target): Link | undefined {
    if (!this.#owners.isEmpty && !target.isAnywhere) {
      const owner = this.#owners.ownerOf(target.spot);
      const link = owner === undefined ? undefined : this.#links.get(owner);
      if (link) return link;
      if (owner !== undefined) void this.#open(owner);
    }
    if (!this.seed) void this.seek();
    return this.seed;
  }

  /** Notes what a node says of the owner of an entity. */
  learn(target: Target, owner: Owner, by: Link): void {
    if (!this.#direct) return;
    const { node, clusterUid } = owner;
    const known = this.#named.get(node);
    if (known ? textOf(known.address) !== owner.address : this.#named.size < LINKS_MAX) {
      try {
        const address = parseAddress(owner.address);
        this.#named.set(node, { address, node, clusterUid, dials: false, retryAt: 0, pause: times.redialMin });
      } catch {
        return; // an address that only later versions know
      }
    }
    this.#owners.learn(target.spot, owner, by.node);
  }

  /** Connects to an owner, unless that has failed just now. */
  async #open(name: string): Promise<void> {
    const place = this.#named.get(name);
    if (!place || place.dials || this.#closed || performance.now() < place.retryAt) return;
    place.dials = true;
    const link = new Link(place.address, (link) => this.#change(link));
    try {
      const status = await greet(link, place, this.#keys);
      if (isIdle(status)) throw new LinkError("the node is not serving");
      place.pause = times.redialMin;
      this.#add(link);
    } catch (error) {
      link.end(error instanceof Error ? error.message : String(error));
      place.retryAt = performance.now() + place.pause;
      place.pause = Math.min(2 * place.pause, times.ownerRedialMax);
    }
    place.dials = false;
  }

  /** Takes a connection into use. */
  #add(link: Link): void {
    if (this.#closed) link.end("closed");
    if (link.why) return;
    const former = this.#links.get(link.node);
    if (link.node) this.#links.set(link.node, link);
    if (former && former !== link && former !== this.seed) former.end("duplicate connection");
  }

  // ---- the seed ----

  /** Looks for a node, unless there is one. `room` tells when the search is over. */
  async seek(): Promise<void> {
    if (this.seed || this.#seeks || this.#closed) return;
    this.#seeks = true;
    const search = new Search(this.#keys, (link) => this.#change(link));
    const link = await search.find(this.#places(), true);
    this.#seeks = false;
    if (this.#closed) {
      link?.end("closed");
      return;
    }
    this.why = search.why;
    if (link) {
      this.#pause = times.redialMin;
      this.#use(link);
      return;
    }
    setTimeout(() => this.#events.room(), this.#pause * (0.5 + Math.random() / 2)).unref();
    this.#pause = Math.min(2 * this.#pause, times.redialMax);
  }

  /** Returns the given addresses from the one whose turn it is, then those that replies have named. */
  #places(): Place[] {
    const turn = this.#turn % this.#given.length;
    const given = [...this.#given.slice(turn), ...this.#given.slice(0, turn)];
    const texts = new Set(given.map((place) => textOf(place.address)));
    return [...given, ...[...this.#named.values()].filter((place) => !texts.has(textOf(place.address)))];
  }

  #use(link: Link): void {
    const former = this.seed;
    this.seed = link;
    this.#add(link);
    if (former && former !== link && this.#links.get(former.node) !== former) former.end("another node is serving");
    this.#events.room();
  }

  // ---- are they there still? ----

  /** Looks after the nodes while they owe answers. */
  expectAnswers(): void {
    if (!this.#timer && !this.#closed) this.#timer = setTimeout(() => this.#look(), times.quiet).unref();
  }

  #look(): void {
    this.#timer = undefined;
    const now = performance.now();
    for (const link of this.up()) {
      if (link.flight.size === 0) continue;
      this.expectAnswers();
      let waits = link.heard < now - times.silent;
      // Polls wait for news, and say nothing of how the node does.
      for (const { calls, sent } of link.flight.values())
        waits ||= sent < now - times.quiet && calls[0]?.isPoll === false;
      if (waits) void this.doubt(link);
    }
  }

  /** Asks a node whether it is there and serves, and leaves it for another one if not. */
  async doubt(link: Link): Promise<void> {
    if (this.#doubted.has(link) || link.why) return;
    this.#doubted.add(link);
    const isAlone = this.#places().length === 1;
    try {
      const status = await statusFrom(link, isAlone ? times.patienceAlone : times.connect, this.#keys.token);
      if (isIdle(status) && !isAlone) await this.#leave(link);
    } catch (error) {
      link.end(error instanceof Error ? error.message : String(error));
    }
    this.#doubted.delete(link);
  }

  /** Leaves a node that does not serve; the seed only if another node does. */
  async #leave(link: Link): Promise<void> {
    if (link === this.seed) {
      const search = new Search(this.#keys, (other) => this.#change(other));
      const others = this.#places().filter((place) => textOf(place.address) !== link.toString());
      const other = await search.find(others, false);
      if (!other) return;
      if (this.#closed || link.why) other.end("not needed");
      else this.#use(other);
    }
    const place = this.#named.get(link.node);
    if (place) place.retryAt = performance.now() + times.quiet;
    link.end("the node is not serving, but other nodes are");
  }

  // ---- what the connections say ----

  #change(link: Link): void {
    if (!link.why) {
      this.#events.room();
      return;
    }
    const isOurs = link === this.seed || this.#links.get(link.node) === link;
    if (this.#links.get(link.node) === link) this.#links.delete(link.node);
    if (link === this.seed) {
      this.why = `${link}: ${link.why}`;
      this.#turn++;
      this.seed = this.#links.values().next().value; // an owner, which takes every call as well
    }
    if (isOurs) this.#events.over(link);
  }
}
