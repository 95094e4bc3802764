package httpapi

import (
	"bufio"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/test/gatetest"
)

func inQuery(hashKey, sortKey string) string {
	return "record?" + url.Values{"hash_key": {hashKey}, "sort_key": {sortKey}}.Encode()
}

func TestNoBytesAreInterpreted(t *testing.T) {
	s := newSite(t, gatetest.Options{Shards: 2})
	var every []byte
	for b := range 256 {
		every = append(every, byte(b))
	}
	odd := []string{"", ".", "..", "-", "--help", "hex:41", "a/b", "a+b c", "%41", "increment", "?x=1&y#z", "\r\n", string(every)}
	for _, k := range odd {
		s.ok("PUT "+inQuery(k, k), k, "Content-Type", "application/x-www-form-urlencoded")
	}
	for _, k := range odd {
		require.Equal(t, k, s.ok("GET "+inQuery(k, k), "").body)
		if k != "" {
			require.Equal(t, k, s.ok("GET records/"+url.PathEscape(k)+"/"+url.PathEscape(k), "").body)
		}
	}
	require.JSONEq(t, fmt.Sprintf(`{"count": %d}`, len(odd)), s.ok("GET count", "").body)
}

// curl sends bytes such as these unescaped, which Go's client never does.
func TestEscapedSlashBesideAnUnescapedByte(t *testing.T) {
	s := newSite(t, gatetest.Options{})
	s.ok("PUT "+inQuery("é/a", "b"), "right")
	u, err := url.Parse(s.table)
	require.NoError(t, err)
	conn, err := net.Dial("tcp", u.Host)
	require.NoError(t, err)
	defer func() { require.NoError(t, conn.Close()) }()
	_, err = fmt.Fprintf(conn, "GET %srecords/é%%2Fa/b HTTP/1.1\r\nHost: x\r\n\r\n", u.Path)
	require.NoError(t, err)
	reply, err := http.ReadResponse(bufio.NewReader(conn), nil)
	require.NoError(t, err)
	require.NoError(t, reply.Body.Close())
	require.Equal(t, http.StatusOK, reply.StatusCode)
}

func TestDeleteAndHead(t *testing.T) {
	s := newSite(t, gatetest.Options{})
	s.ok("PUT records/a/b", "value")
	head := s.ok("HEAD records/a/b", "")
	require.Equal(t, "5", head.header.Get("Content-Length"))
	require.Equal(t, "application/octet-stream", head.header.Get("Content-Type"))
	s.ok("DELETE records/a/b", "")
	s.ok("DELETE records/a/b", "")
	s.fails(errNoRecord, "GET records/a/b", "")
}

func TestBadRequestsChangeNothing(t *testing.T) {
	s := newSite(t, gatetest.Options{})
	s.ok("PUT "+inQuery("a", ""), "kept")
	s.ok("PUT records/a/b", "kept")
	for _, tc := range []struct {
		want       failure
		line, says string
		body       string
		headers    []string
	}{
		{want: errInvalid, line: "DELETE records/a/", says: "empty segment"}, // what a client makes of the sort key "."
		{want: errInvalid, line: "DELETE records//b", says: "empty segment"},
		{want: errInvalid, line: "DELETE records/a", says: "all=true"},
		{want: errInvalid, line: "DELETE records", says: "requires a hash_key"},
		{want: errMethod, line: "DELETE count", says: "supports GET"},
		{want: errInvalid, line: "DELETE record?hash_key=a", says: "sort_key is missing"},
		{want: errInvalid, line: "DELETE records/a/b?sort_key=c", says: "both"},
		{want: errInvalid, line: "DELETE records/a/b", body: "{}", says: "no body"},
		{want: errNoResource, line: "PUT records/a/b/c", says: "%2F"},
		{want: errInvalid, line: "PUT records/a/b?tll=5", says: `"tll"`},
		{want: errInvalid, line: "PUT records/a/b?ttl=0", says: "ttl must be"},
		{want: errInvalid, line: "PUT records/a/b?ttl=", says: "ttl must be"},
		{want: errInvalid, line: "PUT records/a/b?ttl=1h", says: "ttl must be"},
		{want: errInvalid, line: "PUT records/a/b?ttl=1790000000", says: "ttl must be"}, // a time instead of a duration
		{want: errInvalid, line: "PUT records/a/b?ttl=1&ttl=2", says: "2 times"},
		{want: errInvalid, line: "PUT record?hash_key=a;sort_key=b", says: "malformed"},
		{want: errInvalid, line: "PATCH records/a/b", says: "ttl=none"},
		{want: errInvalid, line: "POST records/a/c/increment", body: "by=5", says: "no body"},
		{want: errInvalid, line: "POST records/a/c/increment", headers: []string{"If-Match", "*"}, says: "condition"},
		{want: errInvalid, line: "PUT records/a/b", headers: []string{"If-Match", ""}, says: "If-Match"},
		{want: errInvalid, line: "PUT records/a/b", headers: []string{"If-Match", `"1", "2"`}, says: "a single ETag"},
		{want: errInvalid, line: "PUT records/a/b", headers: []string{"If-None-Match", `"1"`}, says: "If-None-Match"},
		{want: errInvalid, line: "PUT records/a/b", headers: []string{"If-Unmodified-Since", "yesterday"}, says: "If-Match"},
		{want: errInvalid, line: "PUT " + inQuery("", "b"), headers: []string{"If-Match", "*"}, says: "not empty"},
		{want: errInvalid, line: "PUT records/a/b", body: "x", headers: []string{"Content-Range", "bytes 0-0/4"},
			says: "in full"},
		{want: errEncoding, line: "PUT records/a/b", body: "x", headers: []string{"Content-Encoding", "gzip"}, says: "gzip"},
		{want: errTooLarge, line: "PUT records/a/b", body: strings.Repeat("x", 1<<20+1), says: "replica.max_value_size"},
	} {
		assert.Contains(t, s.fails(tc.want, tc.line, tc.body, tc.headers...), tc.says, tc.line)
	}
	require.Equal(t, "kept", s.ok("GET records/a/b", "").body)
	require.JSONEq(t, `{"count": 2}`, s.ok("GET count", "").body)
}

