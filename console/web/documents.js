// Shows records whose values are JSON objects as a table with one column per field.
import {html} from './lib/preact.js';
import {parseExactly, preview, readable} from './format.js';
import {lifeOf, sameKey} from './listing.js';

const mostColumns = 40, longestCell = 200;

// fieldsOf returns the fields of a record's value, or null if the value is not a JSON object.
function fieldsOf({value}) {
  if (!value || value.b64 !== undefined || !value.utf8.trimStart().startsWith('{')) return null;
  try {
    return new Map(Object.entries(parseExactly(value.utf8)));
  } catch {
    return null;
  }
}

export const mostlyDocuments = rows => rows.filter(fieldsOf).length > rows.length / 2;

const isNumber = value => typeof value === 'number' || !!JSON.isRawJSON?.(value);

// Strings that look like another type are shown in quotes, because filters distinguish "7" from 7.
const needsQuotes = text => /^(|true|false|null|-?[\d.]+(e[-+]?\d+)?|[[{].*)$/is.test(text);

function Cell({value}) {
  const whole = typeof value === 'string' && !needsQuotes(value) ? value : JSON.stringify(value) ?? '';
  const text = readable({utf8: whole.slice(0, longestCell)});
  return html`<td class=${isNumber(value) ? 'number' : ''} title=${text}>${text}</td>`;
}

// Documents shows the records as a table, in the order in which the server returned them.
export function Documents({rows, chosen, choose}) {
  const documents = rows.map(fieldsOf);
  const all = [...new Set(documents.flatMap(fields => [...fields?.keys() ?? []]))];
  const names = all.slice(0, mostColumns);
  const expires = rows.some(r => r.expires);
  const numeric = name => documents.some(fields => isNumber(fields?.get(name)));
  return html`<div class="records documents"><table>
    <caption class="unseen">Records</caption>
    <thead><tr><th scope="col">Key</th>
      ${names.map(name => html`<th scope="col" class=${numeric(name) ? 'number' : ''}>${readable({utf8: name}) || '(empty)'}</th>`)}
      ${expires && html`<th scope="col">TTL</th>`}</tr></thead>
    <tbody>${rows.map((r, i) => html`<tr>
      <th scope="row"><button aria-pressed=${sameKey(r.key, chosen?.key)} onClick=${() => choose(r)}>
        <b>${r.name[1] ? r.name.join(' : ') : r.name[0] || '(empty)'}</b></button></th>
      ${documents[i] ? names.map(name => html`<${Cell} value=${documents[i].get(name)} />`) :
        html`<td colspan=${names.length} class="quiet">${r.value && preview(r.value)}</td>`}
      ${expires && html`<td>${lifeOf(r)}</td>`}</tr>`)}</tbody></table></div>
    ${all.length > names.length && html`<p class="quiet">${names.length} of ${all.length} fields are shown. Open a record to see all.</p>`}`;
}
