// Steps that a person takes in the market's pages.

export const click = (page, name) => page.getByRole("button", { name, exact: true }).click();
export const follow = (page, name) => page.getByRole("link", { name }).first().click();
export const see = (page, text) => page.getByText(text).first().waitFor();

// Starts at the page /orgs, and ends at the new organisation's.
export async function createOrg(page, name) {
  await page.getByLabel("Name").fill(name);
  await click(page, "Create");
  await page.getByRole("heading", { name }).waitFor();
}

export async function announce(page, title, { city = "Berlin", day = "05-17", price = "24.50", seats = "60" } = {}) {
  await page.getByLabel("Title").fill(title);
  await page.getByLabel("City").selectOption(city);
  await page.getByLabel("Start").fill(`${new Date().getFullYear() + 1}-${day}T20:00`);
  await page.getByLabel("Price").fill(price);
  await page.getByLabel("Seats").fill(seats);
  await click(page, "Put on sale");
  await page.getByRole("link", { name: title }).waitFor();
  // The view can arrive before the reply, which clears the form.
  await page.getByRole("button", { name: "Put on sale", disabled: false }).waitFor();
}

// Starts at a gig's page, and ends at the ticket's.
export async function hold(page, seat) {
  await page.getByRole("radio", { name: `Seat ${seat}`, exact: true }).check();
  await click(page, "Check out");
  await page.getByRole("link", { name: /^Pay/ }).waitFor();
}

export async function pay(page) {
  await follow(page, /^Pay/);
  await click(page, "Pay");
  await see(page, "The seat is yours");
}