func TestConditionalRequests(t *testing.T) {
	s := newSite(t, gatetest.Options{})
	s.fails(errPrecondition, "PUT records/a/b", "", "If-Match", "*")
	s.fails(errPrecondition, "PUT records/a/b", "", "If-Match", `"0"`)
	first := s.ok("PUT records/a/b", "1", "If-None-Match", "*").header.Get("ETag")
	s.fails(errPrecondition, "PUT records/a/b", "", "If-None-Match", "*")
	require.Equal(t, first, s.ok("GET records/a/b", "").header.Get("ETag"))
	require.Equal(t, http.StatusNotModified, s.do("GET records/a/b", "", "If-None-Match", `"0", W/`+first).status)

	second := s.ok("PUT records/a/b", "2", "If-Match", first).header.Get("ETag")
	for _, line := range []string{"GET records/a/b", "PUT records/a/b", "PATCH records/a/b?ttl=5", "DELETE records/a/b"} {
		s.fails(errPrecondition, line, "", "If-Match", first)
	}
	require.Equal(t, "2", s.ok("GET records/a/b", "", "If-None-Match", first).body)
	s.ok("DELETE records/a/b", "", "If-Match", second)
	s.fails(errNoRecord, "GET records/a/b", "")
}

// Two writers with the same ETag could both pass If-Match for a value that only one of them wrote.
func TestConcurrentCallersAreServedAndGetETagsOfTheirOwn(t *testing.T) {
	const callers = 200
	s := newSite(t, gatetest.Options{})
	var (
		running sync.WaitGroup
		etags   sync.Map
	)
	for i := range callers {
		running.Go(func() {
			a := s.do("PUT records/a/b", strconv.Itoa(i))
			assert.Equal(t, http.StatusNoContent, a.status, a.body)
			_, shared := etags.LoadOrStore(a.header.Get("ETag"), i)
			assert.False(t, shared)
			assert.Equal(t, http.StatusOK, s.do("POST records/a/n/increment", "").status)
		})
	}
	running.Wait()
	require.Equal(t, strconv.Itoa(callers), s.ok("GET records/a/n", "").body)
}

func TestExpiryIsNeverEarly(t *testing.T) {
	for _, fraction := range []time.Duration{0, time.Millisecond, 999 * time.Millisecond} {
		now := time.Unix(key.EpochUnix+1000, 0).Add(fraction)
		r := request{Handler: &Handler{now: func() time.Time { return now }}}
		life, err := r.lifetimeOf(params{"ttl": "60"})
		require.NoError(t, err)
		require.EqualValues(t, 1061, life.expire)
	}
}

func TestTTLs(t *testing.T) {
	var skew atomic.Int64
	s := newSite(t, gatetest.Options{Skew: func() time.Duration { return time.Duration(skew.Load()) }})
	ttl := func(path string) int {
		n, _ := strconv.Atoi(s.ok("GET "+path, "").header.Get(ttlHeader))
		return n
	}
	s.ok("PUT records/a/b?ttl=1000", "v")
	require.InDelta(t, 970, ttl("records/a/b"), 30)
	s.ok("PATCH records/a/b?ttl=5000", "")
	require.InDelta(t, 4970, ttl("records/a/b"), 30)
	s.ok("PATCH records/a/b?ttl=none", "")
	require.Empty(t, s.ok("GET records/a/b", "").header.Values(ttlHeader))
	s.fails(errNoRecord, "PATCH records/a/none?ttl=5", "")

	s.ok("POST records/a/n/increment?ttl=100", "")
	s.ok("POST records/a/n/increment", "")
	require.InDelta(t, 70, ttl("records/a/n"), 30, "an increment keeps the TTL")
	skew.Store(int64(102 * time.Second))
	s.fails(errNoRecord, "GET records/a/n", "")
	require.Equal(t, "v", s.ok("GET records/a/b", "").body)
}

func TestIncrement(t *testing.T) {
	s := newSite(t, gatetest.Options{})
	require.Equal(t, "-5\n", s.ok("POST records/a/n/increment?by=-5", "").body)
	require.Equal(t, "-4\n", s.ok("POST record/increment?hash_key=a&sort_key=n", "").body)
	s.fails(errNotANumber, "POST records/a/n/increment?by=-9223372036854775808", "")
	s.ok("PUT records/a/text", "x")
	s.fails(errNotANumber, "POST records/a/text/increment", "")
}

func TestKeysThatAProxyHasRewrittenAreRefused(t *testing.T) {
	s := newSite(t, gatetest.Options{})
	const check = "e8b7be43.d6bc1d24" // of "a" and "x/../b"
	s.ok("PUT records/a/x%2F..%2Fb", "right", keyCheckHeader, check)
	require.Equal(t, "right", s.ok("GET "+inQuery("a", "x/../b"), "", keyCheckHeader, check).body)
	s.fails(errInvalid, "PUT records/a/b", "wrong", keyCheckHeader, check)
	s.fails(errInvalid, "DELETE records/a?all=true", "", keyCheckHeader, check)
	s.fails(errNoRecord, "GET records/a/b", "")
	s.ok("DELETE records/a?all=true", "", keyCheckHeader, check[:8])
}
