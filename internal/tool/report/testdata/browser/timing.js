// Prints how long each page takes to open and to follow a name, as JSON. The argument is an odd number of rounds.
import { desk, launch, names, urlOf } from './browser.js';

/** Runs in the page. */
async function measure() {
  const paint = await new Promise(done => new PerformanceObserver(list => list.getEntriesByName('first-contentful-paint').forEach(done))
    .observe({ type: 'paint', buffered: true }));
  const open = Math.max(paint.startTime, performance.getEntriesByType('navigation')[0].loadEventStart), start = performance.now();
  const name = document.querySelector('#groups th a');
  if (!name) return { open, follow: 0 };
  await new Promise(done => {
    addEventListener('hashchange', () => requestAnimationFrame(() => setTimeout(done)));
    name.click();
  });
  return { open, follow: performance.now() - start };
}

const rounds = Number(process.argv[2]), browser = await launch(), context = await browser.newContext({ viewport: desk }), runs = [];
for (let round = 0; round < rounds; round++) {
  for (const name of names) {
    const page = await context.newPage();
    await page.goto(urlOf(name));
    runs.push({ name, ...await page.evaluate(measure) });
    await page.close();
  }
}
const pages = Object.fromEntries(names.map(name => {
  const sorted = key => runs.filter(run => run.name === name).map(run => run[key]).sort((a, b) => a - b), median = (rounds - 1) / 2;
  return [name, { open: sorted('open')[median], worst: sorted('open').at(-1), follow: sorted('follow')[median] }];
}));
console.log(JSON.stringify({ version: browser.version(), pages }));
await browser.close();
