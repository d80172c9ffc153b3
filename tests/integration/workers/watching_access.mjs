// Watches two clubs for watching_access.py, and prints each update as JSON. Arguments: PACKAGE CLIENT ADDRESS TOKEN
const [folder, kind, address, token] = process.argv.slice(2);
const { Client } = await import(`${folder}/dist/${kind === "node" ? "client" : "browser"}/index.js`);
const { newStore } = await import(`${folder}/dist/react/store.js`);
const troupe = new Client(address, { token });
const print = (update) => console.log(JSON.stringify(update));

async function watch(id) {
  try {
    for await (const news of troupe.watch(`club:${id}`, { views: true })) print(news);
  } catch (error) {
    print({ topic: `club:${id}`, end: error.status });
  }
}

function subscribe(id) {
  const store = newStore(troupe, "club", id);
  let shown;
  store.subscribe(() => {
    const { view, error } = store.snapshot();
    if (view !== shown) print({ topic: `club:${id}`, now: view, end: error?.status });
    shown = view;
  });
}

["1", "2"].forEach(kind === "react" ? subscribe : watch);
