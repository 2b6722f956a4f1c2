// @ts-check
// How a page is told to others: as a link, as text, as a file; and its links to other tools.
import {html, nothing} from './lit-html.js';
import {me} from './answers.js';
import {draw} from './app.js';

/** This page's address for the chat: under the console's own name, if it has one. */
export const address = () => (me()?.address || location.origin) + location.pathname + location.search;

/** The button that has just copied, and the text that the browser wouldn't take. */
const copied = {title: '', refused: ''};

/** @param {string} title @param {() => string} text */
async function copy(title, text) {
  const whole = text();
  try {
    await navigator.clipboard.writeText(whole);
    copied.title = title;
    setTimeout(() => { copied.title = ''; }, 1_500);
  } catch {
    // There is a clipboard for HTTPS and localhost only.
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

/** The text, selected, where the browser has no clipboard for this page. */
export const copyByHand = () => copied.refused ? html`<aside class="by-hand" aria-label="Text to copy">
  <label>Press Ctrl-C to copy this <textarea readonly rows="6" .value=${copied.refused}></textarea></label>
  <button @click=${closeCopy}>Close</button></aside>` : nothing;

/** @param {string} title @param {string} file @param {() => string} text */
export const saveButton = (title, file, text) => html`<button @click=${() => {
  const href = URL.createObjectURL(new Blob([text()]));
  Object.assign(document.createElement('a'), {href, download: file}).click();
  URL.revokeObjectURL(href);
}}>${title}</button>`;

/** @param {(string | number)[][]} rows the first has the heads */
export function csv(rows) {
  // A spreadsheet takes a text that begins like a formula for one.
  const cell = value => typeof value === 'string' ? `"${value.replace(/^[=+\-@\t\r]/, "'$&").replaceAll('"', '""')}"` : value;
  return `${rows.map(row => row.map(cell).join(',')).join('\n')}\n`;
}

/** The page's words, without its buttons. */
export function pageText() {
  document.body.classList.add('as-text');
  const text = document.querySelector('main')?.innerText ?? '';
  document.body.classList.remove('as-text');
  return `${text.trim()}\n\n${address()}`;
}

/** The links of the masters' settings that are about this member, group or site, or with none of them about the fleet. @param {Record<string, string>} about */
export function links(about) {
  const most = names => ['member', 'group', 'site'].find(name => names.includes(name));
  return Object.entries(me()?.links ?? {}).map(([title, link]) => {
    const wanted = [...link.matchAll(/\{(\w+)\}/g)].map(found => found[1]);
    return most(wanted) === most(Object.keys(about)) && wanted.every(name => about[name])
      ? html`<a class="out" href=${link.replace(/\{(\w+)\}/g, (_, name) => encodeURIComponent(about[name]))} target="_blank" rel="noreferrer">${title} ↗</a> `
      : nothing;
  });
}
