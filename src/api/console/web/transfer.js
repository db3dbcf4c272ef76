// The progress bar, cancel button and outcome of a backup or restore.
import {button, div, fill, h, notice, span} from './dom.js';
import {size} from './format.js';

/** @param {string} name */
export function createTransfer(name) {
  const bar = h('progress', {'aria-label': `Progress of the ${name}`});
  const text = span('muted grow');
  const outcome = h('div', {role: 'status'});
  let controller = new AbortController();
  let began = 0;
  const active = div('stack', bar, div('row', text, button('Cancel', () => controller.abort(), 'small')));
  active.hidden = true;
  return {
    element: div('stack', active, outcome),
    isActive: () => !active.hidden,
    /** Returns the signal of the cancel button. */
    begin() {
      controller = new AbortController();
      began = performance.now();
      active.hidden = false;
      fill(outcome);
      this.wait('Starting…');
      // Closing the page would end the transfer, so the browser asks first.
      addEventListener('beforeunload', event => event.preventDefault(), {signal: controller.signal});
      return controller.signal;
    },
    /** @param {number} bytes @param {number} total 0 if it is unknown. */
    advance(bytes, total) {
      if (total > 0) bar.value = bytes / total;
      const speed = size(1000 * bytes / Math.max(performance.now() - began, 1));
      text.textContent = `${size(bytes)}${total > 0 ? ` of ${size(total)}` : ''}, ${speed}/s`;
    },
    /**
     * Shows a step whose length is unknown.
     * @param {string} message
     */
    wait(message) {
      bar.removeAttribute('value');
      text.textContent = message;
    },
    /** @param {import('./dom.js').Tone} tone @param {string} message */
    end(tone, message) {
      controller.abort();
      active.hidden = true;
      fill(outcome, notice(tone, message));
    },
  };
}
