// The Backup view. A backup streams to a file and is never held in the page's memory.
import {may, messageOf, ownId, piecesOf, request, urlOf} from './api.js';
import {button, card, checkbox, div, download, h, label, notice, select} from './dom.js';
import {size, timestamp} from './format.js';
import {restoreForm} from './restore.js';
import {createTransfer} from './transfer.js';

/** @typedef {{write(piece: Uint8Array): Promise<void>, close(): Promise<void>, abort(): Promise<void>}} Writable */
/** @typedef {{name: string, createWritable(): Promise<Writable>}} SavedFile */
/** @typedef {(options: {suggestedName: string}) => Promise<SavedFile>} Picker */

function backupForm() {
  const format = select('format',
    {binary: 'SQLite file', delete: 'SQLite file with a rollback journal', sql: 'SQL text'});
  const tables = h('input', {name: 'tables', placeholder: 'all, or a,b'});
  const [vacuum, compress, local] = ['vacuum', 'compress', 'local'].map(checkbox);
  const tablesField = label('Tables', tables);
  const vacuumField = label(vacuum, 'Leave out free pages');
  const transfer = createTransfer('backup');

  function refreshControls() {
    tablesField.hidden = format.value !== 'sql';
    vacuumField.hidden = format.value !== 'binary';
  }

  /**
   * The browser writes to a temporary file until close().
   * @param {string} url
   * @param {SavedFile} file
   */
  async function streamTo(url, file) {
    const signal = transfer.begin();
    let writable = null;
    try {
      writable = await file.createWritable();
      const response = await request(url, {signal});
      let bytes = 0;
      for await (const piece of piecesOf(response)) {
        await writable.write(piece);
        transfer.advance(bytes += piece.length, Number(response.headers.get('Content-Length')));
      }
      await writable.close();
      transfer.end('good', `Saved ${file.name}, ${size(bytes)}.`);
    } catch (error) {
      if (writable) await writable.abort().catch(() => null);
      transfer.end(signal.aborted ? 'warn' : 'bad',
        `${signal.aborted ? 'Cancelled.' : messageOf(error)} No backup was saved.`);
    }
  }

  async function start() {
    if (transfer.isActive()) return;
    const url = urlOf('db/backup', {
      fmt: format.value, compress: compress.checked, noleader: local.checked,
      vacuum: !vacuumField.hidden && vacuum.checked,
      tables: !tablesField.hidden && tables.value.trim().replace(/\s*,\s*/g, ','),
    });
    const name = `lockstep-${timestamp()}.${format.value === 'sql' ? 'sql' : 'sqlite'}${compress.checked ? '.gz' : ''}`;
    // Only some browsers let a page write to a file, and only over HTTPS or on localhost.
    const pick = /** @type {{showSaveFilePicker?: Picker}} */ (window).showSaveFilePicker;
    try {
      if (pick) return await streamTo(url, await pick({suggestedName: name}));
    } catch (error) {
      if (error instanceof DOMException && error.name === 'AbortError') return;
    }
    download(url, name);
    transfer.end('plain',
      `The browser is downloading ${name}. Its list of downloads shows the progress and any failure.`);
  }

  format.addEventListener('change', refreshControls);
  refreshControls();
  return div('stack', h('p', {class: 'muted'}, 'Saves a consistent copy of the database while writes continue.'),
    label('Format', format), tablesField, vacuumField, label(compress, 'Compress with gzip'),
    label(local, `Use the copy on node ${ownId()}, without asking the leader`),
    div('row', button('Back up', start, 'primary')), transfer.element);
}

/** @returns {import('./main.js').View} */
export function backupView() {
  return {
    element: div('columns',
      card('Back up', may('backup') ? backupForm() : notice('plain', 'A backup needs the permission "backup".')),
      card('Restore', may('load') ? restoreForm() : notice('plain', 'A restore needs the permission "load".'))),
  };
}
