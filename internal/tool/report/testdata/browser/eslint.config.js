import js from '@eslint/js';

// Run from internal/tool/report. The files of the page share one scope, so it is tsc that finds undefined names.
export default [
  js.configs.recommended,
  {
    rules: {
      'no-undef': 'off',
      'eqeqeq': 'error',
      'prefer-const': 'error',
      'max-len': ['error', 140],
      'max-lines-per-function': ['error', 40],
    },
  },
  {
    files: ['page/*.js'],
    languageOptions: { sourceType: 'script', ecmaVersion: 2022 },
    rules: {
      'no-unused-vars': ['error', { vars: 'local' }],
      'no-eval': 'error',
      'no-restricted-properties': ['error', ...['innerHTML', 'outerHTML', 'insertAdjacentHTML'].map(property => ({ property }))],
    },
  },
];
