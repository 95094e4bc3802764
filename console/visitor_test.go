package console

import (
	"encoding/base64"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/shell/command"
	"github.com/arionkv/arion/test/skip"
)

func TestKeptLoginConfirmsNoGuess(t *testing.T) {
	request := func(remote, header, value string) *http.Request {
		r := httptest.NewRequest(http.MethodGet, API+"cluster", nil)
		r.RemoteAddr = remote
		r.Header.Set(header, value)
		return r
	}
	l := &New(nil, "ca.crt").logins
	key, ada := headerKey("Bearer x", "10.0.0.1:1"), l.newVisitor(command.Proof{Token: "x"})
	l.visitors[key] = ada
	v, err := l.who(request("10.0.0.1:2", "Authorization", "Bearer x"))
	require.NoError(t, err)
	require.Same(t, ada, v)

	_, err = l.who(request("10.0.0.2:1", "Authorization", "Bearer x"))
	require.Error(t, err, "the servers have to be asked, and there are none")
	for _, value := range []string{key, `"` + key + `"`} {
		_, err = l.who(request("10.0.0.1:1", "Cookie", cookie+"="+value))
		require.ErrorIs(t, err, errNoLogin)
	}
}

// login gives the header with the cookie.
func (s *site) login() string {
	w := s.request(API+"login", `{"user":"ada","password":"right"}`)
	require.Equal(s.t, http.StatusOK, w.Code)
	c := w.Result().Cookies()[0]
	require.True(s.t, c.Secure && c.HttpOnly && c.SameSite == http.SameSiteStrictMode)
	return "Cookie: " + c.Name + "=" + c.Value
}

// admits tries a call that asks no server.
func (s *site) admits(header string) bool {
	return s.request(API+"heat", "", header).Code == http.StatusBadRequest
}

func TestNothingWithoutALogin(t *testing.T) {
	scenario(t, "calls", secured, func(t *testing.T, s *site) {
		nameless := "Authorization: Basic " + base64.StdEncoding.EncodeToString([]byte(":right"))
		for _, r := range s.routes() {
			if slices.Contains([]string{"settings", "login", "logout"}, r.name) {
				continue
			}
			for _, header := range []string{"Accept: */*", "Cookie: " + cookie + "=", "Authorization: Bearer ", "Authorization: Bearer wrong", nameless} {
				body := map[string]string{"POST": "{}"}[r.method]
				require.Equal(t, http.StatusUnauthorized, s.request(API+r.name, body, header).Code, "%s with %s", r.name, header)
			}
		}
	})
	scenario(t, "logins", secured, func(t *testing.T, s *site) {
		s.kv.Meta(0).Stop()
		for body, status := range map[string]int{
			`{"password":"right"}`: http.StatusBadRequest,
			`{"user":null}`:        http.StatusBadRequest,
			`{"token":"` + strings.Repeat("x", maxLogin) + `"}`: http.StatusBadRequest,
			`{"user":"ada","password":"wrong"}`:                 http.StatusUnauthorized,
			`{"token":"right"}`:                                 http.StatusBadGateway,
		} {
			w := s.request(API+"login", body)
			require.Equal(t, status, w.Code)
			require.Empty(t, w.Result().Cookies())
		}
	})
}

func TestEndOfALogin(t *testing.T) {
	skip.IfShort(t)
	scenario(t, "logout", secured, func(t *testing.T, s *site) {
		here, elsewhere := s.login(), s.login()
		s.request(API+"logout", "{}", here)
		require.False(t, s.admits(here))
		require.True(t, s.admits(elsewhere))
	})
	scenario(t, "another password", secured, func(t *testing.T, s *site) {
		ada := s.login()
		require.True(t, s.admits(ada))
		s.says(map[string]string{"whoami": `{"user":"ada","outdated":true}`})
		require.False(t, s.admits(ada))
		require.Empty(t, s.logins.visitors)
	})
	scenario(t, "not by an outage, when the console is needed most", secured, func(t *testing.T, s *site) {
		ada := s.login()
		s.kv.Meta(0).Stop()
		require.True(t, s.admits(ada))
	})
	scenario(t, "doing nothing", secured, func(t *testing.T, s *site) {
		idle, busy := s.login(), s.login()
		s.kv.Meta(0).DropConnections() // spares the test an hour of keep-alives
		for range 3 {
			time.Sleep(visitorLife / 2)
			require.True(t, s.admits(busy))
		}
		require.False(t, s.admits(idle))
	})
	scenario(t, "too many others", secured, func(t *testing.T, s *site) {
		first, second := s.login(), s.login()
		for range maxVisitors - 1 {
			time.Sleep(time.Millisecond)
			require.True(t, s.admits(first))
			s.login()
		}
		require.False(t, s.admits(second))
		require.Len(t, s.logins.visitors, maxVisitors)
	})
	// Each check of a password costs the servers a slow hash.
	scenario(t, "a program that comes back logs in once", secured, func(t *testing.T, s *site) {
		const header = "Authorization: Bearer right"
		require.True(t, s.admits(header))
		s.kv.Meta(0).DropConnections()
		time.Sleep(visitorLife + 1)
		for range 3 {
			require.True(t, s.admits(header))
		}
		require.EqualValues(t, 2, s.opened.Load())
	})
}

