// The restore form. The browser streams the file from disk, and the page reads only its beginning.
import {RequestError, messageOf, outcomeOfError, urlOf} from './api.js';
import {ask, button, checkbox, div, h, label, span} from './dom.js';
import {oneLine, size, visible} from './format.js';
import {OUTCOME_HEADER, outcomeOf} from './outcome.js';
import {createTransfer} from './transfer.js';

const SQLITE_HEADER = 'SQLite format 3\0';

/**
 * Returns whether `file` is compressed, and whether it holds a SQLite database.
 * @param {File} file
 */
async function kindOf(file) {
  let start = new Uint8Array(await file.slice(0, SQLITE_HEADER.length).arrayBuffer());
  const isGzip = start[0] === 0x1f && start[1] === 0x8b;
  if (isGzip) {
    const stream = /** @type {any} */ (file).stream();
    const reader = stream.pipeThrough(new (/** @type {any} */ (window).DecompressionStream)('gzip')).getReader();
    start = (await reader.read()).value || new Uint8Array();
    await reader.cancel();
  }
  return {isGzip, isDatabase: new TextDecoder().decode(start.subarray(0, SQLITE_HEADER.length)) === SQLITE_HEADER};
}

/**
 * Uses XMLHttpRequest, because fetch() does not report the progress of an upload.
 * @param {string} url
 * @param {File} file
 * @param {AbortSignal} signal
 * @param {(bytes: number) => void} onProgress
 * @returns {Promise<XMLHttpRequest>} It has status 200.
 */
function upload(url, file, signal, onProgress) {
  return new Promise((resolve, reject) => {
    const request = new XMLHttpRequest();
    request.open('POST', url);
    request.setRequestHeader('Content-Type', 'application/octet-stream');
    request.upload.addEventListener('progress', event => onProgress(event.loaded));
    request.addEventListener('loadend', () => request.status === 200 ? resolve(request) :
      reject(new RequestError(request.status, request.responseText, request.getResponseHeader(OUTCOME_HEADER))));
    signal.addEventListener('abort', () => request.abort());
    request.send(file);
  });
}

export function restoreForm() {
  const input = h('input', {type: 'file', 'aria-label': 'File to restore'});
  const hint = 'Or drop a SQLite file or SQL dump here. It may be compressed with gzip.';
  const description = span('muted', hint);
  const zone = div('drop', input, description);
  const replace = checkbox('replace');
  const replaceField = label(replace, 'Replace the database instead of running the text against it');
  const start = button('Restore…', restore, 'danger');
  const transfer = createTransfer('restore');
  let isDatabase = false;

  async function describe() {
    const file = input.files && input.files[0];
    start.disabled = replaceField.hidden = true;
    description.textContent = hint;
    if (!file) return;
    try {
      const kind = await kindOf(file);
      if (!input.files || input.files[0] !== file) return;
      isDatabase = kind.isDatabase;
      const format = isDatabase ? 'SQLite file' : 'SQL text';
      description.textContent = `${format}${kind.isGzip ? ', gzip' : ''}, ${size(file.size)}`;
      start.disabled = false;
      replaceField.hidden = isDatabase;
    } catch (error) {
      description.textContent = `The file cannot be read, or is a damaged gzip file: ${messageOf(error)}`;
    }
  }

  /** @param {string} cause @param {import('./outcome.js').Outcome} outcome */
  function showFailure(cause, outcome) {
    if (outcome === 'none') transfer.end('bad', `The restore failed: ${cause}`);
    else if (outcome === 'executed') transfer.end('warn', `All or part of the file was loaded: ${cause}`);
    else transfer.end('warn', `${cause} If the whole file had arrived, it may have been restored.`);
  }

  async function restore() {
    const file = input.files && input.files[0];
    if (!file || transfer.isActive()) return;
    const name = oneLine(file.name);
    const replaces = isDatabase || replace.checked;
    const url = urlOf('db/load', {replace: !isDatabase && replaces});
    const isConfirmed = replaces ?
      await ask('Replace the database?',
        `All data on all nodes is replaced by ${name}. This cannot be undone.`, 'Replace database') :
      await ask('Run this SQL text?', `The statements of ${name} run against the existing database.`, 'Run statements');
    if (!isConfirmed) return;
    const signal = transfer.begin();
    try {
      const response = await upload(url, file, signal, bytes => bytes < file.size ?
        transfer.advance(bytes, file.size) : transfer.wait('Uploaded. The leader is checking and loading the file…'));
      /** @type {import('./api.js').Results} */
      const {results = [], error} = JSON.parse(response.responseText);
      const failure = results.map(result => result.error).find(Boolean);
      if (error) showFailure(visible(error), outcomeOf(200, response.getResponseHeader(OUTCOME_HEADER), error));
      else if (failure) showFailure(visible(failure), 'none');
      else transfer.end('good', `Restored ${name}.`);
    } catch (error) {
      showFailure(signal.aborted ? 'Cancelled.' : visible(messageOf(error)), outcomeOfError(error));
    }
  }

  input.addEventListener('change', describe);
  zone.addEventListener('dragover', event => {
    event.preventDefault();
    zone.classList.add('over');
  });
  zone.addEventListener('dragleave', () => zone.classList.remove('over'));
  zone.addEventListener('drop', event => {
    event.preventDefault();
    zone.classList.remove('over');
    if (event.dataTransfer) input.files = event.dataTransfer.files;
    describe();
  });
  replace.checked = true;
  describe();
  return div('stack', h('p', {class: 'muted'}, 'Loads a backup into the cluster.'), zone, replaceField,
    div('row', start), transfer.element);
}
