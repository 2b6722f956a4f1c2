// @ts-check
// Sharing a page as a link, text or file, and links to external tools.
import {html, nothing} from './lit-html.js';
import {me} from './answers.js';
import {draw} from './app.js';

/** The shareable URL of this page, using console.address if it is set. */
export const address = () => (me()?.address || location.origin) + location.pathname + location.search;

/** The button that last copied, and the text that could not be written to the clipboard. */
const copied = {title: '', refused: ''};

/** @param {string} title @param {() => string} text */
async function copy(title, text) {
  const whole = text();
  try {
    await navigator.clipboard.writeText(whole);
    copied.title = title;
    setTimeout(() => { copied.title = ''; }, 1_500);
  } catch {
    // The clipboard API is available only over HTTPS and on localhost.
    copied.refused = whole;
  }
  draw(() => /** @type {HTMLTextAreaElement | null} */ (document.querySelector('.by-hand textarea'))?.select());
}

/** @param {string} title @param {() => string} text */
export const copyButton = (title, text) => html`<button type="button" @click=${() => copy(title, text)}>${copied.title === title ? 'Copied' : title}</button>`;

export function closeCopy() {
  copied.refused = '';
  draw();
}

/** Shows the text for manual copying if the clipboard is unavailable. */
export const copyByHand = () => copied.refused ? html`<aside class="by-hand" aria-label="Text to copy">
  <label>Press Ctrl-C to copy this <textarea readonly rows="6" .value=${copied.refused}></textarea></label>
  <button @click=${closeCopy}>Close</button></aside>` : nothing;

/** @param {string} title @param {string} file @param {() => string} text */
export const saveButton = (title, file, text) => html`<button @click=${() => {
  const href = URL.createObjectURL(new Blob([text()]));
  Object.assign(document.createElement('a'), {href, download: file}).click();
  URL.revokeObjectURL(href);
}}>${title}</button>`;

/** @param {(string | number)[][]} rows the first row is the header */
export function csv(rows) {
  // Prevents CSV injection: spreadsheets evaluate text that starts like a formula.
  const cell = value => typeof value === 'string' ? `"${value.replace(/^[=+\-@\t\r]/, "'$&").replaceAll('"', '""')}"` : value;
  return `${rows.map(row => row.map(cell).join(',')).join('\n')}\n`;
}

/** The page's text, without its buttons. */
export function pageText() {
  document.body.classList.add('as-text');
  const text = document.querySelector('main')?.innerText ?? '';
  document.body.classList.remove('as-text');
  return `${text.trim()}\n\n${address()}`;
}

/** The configured links for this member, group or site, or for the fleet if none is given. @param {Record<string, string>} about */
export function links(about) {
  const most = names => ['member', 'group', 'site'].find(name => names.includes(name));
  return Object.entries(me()?.links ?? {}).map(([title, link]) => {
    const wanted = [...link.matchAll(/\{(\w+)\}/g)].map(found => found[1]);
    return most(wanted) === most(Object.keys(about)) && wanted.every(name => about[name])
      ? html`<a class="out" href=${link.replace(/\{(\w+)\}/g, (_, name) => encodeURIComponent(about[name]))} target="_blank" rel="noreferrer">${title} ↗</a> `
      : nothing;
  });
}
