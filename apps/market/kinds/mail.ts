import { task } from "troupe";
import { Gig } from "./gig.ts";
import { settings } from "./settings.ts";
import { post } from "./shared.ts";

const { MARKET_URL, MAIL_URL, MAIL_KEY: secret } = settings;

/** Mails the next gigs to one user. Sends nothing if there are none. */
export const mailDigest = task({ timeout: 20_000 }, async ({ to, zone }: { to: string; zone: string }, t) => {
  const { rows: gigs } = await t.query(Gig, "upcoming", { limit: 24 });
  if (gigs.length === 0) return;
  const date = new Intl.DateTimeFormat("en-GB", { dateStyle: "full", timeStyle: "short", timeZone: zone });
  const lines = gigs.map(
    ({ id, value: gig }) => `${gig.title}, ${date.format(gig.startsAt)}\n${MARKET_URL}/gigs/${id}`,
  );
  const text = [...lines, `To stop these mails, visit ${MARKET_URL}/account`].join("\n\n");
  await post(`${MAIL_URL}/messages`, { to, subject: "Gigs coming up", text }, { secret, key: t.key, signal: t.signal });
});
