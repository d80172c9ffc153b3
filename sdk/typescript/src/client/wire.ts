/**
 * Protobuf's fields, written and read by hand. A client needs so few of them that a library would be more than the
 * rest of it.
 */

/** The bytes are no such message. */
export class Malformed extends Error {}

/** No bytes. */
export const NOTHING: Buffer = Buffer.alloc(0);

/** Puts fields one after the other. What has its default value is left out, but for bytes. */
export class Writer {
  #bytes: Buffer;
  #at = 0;

  /** Begins with room for so many bytes; it grows if they do not do. */
  constructor(room = 128) {
    this.#bytes = Buffer.allocUnsafe(room);
  }

  /** Returns what has been written. */
  finish(): Buffer {
    return this.#bytes.subarray(0, this.#at);
  }

  number(field: number, value: number): this {
    return value === 0 ? this : this.varint(field * 8).varint(value);
  }

  fixed64(field: number, value: bigint): this {
    if (value === 0n) return this;
    this.varint(field * 8 + 1);
    this.#reserve(8);
    this.#at = this.#bytes.writeBigUInt64LE(value, this.#at);
    return this;
  }

  bytes(field: number, value: Buffer): this {
    return this.varint(field * 8 + 2)
      .varint(value.length)
      .raw(value);
  }

  text(field: number, value: string): this {
    return this.bytes(field, Buffer.from(value));
  }

  /** A number without its field, seven bits to a byte. */
  varint(value: number): this {
    this.#reserve(10);
    while (value >= 0x80) {
      this.#bytes[this.#at++] = (value % 0x80) | 0x80;
      value = Math.floor(value / 0x80);
    }
    this.#bytes[this.#at++] = value;
    return this;
  }

  /** Bytes as they are. */
  raw(value: Buffer): this {
    this.#reserve(value.length);
    this.#at += value.copy(this.#bytes, this.#at);
    return this;
  }

  #reserve(more: number): void {
    if (this.#at + more <= this.#bytes.length) return;
    const grown = Buffer.allocUnsafe(Math.max(2 * this.#bytes.length, this.#at + more));
    this.#bytes.copy(grown, 0, 0, this.#at);
    this.#bytes = grown;
  }
}

/**
 * Reads a message field by field:
 *
 *     for (const of = new Reader(message); of.next(); ) if (of.field === 2) payload = of.bytes();
 *
 * Fields that nobody asks for are skipped, as nodes of a later version may have more.
 */
export class Reader {
  /** The number of the field at which it stands. */
  field = 0;
  #message: Buffer;
  #at = 0;
  #type = 0;
  #number = 0;
  #from = 0;

  constructor(message: Buffer) {
    this.#message = message;
  }

  /** Goes to the next field. False: there is none. */
  next(): boolean {
    if (this.#at === this.#message.length) return false;
    const tag = this.#varint();
    this.field = Math.floor(tag / 8);
    this.#type = tag % 8;
    if (this.#type === 0) {
      this.#number = this.#varint();
    } else {
      const size = this.#type === 2 ? this.#varint() : this.#type === 1 ? 8 : this.#type === 5 ? 4 : -1;
      if (size < 0) throw new Malformed("unknown field type");
      this.#from = this.#at;
      this.#at += size;
    }
    if (this.#at > this.#message.length) throw new Malformed("truncated message");
    return true;
  }

  /** The field's number. One above 2^53 is rounded. */
  number(): number {
    this.#expect(0);
    return this.#number;
  }

  bytes(): Buffer {
    this.#expect(2);
    return this.#at === this.#from ? NOTHING : this.#message.subarray(this.#from, this.#at);
  }

  text(): string {
    return this.bytes().toString();
  }

  fixed64(): bigint {
    this.#expect(1);
    return this.#message.readBigUInt64LE(this.#from);
  }

  #expect(type: number): void {
    if (this.#type !== type) throw new Malformed("unexpected field type");
  }

  #varint(): number {
    let value = 0;
    for (let i = 0, weight = 1; i < 10; i++, weight *= 0x80) {
      const byte = this.#message[this.#at++];
      if (byte === undefined) throw new Malformed("truncated message");
      value += (byte & 0x7f) * weight;
      if (byte < 0x80) return value;
    }
    throw new Malformed("varint longer than ten bytes");
  }
}
