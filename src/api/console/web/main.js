// Starts the console: asks what the user may do, switches between the views, and reports a node
// that does not respond.
import {RequestError, may, messageOf, request, session, sessionEvents, sleep, urlOf} from './api.js';
import {backupView} from './backup.js';
import {changesView} from './changes.js';
import {clusterView} from './cluster.js';
import {button, div, fill, h, label, notice, select, span, update} from './dom.js';
import {oneLine, plural} from './format.js';
import {consoleOf, monitor, startMonitor, warnings} from './monitor.js';
import {queryView} from './query.js';
import {runningView} from './running.js';
import {schemaView} from './schema.js';
import {remembered} from './storage.js';
import {topView} from './top.js';

/**
 * @typedef {object} View It is created once and then only hidden, so that its work continues.
 * @property {HTMLElement} element
 * @property {(signal: AbortSignal) => unknown} [show] `signal` aborts when the view is hidden again.
 */
/** @typedef {import('./api.js').Permission} Permission */

/**
 * A view needs all permissions of one of its lists.
 * @type {{title: string, needs: Permission[][], create: () => View}[]}
 */
const PAGES = [
  {title: 'Cluster', needs: [['status']], create: clusterView},
  {title: 'Query', needs: [['query'], ['execute']], create: queryView},
  {title: 'Schema', needs: [['query']], create: schemaView},
  {title: 'Running', needs: [['query', 'status']], create: runningView},
  {title: 'Changes', needs: [['query']], create: changesView},
  {title: 'Backup', needs: [['backup'], ['load']], create: backupView},
  {title: 'Top', needs: [['query', 'status']], create: topView},
];

/** @param {string} selector */
const find = selector => /** @type {HTMLElement} */ (document.querySelector(selector));
/** @param {typeof PAGES[0]} page */
const idOf = page => page.title.toLowerCase();
/** @param {typeof PAGES[0]} page */
const isPermitted = page => page.needs.some(all => all.every(may));

const links = PAGES.map((page, i) => h('a', {href: `#${idOf(page)}`, 'aria-keyshortcuts': String(i + 1)},
  page.title, h('kbd', {'aria-hidden': 'true'}, String(i + 1))));
const nodeState = div('');
const warningCount = div('');
const account = div('row');
const theme = remembered(select('theme', {system: 'System', light: 'Light', dark: 'Dark'}));
/** @type {Map<typeof PAGES[0], View & {section: HTMLElement}>} */
const views = new Map();
let shown = new AbortController();
let monitoring = new AbortController();

/** @param {typeof PAGES[0]} page @returns {View} */
function refusal({needs}) {
  const names = needs.map(all => all.map(name => `"${name}"`).join(' and ')).join(' or ');
  return {element: div('card empty', `This view needs the permission ${names}.`)};
}

/** @param {boolean} movesFocus */
function navigate(movesFocus) {
  const page = PAGES.find(each => `#${idOf(each)}` === location.hash) || PAGES.find(isPermitted) || PAGES[0];
  let view = views.get(page);
  if (!view) {
    const created = isPermitted(page) ? page.create() : refusal(page);
    const heading = h('h1', {tabindex: '-1'}, page.title);
    view = {...created, section: h('section', {class: 'stack', 'data-view': idOf(page)}, heading, created.element)};
    views.set(page, view);
    find('main').append(view.section);
  }
  for (const each of views.values()) each.section.hidden = each !== view;
  links.forEach((link, i) =>
    PAGES[i] === page ? link.setAttribute('aria-current', 'page') : link.removeAttribute('aria-current'));
  document.title = `${page.title} · node ${oneLine(session.node_id)} · Lockstep`;
  shown.abort();
  shown = new AbortController();
  if (view.show) view.show(shown.signal);
  const first = view.section.querySelector('[data-first-focus]') || view.section.firstElementChild;
  if (movesFocus && first instanceof HTMLElement) first.focus();
}

function showNodeState() {
  const store = monitor.status && monitor.status.store;
  const role = store && (store.ready ? store.raft.state.toLowerCase() : 'not ready');
  const state = monitor.responds ? role : 'no response';
  const tone = !monitor.responds ? 'bad' : store && !store.ready ? 'warn' : 'good';
  update(nodeState, span(`dot ${tone}`, `Node ${oneLine(session.node_id)}`, state && `, ${state}`));
  const problems = monitor.responds ? warnings() : [];
  update(warningCount, problems.length > 0 &&
    h('a', {href: '#cluster', class: `badge ${problems[0].tone}`}, plural(problems.length, 'warning')));
  const others = monitor.members.filter(member => member.id !== session.node_id && consoleOf(member));
  update(find('#banner'), !monitor.responds && notice('bad',
    `Node ${oneLine(session.node_id)} does not respond. The console keeps trying.`,
    others.length > 0 && ' You can also continue on:',
    ...others.map(member => h('a', {href: consoleOf(member) + location.hash}, `node ${oneLine(member.id)}`))));
}

/**
 * Reads the session from `path`, and rebuilds the views if it has changed.
 * @param {'session' | 'sign-in'} path
 */
async function loadSession(path) {
  const fresh = await (await request(urlOf(`console/${path}`))).json();
  if (JSON.stringify(fresh) === JSON.stringify(session) && !monitoring.signal.aborted) return;
  Object.assign(session, fresh);
  for (const view of views.values()) view.section.remove();
  views.clear();
  fill(account, session.user && `Signed in as ${oneLine(session.user)}`,
    session.auth && !session.user && button('Sign in', signIn, 'small'));
  monitoring.abort();
  monitoring = new AbortController();
  startMonitor(monitoring.signal);
  navigate(false);
}

async function signIn() {
  // A 401 means that the user closed the browser's password dialog.
  await loadSession('sign-in').catch(error => error instanceof RequestError && error.status === 401 ||
    fill(account, messageOf(error), button('Sign in', signIn, 'small')));
}

/** Each further request would open the password dialog again, so polling stops until the user signs in. */
function signOut() {
  monitoring.abort();
  shown.abort();
  session.permissions = {};
  fill(account, 'Signed out', button('Sign in', signIn, 'small'));
}

async function refreshSession() {
  for (;;) {
    try {
      return await loadSession('session');
    } catch (error) {
      if (error instanceof RequestError && error.status === 401) return signOut();
      update(find('#banner'), notice('bad', `${messageOf(error)} The console keeps trying.`));
      await sleep(1000);
    }
  }
}

function applyTheme() {
  document.documentElement.dataset.theme = theme.value;
}

applyTheme();
theme.addEventListener('change', applyTheme);
fill(find('nav'), ...links);
fill(find('#identity'), warningCount, nodeState, account, label('Theme', theme));
monitor.events.addEventListener('change', showNodeState);
sessionEvents.addEventListener('refused', refreshSession);
addEventListener('hashchange', () => navigate(true));
addEventListener('keydown', event => {
  const isTyping = event.target instanceof Element && event.target.closest('input, textarea, select, dialog');
  const link = /^\d$/.test(event.key) && links[Number(event.key) - 1];
  if (!link || isTyping || event.ctrlKey || event.metaKey || event.altKey) return;
  event.preventDefault();
  link.click();
});
refreshSession();
