#!/usr/bin/env node
// The task benchmark. Each round measures all subjects in turn, so that they see the same machine.
import os from "node:os";
import path from "node:path";
import { parseArgs } from "node:util";
import { openBullmq } from "./bullmq.mjs";
import { printFigures, stopAll } from "./support.mjs";
import { openTroupe } from "./troupe.mjs";

const USAGE = `usage: tools/bench/tasks/run.mjs BUILD [rate|latency|delay]... [OPTION]...

  --rounds N       rounds after the warm-up (default: 5)
  --seconds N      length of each measurement (default: 4)
  --entities N     entities that start empty tasks (default: 1000)
  --streams N      streams of 50 tokens/s (default: 200)
  --language NAME  only typescript or python
  --bullmq DIR     compare with the bullmq package installed in DIR; needs redis-server or $REDIS_SERVER

The databases are created in $TMPDIR, which should be on a disk.`;
const CASES = ["rate", "latency", "delay"];
const LANGUAGES = ["typescript", "python"];
const SIZES = { rounds: 5, seconds: 4, entities: 1000, streams: 200 };

function parse() {
  const names = [...Object.keys(SIZES), "language", "bullmq"];
  const options = Object.fromEntries(names.map((name) => [name, { type: "string" }]));
  try {
    const {
      values,
      positionals: [build, ...cases],
    } = parseArgs({ options, allowPositionals: true });
    const sizes = Object.fromEntries(Object.entries(SIZES).map(([name, size]) => [name, Number(values[name] ?? size)]));
    const languages = LANGUAGES.filter((name) => name === (values.language ?? name));
    const valid =
      cases.every((name) => CASES.includes(name)) && Object.values(sizes).every((n) => Number.isInteger(n) && n > 0);
    if (build && valid && languages.length > 0)
      return {
        build: path.resolve(build),
        cases: cases.length > 0 ? cases : CASES,
        sizes,
        languages,
        bullmq: values.bullmq,
      };
  } catch (error) {
    console.error(error.message);
  }
  console.error(USAGE);
  process.exit(2);
}

const { build, cases, sizes, languages, bullmq } = parse();
const subjects = bullmq ? [await openBullmq(bullmq)] : [];
for (const language of languages) subjects.push(await openTroupe(build, language));
console.log(
  `${os.cpus().length} × ${os.cpus()[0].model}, load ${os.loadavg()[0].toFixed(1)}, Node.js ${process.version}`,
);

const figures = {};
for (let round = 0; round <= sizes.rounds; round++) {
  for (const name of cases) {
    let baseline;
    for (const subject of subjects.filter((one) => name in one.cases)) {
      const results = await subject.cases[name](
        subject.client,
        round === 0 ? { ...sizes, seconds: sizes.seconds / 2 } : sizes,
      );
      if (round === 0) continue;
      if (subject.name === "bullmq") baseline = results["empty tasks/s"];
      else if (baseline) results["ratio to bullmq"] = results["empty tasks/s"] / baseline;
      for (const [figure, value] of Object.entries(results)) (figures[`${subject.name}: ${figure}`] ??= []).push(value);
    }
  }
}

printFigures(figures);
for (const { client } of subjects) await client.close();
await stopAll();
