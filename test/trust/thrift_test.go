package trust

import (
	"context"
	"crypto/tls"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/auth/acl"
	"github.com/arionkv/arion/auth/cert"
	"github.com/arionkv/arion/auth/secrets"
	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/idl/thrift/dialect"
	"github.com/arionkv/arion/idl/thrift/store"
	"github.com/arionkv/arion/test/cluster"
	"github.com/arionkv/arion/test/thrifttest"
)

func (s *secured) thrift(t *testing.T, server, user string) *store.StoreClient {
	conn, err := s.Dial(t.Context(), s.Addr(server))
	require.NoError(t, err)
	return thrifttest.Open(t, tls.Client(conn, s.tlsOf(t, user)), dialect.Dialect{Framed: true})
}

func (w *world) walkThrift(t *testing.T, user string) {
	scanners, err := w.thrift(t, w.Replicas()[0], cert.Root).GetUnorderedScanners(t.Context(), "temp", 1)
	require.NoError(t, err)
	for name, err := range thrifttest.TryAll(t.Context(), w.thrift(t, w.Replicas()[0], user), "temp", scanners[0]) {
		expected := []store.ErrorCode{0, store.ErrorCode_FORBIDDEN, store.ErrorCode_UNAUTHENTICATED}
		require.Contains(t, expected, thrifttest.CodeOf(t, err), "%s by %s: %v", name, user, err)
		expect(t, user, "Thrift", name, err != nil, err)
	}
}

func (r reader) thriftPage(s selection, cursor string) (page resultPage) {
	within := &store.Range{
		Start: []byte(s.from), Stop: append([]byte(nil), s.below...), Prefix: []byte(s.prefix), Suffix: []byte(s.suffix),
		Reverse: &s.reverse, Limit: new(int32(s.pageSize)), Cursor: &cursor,
	}
	var found *store.Page
	scanners, err := r.thrift.GetUnorderedScanners(r.Context(), "temp", 1)
	require.NoError(r, err)
	if s.hashKey == "" {
		found, err = r.thrift.Scan(r.Context(), "temp", scanners[0], within)
	} else {
		found, err = r.thrift.MultiGetRange(r.Context(), "temp", []byte(s.hashKey), within)
	}
	require.NoError(r, err)
	for _, row := range found.Records {
		page.Records = append(page.Records, record{string(row.HashKey), string(row.SortKey), string(row.Value)})
	}
	page.Cursor = found.GetCursor()
	return page
}

func TestChangedPasswordEndsOpenConnections(t *testing.T) {
	w, ctx := newWorld(t, 1), t.Context()
	setPassword := func(password string) {
		hash, err := secrets.HashPassword(password)
		require.NoError(t, err)
		w.apply(t, grant("ada", "writer", "temp", ""), acl.Change{Do: acl.DoPassword, User: "ada", Hash: hash})
	}
	setPassword("old")
	table := cluster.Connect(t, w.Metas(), client.WithAuthority(filepath.Join(w.certs, cert.AuthorityFile)),
		client.WithTimeouts(client.Timeouts{Read: time.Minute, Write: time.Minute, Meta: time.Minute}),
		client.WithPassword("ada", "old")).Table("temp")
	require.NoError(t, table.Set(ctx, []byte("k"), nil, nil))
	c := w.thrift(t, w.Replicas()[0], acl.Anonymous)
	login := &store.Credentials{User: new("ada"), Password: new("old")}
	require.NoError(t, c.Login(ctx, login))

	setPassword("old") // with another salt
	require.NoError(t, table.Set(ctx, []byte("k"), nil, nil), "the client logs in again")
	require.NotZero(t, thrifttest.CodeOf(t, c.Put(ctx, "temp", nil, nil, nil, nil)))
	require.Error(t, c.Login(ctx, login), "the connection is closed")

	setPassword("new")
	brief, cancel := context.WithTimeout(ctx, time.Second) // the client retries its login until the deadline
	defer cancel()
	require.Error(t, table.Set(brief, []byte("denied"), nil, nil))
	_, err := w.root.Table("temp").Get(ctx, []byte("denied"), nil)
	require.ErrorIs(t, err, client.ErrNotFound)
}

func TestThriftLogin(t *testing.T) {
	w, ctx := newWorld(t, 1), t.Context()
	token, tokenHash, err := secrets.NewToken()
	require.NoError(t, err)
	passwordHash, err := secrets.HashPassword("secret")
	require.NoError(t, err)
	w.apply(t, grant("ada", "reader", "temp", ""), acl.Change{Do: acl.DoPassword, User: "ada", Hash: passwordHash},
		grant("shop", "writer", "te*", ""), acl.Change{Do: acl.DoAddToken, User: "shop", Hash: tokenHash})
	logged := w.listen()
	c := w.thrift(t, w.Replicas()[0], acl.Anonymous)
	put := func(table string) store.ErrorCode { return thrifttest.CodeOf(t, c.Put(ctx, table, nil, nil, nil, nil)) }

	require.Equal(t, store.ErrorCode_UNAUTHENTICATED, put("temp"))
	require.NoError(t, c.Login(ctx, &store.Credentials{User: new("ada"), Password: new("secret")}))
	require.Equal(t, store.ErrorCode_FORBIDDEN, put("temp"))
	require.NoError(t, c.Login(ctx, &store.Credentials{Token: &token}))
	require.Zero(t, put("temp"))
	err = c.Login(ctx, &store.Credentials{Token: new(token + "x")})
	require.Equal(t, store.ErrorCode_UNAUTHENTICATED, thrifttest.CodeOf(t, err))
	require.Zero(t, put("temp"), "the user stays")
	require.NotZero(t, put("test"), "a table of another model")

	var lines string
	for _, entry := range logged.AllEntries() {
		line, err := entry.String()
		require.NoError(t, err)
		lines += line
	}
	require.Regexp(t, `put.*127\.0\.0\.1.*anonymous`, lines)
}
