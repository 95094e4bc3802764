// Shows how an edit changes a text.
import {html} from './lib/preact.js';

const context = 60, longestChange = 2000;

const shortened = (characters, limit) => characters.slice(0, limit).join('') + (characters.length > limit ? '…' : '');

// Difference marks what lies between the start and the end that both texts have in common.
export function Difference({before, after}) {
  const [a, b] = [[...before], [...after]], shorter = Math.min(a.length, b.length);
  let start = 0, end = 0;
  while (start < shorter && a[start] === b[start]) start++;
  while (start + end < shorter && a.at(-1 - end) === b.at(-1 - end)) end++;
  const [removed, added] = [a, b].map(text => shortened(text.slice(start, text.length - end), longestChange));
  return html`<pre class="difference" tabindex="0" role="group" aria-label="Change to the value">${[
    (start > context ? '…' : '') + a.slice(Math.max(0, start - context), start).join(''),
    removed && html`<del>${removed}</del>`,
    added && html`<ins>${added}</ins>`,
    shortened(a.slice(a.length - end), context),
  ]}</pre>`;
}
