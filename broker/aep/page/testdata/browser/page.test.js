// Most tests spend their time on sleeping buttons, so they run side by side. Those that measure run alone.
import { describe } from 'node:test';
import { answering } from './answering.js';
import { files } from './files.js';
import { layout } from './layout.js';
import { logins } from './logins.js';
import { others } from './others.js';
import { timing } from './timing.js';

describe('the page', { concurrency: 3 }, () => {
  layout();
  answering();
  files();
  logins();
  others();
});
describe('in time', timing);
