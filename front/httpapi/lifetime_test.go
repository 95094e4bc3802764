package httpapi

import (
	"fmt"
	"net/http"
	"strconv"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/test/gatetest"
)

// siteWithDefaultTTL starts a node whose records live for an hour by default.
func siteWithDefaultTTL(t *testing.T) *site {
	return newSite(t, gatetest.Options{Envs: map[string]string{"default_ttl": "3600"}})
}

// hoursLeft returns a record's TTL in hours, rounded to the nearest. It is 0 for a permanent record.
func (s *site) hoursLeft(query string) int {
	seconds, _ := strconv.Atoi(s.ok("GET record?"+query, "").header.Get(ttlHeader))
	return (seconds + 1800) / 3600
}

func TestTTLNeverAndCreateTTL(t *testing.T) {
	s := siteWithDefaultTTL(t)
	operation := func(route, members string) func(string, string, string) {
		return func(sortKey, name, ttl string) {
			if ttl == never {
				ttl = strconv.Quote(ttl)
			}
			s.ok("POST "+route, fmt.Sprintf(`{"operations":[{"hash_key":"h","sort_key":%q,%q:%s,%s}]}`,
				sortKey, name, ttl, members))
		}
	}
	request := func(line string) func(string, string, string) {
		return func(sortKey, name, ttl string) { s.ok(line+"&sort_key="+sortKey+"&"+name+"="+ttl, "") }
	}
	for i, c := range []struct {
		hashKey string
		write   func(sortKey, name, ttl string)
		hasTTL  bool
	}{
		{"h", request("PUT record?hash_key=h"), true},
		{"", request("PUT record?hash_key="), true},
		{"h", request("POST record/increment?hash_key=h"), true},
		{"", request("POST record/increment?hash_key="), true},
		{"h", request("POST record/update?hash_key=h&set=n=1&create"), false},
		{"h", operation("batch", `"op":"put","value":""`), true},
		{"h", operation("batch", `"op":"increment"`), true},
		{"h", operation("transaction", `"op":"increment"`), true},
		{"h", operation("transaction", `"op":"update","set":"n = 1","create":true`), false},
	} {
		for ttl, want := range map[string]int{never: 0, "7200": 2} {
			sortKey := fmt.Sprint(i, ttl)
			record := "hash_key=" + c.hashKey + "&sort_key=" + sortKey
			c.write(sortKey, "create_ttl", ttl)
			c.write(sortKey, "create_ttl", "36000")
			require.Equal(t, want, s.hoursLeft(record), sortKey)
			if c.hasTTL {
				c.write(sortKey, "ttl", never)
				require.Zero(t, s.hoursLeft(record), sortKey)
			}
		}
	}
	require.Equal(t, "5", s.ok("POST records/a/n/increment?by=5&ttl=never", "").body[:1])
	for _, c := range []struct {
		ttl  string
		want int
	}{{"none", 1}, {never, 0}} {
		s.ok("PATCH records/a/n?ttl="+c.ttl, "")
		require.Equal(t, c.want, s.hoursLeft("hash_key=a&sort_key=n"))
	}
	s.ok("POST records/a/b/update", `{"set":"n = 1","create":true,"create_ttl":7200}`)
	require.Equal(t, 2, s.hoursLeft("hash_key=a&sort_key=b"))
	require.Contains(t, s.fails(errInvalid, "PUT records/a/b?ttl=5&create_ttl=5", ""), "not both")
	require.Contains(t, s.fails(errInvalid, "POST records/a/b/update?set=n=1&create_ttl=5", ""), "requires create")
}

func TestUpdatesAndFiltersOfTheExpiry(t *testing.T) {
	s := siteWithDefaultTTL(t)
	s.ok("PUT records/a/brief", `{"hours":2}`)
	s.ok("PUT records/a/lasting?ttl=never", `{"hours":3}`)
	s.ok("POST query/update", `{"hash_key":"a","where":"$expires is null","set":"$expires = now() + hours * 1h"}`)
	require.Equal(t, 1, s.hoursLeft("hash_key=a&sort_key=brief"))
	require.Equal(t, 3, s.hoursLeft("hash_key=a&sort_key=lasting"))

	gone := s.ok("POST records/a/brief/update", `{"set":"$expires = now()","if":"exists($expires)","return":true}`)
	require.Equal(t, http.StatusNoContent, gone.status)
	s.fails(errNoRecord, "GET records/a/brief", "")

	require.Contains(t, s.fails(errInvalid, "POST batch", `{"atomic":true,"operations":[
		{"op":"put","hash_key":"a","sort_key":"b","value":""},
		{"op":"delete","hash_key":"a","sort_key":"b","if":"$expires is null"}]}`), "use POST transaction")
	require.Contains(t, s.fails(errInvalid, "POST changes?where=exists($expires)", ""), "cannot use $expires")
}
