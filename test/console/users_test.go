package console_test

import (
	"context"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/cdproto/cdp"
	"github.com/chromedp/cdproto/page"
	"github.com/chromedp/chromedp"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/auth/acl"
	"github.com/arionkv/arion/auth/cert"
	"github.com/arionkv/arion/auth/oidc/oidctest"
	"github.com/arionkv/arion/auth/secrets"
	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/config"
	"github.com/arionkv/arion/console"
	"github.com/arionkv/arion/test/cluster"
)

// securedStage is a stage with logins. Its client is root.
func securedStage(t *testing.T) *stage { return secure(t, stageOf) }

// secure starts a cluster with logins, by serve or stageOf.
func secure(t *testing.T, start func(*testing.T, cluster.Options, string, ...client.Option) *stage) *stage {
	certs := filepath.Join(t.TempDir(), "certs")
	require.NoError(t, cert.Init(certs))
	authority, err := cert.OpenAuthority(certs)
	require.NoError(t, err)
	issue := func(name string, node bool) string {
		dir := filepath.Join(certs, name)
		request := cert.Request{Name: name, Node: node, End: time.Now().AddDate(1, 0, 0)}
		if node {
			request.Hosts = []string{"127.0.0.1"}
		}
		require.NoError(t, authority.Issue(dir, request))
		return dir
	}
	o := oneMeta
	o.Change = func(name string, c *config.Config) { c.TLS.Certs = issue(name, true) }
	s := start(t, o, filepath.Join(certs, cert.AuthorityFile), client.WithCertificate(issue(cert.Root, false)))
	s.certs = certs
	return s
}

func (s *stage) changeAccess(changes ...acl.Change) {
	s.Helper()
	for _, c := range changes {
		_, err := admin.New(s.client).RemoteCommand(s.Context(), s.cluster.Metas()[0], "access.change", c.Text())
		require.NoError(s, err)
	}
}

func (s *stage) setPassword(user, password string) {
	s.Helper()
	hash, err := secrets.HashPassword(password)
	require.NoError(s, err)
	s.changeAccess(acl.Change{Do: acl.DoPassword, User: user, Hash: hash})
}

// addUser adds a user with the password "secret".
func (s *stage) addUser(name, role, tables string) {
	s.Helper()
	s.changeAccess(acl.Change{Do: acl.DoGrant, User: name, Role: role, Tables: tables})
	s.setPassword(name, "secret")
	s.awaitAccess()
}

// awaitAccess waits until every replica server has received the changes of access so far. Servers receive the rules as
// a whole, so it adds a token and waits until they all accept it.
func (s *stage) awaitAccess() {
	s.Helper()
	user := "probe-" + rand.Text()
	token := secrets.TokenPrefix + user
	s.changeAccess(acl.Change{Do: acl.DoGrant, User: user, Role: "viewer", Tables: "*"},
		acl.Change{Do: acl.DoAddToken, User: user, Hash: secrets.HashToken(token)})
	for _, name := range s.cluster.Replicas() {
		s.cluster.Eventually(name+" has the rules", func() error {
			if status := s.statusOf(name, "/metrics", token); status != http.StatusOK {
				return errors.New(http.StatusText(status))
			}
			return nil
		})
	}
}

// statusOf requests a path from a server with a token, and returns the status of the response.
func (s *stage) statusOf(server, path, token string) int {
	authority, err := os.ReadFile(filepath.Join(s.certs, cert.AuthorityFile))
	require.NoError(s, err)
	transport := &http.Transport{TLSClientConfig: &tls.Config{RootCAs: x509.NewCertPool()}, DisableKeepAlives: true}
	require.True(s, transport.TLSClientConfig.RootCAs.AppendCertsFromPEM(authority))
	request, err := http.NewRequestWithContext(s.Context(), http.MethodGet, "https://"+s.cluster.Addr(server)+path, nil)
	require.NoError(s, err)
	request.Header.Set("Authorization", secrets.Bearer(token))
	response, err := transport.RoundTrip(request)
	require.NoError(s, err)
	defer response.Body.Close()
	return response.StatusCode
}

func (s *stage) logIn(user string) {
	s.Helper()
	s.do(chromedp.SendKeys(`input[name=user]`, user), chromedp.SendKeys(`input[name=password]`, "secret"))
	s.press("Log in")
	s.shows("Log out")
}

func (s *stage) logOut() {
	s.Helper()
	s.press("Log out")
	s.awaitLoginForm()
}

func (s *stage) awaitLoginForm() {
	s.Helper()
	s.untilReloaded(`!!document.querySelector('input[name=user]')`)
}

