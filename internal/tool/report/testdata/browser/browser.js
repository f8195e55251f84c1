// Starts the installed Chromium for the pages in the directory PAGES.
import { existsSync, readdirSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { chromium } from 'playwright-core';

export const desk = { width: 1440, height: 1100 }, phone = { width: 390, height: 844 };
export const pathOf = file => join(process.env.PAGES, file);
export const urlOf = name => pathToFileURL(pathOf(`${name}.html`)).href;
export const names = readdirSync(process.env.PAGES).filter(file => file.endsWith('.html')).map(file => file.slice(0, -5));

export function launch() {
  const executablePath = process.env.CHROMIUM ?? process.env.PATH.split(delimiter).map(dir => join(dir, 'chromium')).find(existsSync);
  if (!executablePath) throw new Error('no chromium in PATH: install it, or set CHROMIUM to its path');
  const args = ['--disable-gpu', '--disable-quic', '--no-first-run', '--disable-background-networking', '--disable-component-update',
    '--disable-sync'];
  return chromium.launch({ executablePath, args });
}
