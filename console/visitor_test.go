package console

import (
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/shell/command"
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
