// What strangers see where everybody is asked who he is.
import {html, useState} from './lib/preact.js';
import {login} from './api.js';
import {Problem} from './parts.js';
import {changeUser} from './session.js';

export function Login({done}) {
  const [byToken, setByToken] = useState(false);
  const [problem, setProblem] = useState('');
  const [busy, setBusy] = useState(false);
  const go = async e => {
    e.preventDefault();
    setBusy(true);
    try {
      await login(Object.fromEntries(new FormData(e.target)));
      changeUser();
      done();
    } catch (error) {
      setProblem(error.message);
      setBusy(false);
    }
  };
  return html`
    <main id="main" class="login">
      <h1><img src="icon.svg" alt="" width="32" height="32" /> Arion</h1>
      <form class="fields" onSubmit=${go}>
        ${byToken ? html`<label>Token <input name="token" type="password" autocomplete="off" required autofocus /></label>`
          : html`<label>User <input name="user" autocomplete="username" required autofocus /></label>
            <label>Password <input name="password" type="password" autocomplete="current-password" required /></label>`}
        <${Problem} text=${problem} />
        <button class="main" disabled=${busy}>Log in</button>
        <button type="button" class="link" onClick=${() => setByToken(!byToken)}>${byToken ? 'Use a password' : 'Use a token'}</button>
      </form>
      <p class="quiet">An administrator can give you a password with <code>arion user passwd</code>, or a token with <code>arion token create</code>.</p>
    </main>`;
}
