// Copies of apps/market for tests to run, and the programs that they start there. All is undone at the end.
import { execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { fileURLToPath } from "node:url";
import { cleanup, inherited, until } from "../web/harness.mjs";
import { readEnvironment } from "./buyers.mjs";

const root = fileURLToPath(new URL("../..", import.meta.url));
const source = path.join(root, "apps/market");
const bin = path.resolve(process.env.TROUPE_BUILD ?? "build/release", "bin");

export const env = { ...inherited, PATH: `${bin}:${process.env.PATH}` };

export const work = fs.mkdtempSync(path.join(os.tmpdir(), "troupe-market-"));
cleanup(() => fs.rmSync(work, { recursive: true }));

// Returns a new folder with the market's sources. Its packages are those of the lock file.
export function copyMarket(name) {
  execFileSync(path.join(root, "sdk/typescript/tests/support/prepare"), { stdio: "inherit" });
  execFileSync(path.join(root, "tools/dev/npm-packages"), [source], { stdio: "inherit" });
  const folder = path.join(work, name);
  const isSource = (file) => !/^(node_modules|dist|\.troupe|troupe-data)$/.test(path.relative(source, file));
  fs.cpSync(source, folder, { recursive: true, filter: isSource });
  fs.symlinkSync(path.join(source, "node_modules"), path.join(folder, "node_modules"));
  return folder;
}

// Starts a program that cannot outlive the test. `log()` returns its output, and `stop()` its exit code.
export function launch(name, command, { cwd, variables = {} }) {
  const file = path.join(work, `${name}.log`);
  const output = fs.openSync(file, "a");
  const options = { cwd, env: { ...env, PWD: cwd, ...variables }, stdio: ["ignore", output, output] };
  const child = spawn("setpriv", ["--pdeathsig", "KILL", ...command], options);
  fs.closeSync(output);
  const exited = once(child, "exit").then(([code, signal]) => code ?? signal);
  const log = () => fs.readFileSync(file, "utf8");
  const stop = (signal = "SIGTERM") => (child.kill(signal), exited);
  cleanup(stop);
  return {
    pid: child.pid, exited, log, stop,
    until: (condition, what) =>
      until(() => {
        if (child.exitCode !== null || child.signalCode !== null) throw new Error(`${name} has exited:\n${log()}`);
        return condition();
      }, what, 120_000),
  };
}

// Starts the stand-ins for a market at this address, and returns the market's variables.
export async function startStandIns(cwd, market, delayMs) {
  const out = path.join(work, "stand-ins.env");
  const options = ["--market", market, "--port", "0", "--delay-ms", String(delayMs), "--out", out];
  const program = launch("stand-ins", ["node", "stand-ins/main.ts", ...options], { cwd });
  await program.until(() => fs.existsSync(out), "the stand-ins run");
  return readEnvironment(out);
}