func TestHowLoginsAreKept(t *testing.T) {
	basic := func(password string) string {
		return "Authorization: Basic " + base64.StdEncoding.EncodeToString([]byte("ada:"+password))
	}
	scenario(t, "a password is hashed only once", secured, func(t *testing.T, s *site) {
		for range 3 {
			require.True(t, s.admits(basic("right")))
			time.Sleep(time.Minute)
		}
		require.EqualValues(t, 1, s.opened.Load())
		require.False(t, s.admits(basic("wrong")))
	})
	scenario(t, "guesses evict nobody", secured, func(t *testing.T, s *site) {
		ada := s.login()
		for i := range 2 * maxVisitors {
			require.False(t, s.admits(basic(fmt.Sprint(i))))
		}
		require.True(t, s.admits(ada))
	})
	scenario(t, "a planted cookie does not become a login", secured, func(t *testing.T, s *site) {
		const planted = "Cookie: " + cookie + "=planted"
		require.Equal(t, http.StatusOK, s.request(API+"login", `{"token":"right"}`, planted).Code)
		require.Equal(t, http.StatusUnauthorized, s.request(API+"heat", "", planted, basic("right")).Code)
	})
	scenario(t, "a login cannot choose whom to trust", secured, func(t *testing.T, s *site) {
		key := s.request(API+"login", `{"token":"right","Cert":"/etc/arion/root"}`).Result().Cookies()[0].Value
		require.Equal(t, command.Proof{Cert: secured, Token: "right"}, s.logins.find(key).proof)
	})
	scenario(t, "the overview never shows a token", secured, func(t *testing.T, s *site) {
		w := s.request(API+"cluster", "", "Authorization: Bearer right")
		require.Contains(t, w.Body.String(), `"user":"a token"`)
		require.Equal(t, "no-store", w.Header().Get("Cache-Control"))
	})
	scenario(t, "no password is sent to an open cluster", unsecured, func(t *testing.T, s *site) {
		require.Equal(t, http.StatusBadRequest, s.request(API+"login", `{"user":"ada","password":"right"}`).Code)
		require.Zero(t, s.opened.Load())
	})
}

func TestNoVisitorIsLeftOpen(t *testing.T) {
	l := &New(nil, secured).logins
	first, second, late := l.newVisitor(command.Proof{}), l.newVisitor(command.Proof{}), l.newVisitor(command.Proof{})
	require.Same(t, first, l.enter("key", first))
	require.Same(t, first, l.enter("key", second), "two requests logged in at once")
	l.closing.Wait()
	require.True(t, second.closed.Load() && !first.closed.Load())
	l.close()
	l.enter("key", late)
	l.closing.Wait()
	require.True(t, first.closed.Load() && late.closed.Load())
	require.Empty(t, l.visitors)
}

// A visitor holds a password and connections, even if its browser never comes back.
func TestExpiredVisitorIsClosedByTheNextLogin(t *testing.T) {
	l := &New(nil, secured).logins
	defer l.close()
	gone := l.enter("gone", l.newVisitor(command.Proof{User: "ada"}))
	gone.seen = gone.seen.Add(-visitorLife - time.Second)
	l.enter("next", l.newVisitor(command.Proof{User: "bob"}))
	l.closing.Wait()
	require.True(t, gone.closed.Load())
	require.Len(t, l.visitors, 1)
}
