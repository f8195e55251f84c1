import report from '../../../../../internal/tool/report/testdata/browser/eslint.config.js';

// Run from broker/aep/page. The rules are the report's, and so are the tools.
const [recommended, all, page] = report;
export default [recommended, all, { files: ['static/*.js'], rules: { ...page.rules, 'no-unused-vars': 'error' } }];