// untilReloaded is like until, but tolerates that the document is reloaded meanwhile.
func (s *stage) untilReloaded(expression string) {
	s.Helper()
	aborts := s.aborts.Load()
	cluster.Eventually(s, patience, expression, func() error {
		ctx, cancel := context.WithTimeout(s.browser, 5*time.Second) // a poll of the discarded document never ends
		defer cancel()
		if now := s.aborts.Load(); now != aborts { // see open
			aborts = now
			_, _ = chromedp.Run(ctx, chromedp.Evaluate[bool]("location.reload(), true")) // fails if it is already loading
		}
		return chromedp.Do(ctx, chromedp.Poll[chromedp.Void](`!document.body.hidden && `+expression,
			chromedp.WithPollingInterval(50*time.Millisecond), chromedp.WithPollingTimeout(time.Second)))
	})
}

func TestNothingSurvivesTheEndOfALogin(t *testing.T) {
	s := securedStage(t)
	s.table("payroll")
	s.table("shop")
	require.NoError(t, s.client.Table("payroll").Set(t.Context(), []byte("ceo"), []byte("salary"), []byte("a million")))
	s.addUser("ada", "admin", "*")
	s.addUser("bob", "writer", "shop")
	for _, end := range []func(){
		s.logOut,
		func() { // in another tab
			evaluate[bool](s, `fetch('../api/v1/logout', {method: 'POST'})
				.then(() => new BroadcastChannel('login').postMessage('changed')), true`)
			s.awaitLoginForm()
		},
		func() {
			s.setPassword("ada", "another")
			s.awaitLoginForm()
		},
	} {
		s.open("shell/use payroll")
		s.logIn("ada")
		s.paste("; get ceo salary")
		s.shows("a million")
		evaluate[bool](s, "window.leftover = true")
		end()
		s.logIn("bob")
		s.do(chromedp.Click(`//nav/a[.="Shell"]`))
		s.shows("Tab completes")
		require.NotContains(t, evaluate[string](s, "location.href + document.body.innerHTML"), "payroll")
		require.False(t, evaluate[bool](s, "!!window.leftover"), "the document was kept, and any page's state with it")
		s.logOut()
	}
}

func TestBackShowsNoAddressOfAnEndedLogin(t *testing.T) {
	s := securedStage(t)
	s.table("payroll")
	require.NoError(t, s.client.Table("payroll").Set(t.Context(), []byte("ceo"), []byte("salary"), []byte("a million")))
	s.addUser("ada", "admin", "*")
	s.addUser("bob", "viewer", "*")
	s.open("shell/get ceo salary")
	s.logIn("ada")
	s.open("table/payroll") // a second document
	s.shows("default_ttl")
	visit := func(address, text string) {
		evaluate[string](s, fmt.Sprintf("location.hash = %q", address))
		s.shows(text)
	}
	visit("#/data/payroll?hash_key_is=ceo", "a million")
	visit("#/shell/get ceo salary", "Tab completes")
	visit("#/tables", "all 3")
	s.back(`location.hash.includes('shell/get')`)
	visit("#/tables", "all 3")

	s.logOut()
	hashes := func() []string {
		return evaluate[[]string](s, `navigation.entries().map(e => e.sameDocument ? new URL(e.url).hash : 'earlier')`)
	}
	require.Equal(t, []string{"earlier", "", ""}, hashes())
	s.logIn("bob")
	evaluate[bool](s, "setTimeout(() => history.go(-2)), true")
	s.untilReloaded(`navigation.entries().length === 2 && document.body.innerText.includes('Log out')`)
	require.Equal(t, []string{"", ""}, hashes())
}

func TestBackShowsNoTitleOfAnEndedLogin(t *testing.T) {
	s := securedStage(t)
	s.addUser("ada", "admin", "*")
	s.open("shell/get ceo salary")
	s.logIn("ada")
	s.until(`document.title.includes('salary')`)
	s.logOut()
	s.do(func(ctx context.Context, tab *chromedp.Target) (chromedp.Void, error) {
		history, err := cdp.Call(ctx, tab, page.GetNavigationHistory, cdp.Empty{})
		require.NoError(t, err)
		require.NotEmpty(t, history.Entries)
		for _, entry := range history.Entries {
			require.NotContains(t, entry.Title, "salary")
		}
		return chromedp.Void{}, nil
	})
}

// back goes to the previous entry of the tab's history, and waits until a condition holds there.
func (s *stage) back(condition string) {
	s.Helper()
	index := evaluate[int](s, "setTimeout(() => history.back()), navigation.currentEntry.index")
	s.untilReloaded(fmt.Sprintf("navigation.currentEntry.index === %d && !!(%s)", index-1, condition))
}

