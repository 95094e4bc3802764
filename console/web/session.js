// Ends a login in the browser. The document is reloaded, which discards the state of every page, wherever a page
// keeps it. Pages must therefore store nothing outside the document; eslint.config.mjs enforces that.

// All tabs share the cookie, so a login or a logout in one tab changes the user of the others.
const tabs = new BroadcastChannel('login');
let loggedIn = false;

// noteLogin records that the document has received a user's data.
export function noteLogin() {
  loggedIn = true;
}

// discardSession reloads the document if it has shown a user's data. It also removes the fragment of the address,
// which may contain keys or a command.
export function discardSession() {
  if (!loggedIn) return;
  loggedIn = false;
  document.body.hidden = true;
  history.replaceState(null, '', location.pathname);
  location.reload();
}

// changeUser must be called after each login and logout.
export function changeUser() {
  tabs.postMessage('changed');
  discardSession();
}

tabs.onmessage = discardSession;

// The Back button can restore a suspended document, which may have missed a logout.
addEventListener('pageshow', event => event.persisted && discardSession());
