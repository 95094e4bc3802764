// Converts between stored values and the text in the editor's fields. Bytes that the user does not edit are unchanged.
import {bytesOf, hex, textOf} from './format.js';

// A text field turns CR LF into LF, so the line endings can be restored only if they are all alike.
const hasCRLF = text => text.includes('\r\n') && !/(?<!\r)\n/.test(text);
const shownText = text => (hasCRLF(text) ? text.replaceAll('\r\n', '\n') : text);

function succeeds(test) {
  try {
    return test();
  } catch {
    return false;
  }
}

// fits has, for each form, a test of whether a value can be edited in that form without damage.
export const fits = {
  text: raw => succeeds(() => !/[\u0000-\u0008\u000b-\u001f]/.test(shownText(textOf(raw)))),
  json: raw => fits.text(raw) && succeeds(() => typeof JSON.parse(textOf(raw)) === 'object'),
  hex: () => true,
};

// show returns the text that represents a value in a form.
export const show = (raw, form) => (form === 'hex' ? hex(raw).replace(/(.{48})/g, '$1\n') : shownText(textOf(raw)));

// read is the inverse of show. original is the value before the edit. The form json only adds a check of the syntax.
export function read(text, form, original) {
  if (form === 'hex') {
    const digits = text.replace(/\s/g, '');
    if (!/^[0-9a-f]*$/i.test(digits) || digits.length % 2) {
      throw new Error('Hex values need two digits (0 to f) for each byte.');
    }
    return Uint8Array.from(digits.match(/../g) ?? [], pair => parseInt(pair, 16));
  }
  if (form === 'json') JSON.parse(text);
  return bytesOf(hasCRLF(textOf(original)) ? text.replaceAll('\n', '\r\n') : text);
}

const unitSeconds = {'': 1, s: 1, m: 60, h: 3600, d: 86400, w: 604800};
const longestTTL = 2 ** 31 - 1;

// secondsOf parses a TTL such as 90, 15m or 1h30m. An empty text is 0, which means no TTL.
export function secondsOf(text) {
  const parts = [...text.matchAll(/(\d+)([smhdw]?)/g)];
  const seconds = parts.reduce((sum, [, digits, unit]) => sum + digits * unitSeconds[unit], 0);
  if (!/^(\d*|(\d+[smhdw])+)$/.test(text.trim()) || seconds > longestTTL) {
    throw new Error('Enter the TTL in seconds, or as a duration such as 15m, 1h or 7d. The limit is 68 years.');
  }
  return seconds;
}
