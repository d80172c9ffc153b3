/** The thread that sees whether the main one hangs: see watchdog.ts. */
import { write } from "node:fs";
import { type Debugger, Session } from "node:inspector";
import { parentPort, workerData } from "node:worker_threads";
import { ATTEND, type Frame, killProcess, type Shared } from "./watchdog.ts";

const PERIOD = 250; // ms, between two questions
const PATIENCE = 500; // ms without an answer, after which, and each of which, the main thread is halted
const SLACK = 2000; // ms beyond the limit, as progress shows only at the next halt
const CLEARANCE = 1000; // ms before a deadline, in which no halt begins: V8 loses a termination during a halt

const shared = workerData as Shared;
let limit = 0; // shared.limit at the last check
let deadline = Infinity; // shared.deadline at the last check
let stuck = 0; // ms without any sign of progress; counted in periods, so that time under SIGSTOP does not count
let asked = false;
let unheard = 0; // ms since the first question without an answer
let session: Session | undefined;
const urls = new Map<string, string>(); // of scripts

setInterval(() => {
  if (!asked) {
    asked = true;
    parentPort!.postMessage("there?");
    return;
  }
  if (shared.debugged[0]) return;
  unheard += PERIOD;
  if (unheard % PATIENCE === 0 && Date.now() < shared.deadline[0]! - CLEARANCE) halt();
  checkLimit();
}, PERIOD);

parentPort!.on("message", () => {
  asked = false;
  unheard = stuck = 0;
  session?.disconnect(); // the main thread runs at its full speed again
  session = undefined;
});

/** Ends the process if the main thread has been in native code for longer than its limit. */
function checkLimit(): void {
  if (limit !== shared.limit[0] || deadline !== shared.deadline[0]) {
    limit = shared.limit[0]!;
    deadline = shared.deadline[0]!;
    stuck = 0;
  }
  if (stuck >= limit + SLACK + PERIOD) {
    killProcess(); // the message could not be written, as nobody reads stderr
  } else if (stuck >= limit + SLACK) {
    // process.stderr would need the main thread.
    write(2, `troupe: a handler is blocked in native code for more than ${limit / 1000} s: exiting\n`, killProcess);
  }
  stuck += PERIOD;
}

/** Halts the main thread. */
function halt(): void {
  if (session === undefined) {
    session = new Session();
    session.connectToMainThread();
    session.on("Debugger.scriptParsed", ({ params }) => urls.set(params.scriptId, params.url));
    session.on("Debugger.paused", ({ params }) => attend(params.callFrames));
    session.post("Debugger.enable");
  }
  session.post("Debugger.pause");
}

/** Has the halted thread do what it must, and go on. */
function attend(frames: Debugger.CallFrame[]): void {
  const stack = frames.map(
    ({ functionName: name, location: { scriptId, lineNumber: line, columnNumber: column = 0 } }): Frame => {
      return { name, url: urls.get(scriptId) ?? "", line, column };
    },
  );
  const expression = `globalThis[Symbol.for("${ATTEND}")](${JSON.stringify(stack)})`;
  session!.post("Debugger.evaluateOnCallFrame", { callFrameId: frames[0]!.callFrameId, expression }, (error) => {
    if (!error) stuck = 0; // after a lost termination, every evaluation fails, and `checkLimit` ends the process
  });
  session!.post("Debugger.resume");
}
