// An on-sale: 10,000 buyers arrive at one gig at once, and its node is killed. scenario.py starts the database.
import assert from "node:assert/strict";
import { run, test, until } from "../web/harness.mjs";
import { Crowd, request } from "./buyers.mjs";
import { deployMarket } from "./deployment.mjs";

const BUYERS = Number(process.env.MARKET_BUYERS ?? 10_000);
const SEATS = 1000;
let deployment, folder, variables, crowd, gig;

async function deploy() {
  ({ deployment, folder, variables } = await deployMarket({ providerMs: 0, hasLinks: false }));
  crowd = await Crowd.gather(variables, { buyers: BUYERS, gigs: 1, seats: SEATS });
  [gig] = crowd.gigs;
  await crowd.logIn();
}

async function killOwner(owner) {
  await until(() => crowd.acknowledged.length >= SEATS / 10, "the sale has begun", 60_000);
  assert.ok(crowd.acknowledged.length < SEATS, "the node is killed during the sale");
  await owner.kill();
  deployment.remove(owner);
}

test("nobody_is_refused_and_each_sale_is_booked_once", async () => {
  const owner = await deployment.ownerOf(`gig/${gig.id}`);
  const began = Date.now();
  const [{ taken, retried }] = await Promise.all([crowd.rush(gig, () => deployment.anyUrl()), killOwner(owner)]);
  console.log(`${BUYERS} answers in ${Date.now() - began} ms; retried: ${JSON.stringify(retried)}`);
  assert.deepEqual([crowd.acknowledged.length, taken], [SEATS, BUYERS - SEATS]);

  await deployment.add(folder, variables);
  await crowd.payAll();
  const { outcomes, cents } = await crowd.finish();
  assert.deepEqual([outcomes, cents], [{ paid: SEATS }, { sale: SEATS * gig.cents, refund: 0 }]);
  // BUSY is no refusal: clients retry it, as they do when a node dies.
  assert.deepEqual(Object.keys(retried).filter((why) => why.startsWith("refused")), []);
}, { timeoutMs: 500_000 });

test("calling_the_gig_off_refunds_every_buyer", async () => {
  const began = Date.now();
  await crowd.organiser.call(crowd.org, "call_off", { gig: gig.id });
  gig.isOff = true;
  const isFree = async () => (await request(`${deployment.url}/v1/view/gig/${gig.id}`)).seats.every((seat) => seat === "free");
  await until(isFree, "all seats are free", 60_000);
  console.log(`${SEATS} orders were called off in ${Date.now() - began} ms`);
  // A comparison reads the tickets of all buyers, so it begins only when the refunds are booked.
  const isRefunded = async () => (await crowd.organiser.call(crowd.ledger, "page")).cents.refund >= SEATS * gig.cents;
  await until(isRefunded, "all refunds are booked", 60_000);
  await crowd.agree();
  assert.deepEqual(crowd.records.totals, { sale: SEATS * gig.cents, refund: SEATS * gig.cents });
}, { timeoutMs: 200_000 });

await run({ before: deploy });
