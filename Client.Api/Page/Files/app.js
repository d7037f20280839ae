// Shows the view that the address names, and what is the same in all of them.

import { accessChanges, accessKey, forgetKey } from './access.js';
import { cluster, refresh, watch } from './cluster.js';
import * as data from './data.js';
import { el, show } from './dom.js';
import * as nodes from './nodes.js';
import * as overview from './overview.js';
import { problemText } from './parts.js';
import { enterPlace, forgetDrafts, leavePlace, returnTo } from './place.js';
import * as plans from './plans.js';
import * as ring from './ring.js';
import { badge, troublesOf } from './states.js';
import * as top from './top.js';
import { moment } from './words.js';

const VIEWS = { '': overview, top, nodes, ring, data, plans };

const main = document.querySelector('main');
let leaving = new AbortController();
let hadNodes = false;

function route() {
  const [name, ...parts] = partsOf(location.hash);
  const view = VIEWS[name];
  leavePlace();
  const place = enterPlace();
  leaving.abort();
  leaving = new AbortController();
  main.replaceChildren();
  for (const link of document.querySelectorAll('nav a')) {
    if (link.hash === `#/${name}`) link.setAttribute('aria-current', 'page');
    else link.removeAttribute('aria-current');
  }
  document.title = view ? `${view.title(...parts)} – OrleansKv` : 'OrleansKv';
  if (view) view.open(main, parts, leaving.signal, place);
  else show(main, el('h1', null, 'There is no such view'), el('p', null, el('a', { href: '#/' }, 'Go to the overview')));
  frame();
  returnTo(place, main, leaving.signal);
}

/** The parts of an address such as #/data/BUCKET/KEY; none that a view has where it is malformed. */
function partsOf(hash) {
  try {
    return hash.replace(/^#\/?/, '').split('/').map(decodeURIComponent);
  } catch (error) {
    if (error instanceof URIError) return [null];
    throw error;
  }
}

function frame() {
  const { about, nodes: known, problem, at, answeredBy } = cluster;
  const troubles = known ? troublesOf(known) : [];
  document.getElementById('cluster-name').textContent = about?.name ?? '';
  show(
    document.getElementById('state'),
    problem
      ? problem.status !== 403 && badge({ word: 'no news', level: 'bad' })
      : !known
        ? null
        : troubles.length === 0
          ? badge({ word: 'all is well', level: 'good' })
          : el('a', { href: '#/' }, badge({ word: 'needs a look', level: troubles[0].level })),
  );
  // These views need other rights than the right to monitor, and name them themselves.
  const isBeside = problem?.status === 403 && /^#\/(data|ring|top)/.test(location.hash);
  show(document.getElementById('problem'), !isBeside && problemText(problem));
  show(
    document.querySelector('footer'),
    at &&
      el(
        'p',
        null,
        `${problem ? 'What is shown is from' : 'As of'} ${moment(at)}, by ${answeredBy}, release ${about.version.split('+')[0]}`,
      ),
    accessKey() !== null && el('button', { type: 'button', onclick: forgetKey }, 'Forget the access key'),
  );
}

document.getElementById('skip').onclick = () => main.focus();
window.addEventListener('hashchange', () => {
  route();
  if (!main.contains(document.activeElement)) main.focus({ preventScroll: true });
});
// A view that was left ends what it had begun.
window.addEventListener('unhandledrejection', event => {
  if (event.reason?.name === 'AbortError') event.preventDefault();
});
accessChanges.addEventListener('change', frame);
accessChanges.addEventListener('forget', forgetDrafts);
accessChanges.addEventListener('reopen', route);
watch(null, () => {
  // A key that may not monitor has taken the place of one that could. The views draw nothing without nodes, so they must be cleared.
  const wasRefused = hadNodes && cluster.nodes === null && cluster.problem !== null;
  hadNodes = cluster.nodes !== null;
  if (wasRefused) route();
  else frame();
});
route();
refresh();
