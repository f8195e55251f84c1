// Saves pictures of each page beside it, for a person to look at.
import { desk, launch, names, pathOf, phone, urlOf } from './browser.js';

const browser = await launch(), page = await browser.newPage();
for (const name of names) {
  await page.goto(urlOf(name));
  await page.pdf({ path: pathOf(`${name}.pdf`), preferCSSPageSize: true });
  for (const [device, { width }] of Object.entries({ desk, phone })) {
    await page.setViewportSize({ width, height: device === 'desk' ? 1300 : 2000 });
    for (const colorScheme of ['dark', 'light']) {
      await page.emulateMedia({ colorScheme });
      await page.screenshot({ path: pathOf(`${name}-${device}-${colorScheme}.png`) });
    }
    await page.setViewportSize({ width, height: 800 });
    for (const [what, selector] of Object.entries({ user: '#groups th a', stream: 'th a[href^="#stream="]' })) {
      await page.locator(selector).first().click();
      await page.locator('#follow h1').waitFor();
      await page.screenshot({ path: pathOf(`${name}-${device}-${what}.png`) });
      await page.goBack();
      await page.locator('#overview').waitFor();
      await page.evaluate(() => scrollTo(0, 0));
    }
  }
}
await browser.close();
