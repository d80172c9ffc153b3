/** Reserves a port of 127.0.0.1 until this process exits. */
export function freePort(): Promise<number>;