func TestLapsedCredentialsEndTheLoginAtItsNextRequest(t *testing.T) {
	s := secure(t, serve)
	s.table("shop")
	provider := oidctest.Start(t)
	s.addUser("ada", "writer", "shop")
	s.addUser("bob", "writer", "shop")
	s.addUser("eve", "writer", "shop")
	s.changeAccess(acl.Change{Do: acl.DoProvider, OIDC: provider.Provider},
		acl.Change{Do: acl.DoGrant, User: "group:dev", Role: "writer", Tables: "shop"},
		acl.Change{Do: acl.DoAddToken, User: "eve", Hash: secrets.HashToken(sampleToken)})
	post := func(call, body string, cookies []*http.Cookie) *httptest.ResponseRecorder {
		w, r := httptest.NewRecorder(), httptest.NewRequest(http.MethodPost, console.API+call, strings.NewReader(body))
		for _, c := range cookies {
			r.AddCookie(c)
		}
		s.faults.ServeHTTP(w, r)
		return w
	}
	const write = `{"line": "set a b c", "table": "shop"}`
	for _, c := range []struct {
		name, login string
		lapse       func()
	}{
		{"changed password", `{"user": "ada", "password": "secret"}`, func() { s.setPassword("ada", "another") }},
		{"dropped user", `{"token": "` + sampleToken + `"}`,
			func() { s.changeAccess(acl.Change{Do: acl.DoDropUser, User: "eve"}) }},
		{"removed provider", `{"token": "` + provider.Token(nil) + `"}`,
			func() { s.changeAccess(acl.Change{Do: acl.DoProvider}) }},
	} {
		var cookies []*http.Cookie
		s.cluster.Eventually("the login", func() error { // the provider's keys are fetched in the background
			w := post("login", c.login, nil)
			cookies = w.Result().Cookies()
			if len(cookies) == 0 {
				return errors.New(w.Body.String())
			}
			return nil
		})
		s.setPassword("bob", c.name)
		require.Equal(t, http.StatusOK, post("run", write, cookies).Code, c.name)
		c.lapse()
		require.Equal(t, http.StatusUnauthorized, post("run", write, cookies).Code, c.name)
	}
}

func TestServersOnOneHostKeepTheirOwnLogins(t *testing.T) {
	s := securedStage(t)
	s.addUser("ada", "viewer", "*")
	second := httptest.NewTLSServer(s.faults)
	defer second.Close()
	first := s.pages
	s.open("")
	s.logIn("ada")
	s.pages = second.URL + console.Path
	s.open("")
	s.logIn("ada")
	s.logOut()
	s.pages = first
	s.open("")
	s.shows("Log out")
}

func TestEachUserIsOfferedWhatWorks(t *testing.T) {
	s := securedStage(t)
	s.table("shop")
	s.table("payroll")
	s.open("")
	for _, u := range []struct {
		role, tables    string
		pages           string
		offered, absent []string
	}{
		{"owner", "shop", "Cluster Tables Data Changes Shell", []string{"Drop …", "Create index"}, []string{"Split"}},
		{"reader", "shop", "Cluster Tables Data Changes Shell", []string{"Records"}, []string{"Drop …", "Create index"}},
		{
			"viewer", "*", "Cluster Nodes Tables Events Heat map Backups Shell",
			[]string{"shop.0"}, []string{"Split", "Drop …", "Create index", "Changes"},
		},
		{
			"operator", "*", "Cluster Nodes Tables Events Heat map Queries Slow requests Backups Shell",
			[]string{"Split", "Create index"}, []string{"Drop …", "Changes"},
		},
	} {
		s.addUser(u.role, u.role, u.tables)
		s.logIn(u.role)
		// Each check waits, because a response that comes late lacks the rights and leaves a notice on the page.
		s.until(fmt.Sprintf(`[...document.querySelectorAll('nav a')].map(a => a.firstChild.textContent).join(' ') === %q`,
			u.pages))
		offered := evaluate[[]string](s, `[...document.querySelectorAll('nav a')].map(a => a.hash.slice(2))`)
		for _, page := range append(offered, "create", "table/shop") {
			s.open(page)
			s.until(`document.querySelector('h1') && !document.body.innerText.includes('Loading …') &&
				!document.querySelector('.problem')`)
		}
		s.shows("default_ttl")
		for _, text := range u.offered {
			s.shows(text)
		}
		for _, text := range u.absent {
			s.until(fmt.Sprintf("!document.body.innerText.includes(%q)", text))
		}
		s.accessible()
		s.keep(u.role)
		s.logOut()
	}
}

func TestLoginWithAnOIDCToken(t *testing.T) {
	s := securedStage(t)
	s.table("users")
	require.NoError(t, s.client.Table("users").Set(t.Context(), []byte("ada"), []byte("name"), []byte("Lovelace")))
	provider := oidctest.Start(t)
	s.changeAccess(acl.Change{Do: acl.DoProvider, OIDC: provider.Provider},
		acl.Change{Do: acl.DoGrant, User: "group:dev", Role: "reader", Tables: "users"})
	s.awaitAccess()
	s.open("data/users")
	s.press("Use a token")
	s.replace(`input[name=token]`, provider.Token(map[string]any{"aud": "another"})+"\r")
	s.shows("wrong user, password or token")
	s.replace(`input[name=token]`, provider.Token(nil)+"\r")
	s.shows("Lovelace")
	s.changeAccess(acl.Change{Do: acl.DoProvider})
	s.awaitLoginForm()
}
