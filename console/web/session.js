// Ends a login in the browser. The document is reloaded, which discards the state of every page, wherever a page
// keeps it. Pages must therefore store nothing outside the document; eslint.config.mjs enforces that.

// All tabs share the cookie, so a login or a logout in one tab changes the user of the others.
const tabs = new BroadcastChannel('login');
let login = null; // the id of the login whose data the document has received

// startAgain erases the document's addresses and titles, which may contain keys or a command, and reloads the document.
// A script can delete entries of the tab's history only by going back and adding a new entry.
async function startAgain() {
  if (document.body.hidden) return;
  document.body.hidden = true;
  addEventListener('hashchange', event => event.stopImmediatePropagation(), {capture: true});
  const first = window.navigation?.entries().find(entry => entry.sameDocument);
  if (first) await Promise.allSettled([window.navigation.traverseTo(first.key).finished]);
  history.replaceState(null, '', location.pathname);
  document.title = 'Arion';
  history.pushState(null, '', location.pathname);
  location.reload();
}

// startAgain cannot reach the entries of earlier documents, or any entries in a browser without the Navigation API.
// Each entry therefore records its login, and is erased when the Back button reaches it after that login has ended.
function claimEntry() {
  const owner = history.state?.login;
  if (owner && owner !== login) startAgain();
  else if (!owner && !document.body.hidden) history.replaceState({login}, '');
}

// noteLogin records that the document has received the data of a login.
export function noteLogin(id) {
  login = id;
  claimEntry();
}

// discardSession starts again if the document or its address belongs to a login.
export function discardSession() {
  if (login || history.state?.login) startAgain();
}

addEventListener('popstate', () => login && claimEntry());

// changeUser must be called after each login and logout.
export function changeUser() {
  tabs.postMessage('changed');
  discardSession();
}

tabs.onmessage = discardSession;

// The Back button can restore a suspended document, which may have missed a logout.
addEventListener('pageshow', event => event.persisted && discardSession());
