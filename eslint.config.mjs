// The rules for the JavaScript files that scripts/lint.sh checks.

const browserGlobals = [
  'AbortSignal', 'BroadcastChannel', 'FormData', 'TextDecoder', 'TextEncoder', 'URL', 'URLSearchParams',
  'addEventListener', 'clearTimeout', 'document', 'fetch', 'history', 'location', 'performance',
  'removeEventListener', 'setTimeout', 'window',
];

const rules = [
  'array-callback-return', 'eqeqeq', 'no-cond-assign', 'no-const-assign', 'no-constant-binary-expression',
  'no-constant-condition', 'no-dupe-else-if', 'no-dupe-keys', 'no-duplicate-imports', 'no-empty', 'no-eval',
  'no-fallthrough', 'no-import-assign', 'no-redeclare', 'no-self-assign', 'no-throw-literal', 'no-undef',
  'no-unreachable', 'no-unsafe-optional-chaining', 'no-unused-vars', 'no-useless-escape', 'no-var', 'use-isnan',
  'valid-typeof',
];

const outlivesLogout = 'It would outlive a logout, which only reloads the document.';

export default [{
  languageOptions: {globals: Object.fromEntries(browserGlobals.map(name => [name, 'readonly']))},
  rules: {
    ...Object.fromEntries(rules.map(name => [name, 'error'])),
    'prefer-const': ['error', {destructuring: 'all'}],
    'max-len': ['error', 120],
    'no-restricted-globals': [
      'error', ...['localStorage', 'sessionStorage', 'indexedDB'].map(name => ({name, message: outlivesLogout})),
    ],
    'no-restricted-properties': [
      'error', {object: 'Date', property: 'now', message: "The browser's clock may be wrong: use serverNow."},
    ],
  },
}];
