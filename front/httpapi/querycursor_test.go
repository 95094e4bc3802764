package httpapi

import (
	"encoding/base64"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/replica/route"
	"github.com/arionkv/arion/test/gatetest"
)

// keyedMetas tells a key that a test can change.
type keyedMetas struct {
	*gatetest.Links
	key atomic.Int32
}

func (m *keyedMetas) Tables() ([]*route.Description, error) {
	return []*route.Description{{ID: gatetest.Table, Name: gatetest.TableName}}, nil
}

func (m *keyedMetas) Routes(string) (route.Routes, error) {
	return route.Routes{RouteID: gatetest.Table, SealKey: fmt.Append(nil, m.key.Load())}, nil
}

// siteOfEmails has four shards that one request reads, and records whose index is in the order of their field n.
func siteOfEmails(t *testing.T, peers route.Peers, records int) *site {
	envs := map[string]string{setting.RecordIndexesName: `[{"name":"email","paths":["email"]}]`}
	s := newSite(t, gatetest.Options{Shards: 4, Peers: peers, Envs: envs, KeepsLeases: true})
	var waits []func() *route.Call
	for i := range records {
		value := fmt.Sprintf(`{"email":"secret%04d","n":%[1]d}`, i)
		waits = append(waits, s.Begin(gatetest.PutCall("", fmt.Sprint(i), value)))
	}
	for _, wait := range waits {
		require.NoError(t, wait().Err)
	}
	s.Await("the index is built", func() bool {
		return decoded[countJSON](t, s.do("GET query/count?index=email", "")).Count == records
	})
	return s
}

func TestCursorKeepsItsProgressUnderTheMetaServersKey(t *testing.T) {
	metas := &keyedMetas{Links: gatetest.NewLinks(t)}
	s := siteOfEmails(t, metas, 600)
	read := func(cursor string) answer {
		line := withParams("GET query", "index", "email", "where", "n in (300, 599)", "limit", "1", "cursor", cursor)
		return s.ok(line, "")
	}
	cursor := decoded[page](t, read("")).Cursor
	plain, err := base64.RawURLEncoding.DecodeString(cursor)
	require.NoError(t, err)
	require.NotContains(t, strings.Replace(string(plain), "secret0300", "", 1), "secret")
	require.NotEqual(t, cursor, decoded[page](t, read("")).Cursor, "a sealed part has a random nonce")
	require.Contains(t, read(cursor).body, "secret0599")

	metas.key.Add(1)
	require.Equal(t, "0", string(s.Router.SealKey(t.Context(), gatetest.Table, false)), "the query has fetched it")
	require.Equal(t, "1", string(s.Router.SealKey(t.Context(), gatetest.Table, true)))
	require.Contains(t, read(cursor).body, "secret0599", "a cursor outlasts its key")
}

func TestQueryByAnIndexSendsOneRequestToAServer(t *testing.T) {
	s := siteOfEmails(t, nil, 40)
	s.Set(setting.AuditName, "all")
	require.Len(t, decoded[page](t, s.ok("GET query?index=email&limit=20", "")).Records, 20)
	require.Len(t, s.AuditLines(), 1)
}

func TestChangesByFilterReachRecordsWithoutAHashKey(t *testing.T) {
	s := newSite(t, gatetest.Options{Shards: 4})
	for i := range 8 {
		s.ok("PUT "+inQuery("", fmt.Sprint(i)), fmt.Sprintf(`{"n":%d}`, i))
	}
	raise := `{"scan": true, "where": "n >= 2", "set": "n += 10"}`
	for range 2 {
		a := s.ok("POST query/update", raise, idempotencyHeader, "once")
		require.EqualValues(t, 6, decoded[tallyJSON](t, a).Changed)
	}
	s.ok("POST query/delete", `{"scan": true, "where": "n between 12 and 16"}`)
	require.ElementsMatch(t, []string{"/0", "/1", "/7"}, s.keys("records?limit=100"))
}
