package redis

import (
	"fmt"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/replica/load"
	"github.com/arionkv/arion/replica/route"
	"github.com/arionkv/arion/test/gatetest"
)

// call runs an operation as the clients of other protocols do.
func (s *server) call(c *route.Call) *route.Call {
	c.Table = route.Named(gatetest.TableName)
	require.NoError(s.t, s.Router.Do(s.t.Context(), c))
	return c
}

func (s *server) put(hashKey, sortKey, value string) {
	s.call(&route.Call{Op: load.Put, Write: &kv.Put{Key: key.AppendStored(nil, []byte(hashKey), []byte(sortKey)), Value: []byte(value)}})
}

// records lists the table as "hash key/sort key=value@expiry in Unix seconds".
func (s *server) records() (all []string) {
	for _, r := range s.call(&route.Call{Op: load.Scan, Query: &kv.Range{Span: kv.Span{Upper: key.StoredEnd}}}).Rows {
		_, hashKey, sortKey, err := key.DecodeStored(r.Key)
		require.NoError(s.t, err)
		text := fmt.Sprintf("%s/%s=%s", hashKey, sortKey, r.Value)
		if r.Expire != 0 {
			text += fmt.Sprint("@", int64(r.Expire)+key.EpochUnix)
		}
		all = append(all, text)
	}
	return all
}

func TestOtherProtocolsSeePlainRecords(t *testing.T) {
	t.Parallel()
	s := start(t, gatetest.Options{})
	c := s.dial()
	c.script(`
		SET s v PXAT 4000000000500 -> +OK
		HSET h early 1 late 2 plain 3 -> :3
		HPEXPIREAT h 4000000001000 FIELDS 1 early -> *[:1]
		HPEXPIREAT h 4000000009000 FIELDS 1 late -> *[:1]
		PEXPIREAT h 4000000005499 -> :1
		HSET h new 4 -> :1
		EXPIRETIME s -> :4000000001
		EXPIRETIME h -> :4000000005`)
	s.put("h", "other", "5")
	s.call(&route.Call{Op: load.Incr, Write: &kv.Add{Key: key.AppendStored(nil, []byte("h"), []byte("plain")), Delta: 1, KeepExpire: true}})
	require.ElementsMatch(t, []string{
		"s/=v@4000000001", "h/early=1@4000000002", "h/late=2@4000000006", "h/plain=4@4000000006", "h/new=4@4000000006", "h/other=5@4000000006",
	}, s.records())

	c.script(`
		PERSIST h -> :1
		HPEXPIRETIME h FIELDS 4 early late plain other -> *[:4000000001000 :4000000009000 :-1 :-1]`)
	require.Subset(t, s.records(), []string{"h/late=2@4000000010", "h/plain=4", "h/other=5"})
}

func TestAKeyWithAStringAndFields(t *testing.T) {
	t.Parallel()
	s := start(t, gatetest.Options{})
	s.put("k", "", "string")
	s.put("k", "f", "field")
	s.put("", "unhashed", "v")
	s.dial().script(`
		TYPE k -> +string
		GET k -> $string
		HGETALL k -> *[$f $field]
		HGET k missing -> nil
		HGET k "" -> nil
		SET k other -> +OK
		HLEN k -> :1
		EXPIREAT k 4000000000 -> :1
		HSET k g 1 -> :1
		KEYS * -> *[$k]
		DEL k -> :1
		EXISTS k -> :0
		HSET k "" v -> -ERR a hash with an empty key or field name is not supported...
		HSET "" f v -> -ERR a hash with an empty key or field name is not supported...
		SET "" v -> +OK
		GET "" -> $v
		DBSIZE -> :1
		DEL "" -> :1`)
	require.Equal(t, []string{"/unhashed=v"}, s.records())
}

func TestKeysExpireWithTheFieldsWrittenLater(t *testing.T) {
	t.Parallel()
	s := start(t, gatetest.Options{})
	c := s.dial()
	c.script(`
		SET lock me NX PX 3600000 -> +OK
		HSET session a 1 -> :1
		EXPIRE session 3600 -> :1
		HSET session b 2 -> :1
		HINCRBY session c 3 -> :3
		HSET gone a 1 -> :1
		EXPIRE gone 3600 -> :1
		HDEL gone a -> :1
		HSET gone b 2 -> :1`)
	s.pass(30 * time.Minute)
	c.script(`
		SET lock you NX PX 3600000 -> nil
		HLEN session -> :3`)
	s.pass(31 * time.Minute)
	c.script(`
		KEYS * -> *[$gone]
		SET lock you NX PX 3600000 -> +OK
		HSET session d 4 -> :1
		TTL session -> :-1
		HGETALL session -> *[$d $4]`)
}

func TestTheDefaultTTLIsThatOfNewKeys(t *testing.T) {
	t.Parallel()
	s := start(t, gatetest.Options{Envs: map[string]string{setting.DefaultTTLName: "3600"}})
	c := s.dial()
	c.script(`
		SET s v -> +OK
		INCR n -> :1
		HSET h f v -> :1
		HSET kept f v -> :1
		HTTL h FIELDS 1 f -> *[:-1]
		PERSIST kept -> :1`)
	s.pass(61 * time.Minute)
	c.script(`KEYS * -> *[$kept]`)
}

func TestLimitsOfTheTable(t *testing.T) {
	t.Parallel()
	c := start(t, gatetest.Options{Envs: map[string]string{setting.MaxValueSize: "1KB"}}).dial()
	c.script(fmt.Sprintf(`
		SET k %[1]s -> +OK
		APPEND k x -> -ERR string exceeds maximum allowed size (replica.max_value_size)
		SETRANGE k 9223372036854775807 x -> -ERR string exceeds maximum allowed size...
		HSET h small v large %[1]sx -> -ERR string exceeds maximum allowed size...
		SET k %[2]s -> -ERR string exceeds maximum allowed size...
		MSET a 1 b %[1]sx c 3 -> -ERR string exceeds maximum allowed size...
		GET %[2]s -> -ERR a key may be at most 65534 bytes long
		STRLEN k -> :1024
		EXISTS h a b c -> :0`, strings.Repeat("x", 1<<10), strings.Repeat("x", 256<<10)))
}

func TestAFullDiskTakesDeletes(t *testing.T) {
	t.Parallel()
	start(t, gatetest.Options{DiskFull: true}).dial().script(`
		SET k v -> -OOM ...
		HINCRBY k f 1 -> -OOM ...
		MSET a 1 b 2 -> -OOM ...
		DEL k -> :0
		DEL a b -> :0
		EXPIRE k 1 -> :0
		GET k -> nil`)
}

// scanAll follows the cursor of a command, in which "cursor" stands for it.
func (c *conn) scanAll(between func(), args ...string) (found []string, pages int) {
	for cursor := ""; cursor != "0"; pages++ {
		r := c.do(strings.Fields(strings.Replace(strings.Join(args, " "), "cursor", max(cursor, "0"), 1))...)
		require.Len(c.t, r.items, 2, r)
		for _, item := range r.items[1].items {
			found = append(found, item.text)
		}
		cursor = r.items[0].text
		between()
	}
	return found, pages
}

func TestScanReturnsEachKeyOnce(t *testing.T) {
	t.Parallel()
	c := startRemote(t, gatetest.Options{Shards: 4}).dial()
	keys, mset, hset := []string{"wide"}, []string{"MSET"}, []string{"HSET", "wide"}
	for i := range 300 {
		keys, mset, hset = append(keys, fmt.Sprint("k", i)), append(mset, fmt.Sprint("k", i), "v"), append(hset, strconv.Itoa(i), "v")
	}
	require.Equal(t, "+OK", c.do(mset...).String())
	require.Equal(t, ":300", c.do(hset...).String())
	found, pages := c.scanAll(func() {}, "SCAN cursor")
	require.ElementsMatch(t, keys, found)
	require.InDelta(t, 30, pages, 3)
	found, _ = c.scanAll(func() {}, "SCAN cursor TYPE hash")
	require.Equal(t, []string{"wide"}, found)
	c.script(`
		DBSIZE -> :301
		SCAN 99999999 -> *[$0 *[]]
		SCAN x -> -ERR invalid cursor
		SCAN 0 COUNT 0 -> -ERR syntax error
		FLUSHDB ASYNC -> +OK
		DBSIZE -> :0`)
}

func TestHScanMissesNoField(t *testing.T) {
	t.Parallel()
	s := start(t, gatetest.Options{})
	c, hset := s.dial(), []string{"HSET", "h"}
	var fields []string
	for i := range 3 * minPageFields {
		fields = append(fields, fmt.Sprintf("a-long-common-prefix-%04d", i))
		hset = append(hset, fields[i], "v")
	}
	c.do(hset...)
	found, pages := c.scanAll(func() {}, "HSCAN h cursor NOVALUES")
	require.Equal(t, fields, found)
	require.Equal(t, 3, pages)

	forgotten := false
	found, _ = c.scanAll(func() {
		if !forgotten { // as after a restart
			s.front.cursors.mu.Lock()
			defer s.front.cursors.mu.Unlock()
			s.front.cursors.recent, forgotten = nil, true
		}
	}, "HSCAN h cursor NOVALUES")
	require.Equal(t, fields, found[minPageFields:])
}

func TestHScanGoesOnAtAnyServer(t *testing.T) {
	t.Parallel()
	servers := []*server{start(t, gatetest.Options{}), start(t, gatetest.Options{}), start(t, gatetest.Options{})}
	var addresses, fields, found []string
	for _, s := range servers {
		s.front.o.Self, s.front.o.Peers = s.Listen(s.port, gatetest.Server), func() []string { return addresses }
		addresses = append(addresses, s.front.o.Self)
	}
	hset := []string{"HSET", "h"}
	for i := range 5 * minPageFields {
		fields = append(fields, fmt.Sprintf("a-long-common-prefix-%04d", i))
		hset = append(hset, fields[i], "v")
	}
	var conns []*conn
	for _, s := range servers { // each has the same hash, as if they were one cluster
		conns = append(conns, s.dial())
		conns[len(conns)-1].do(hset...)
	}
	cursor := "0"
	for page := range 5 {
		r := conns[page%len(conns)].do("HSCAN", "h", cursor, "NOVALUES")
		for _, item := range r.items[1].items {
			found = append(found, item.text)
		}
		cursor = r.items[0].text
		_, err := strconv.ParseUint(cursor, 10, cursorBits)
		require.NoError(t, err)
	}
	require.Equal(t, "0", cursor)
	require.Equal(t, fields, found)
}

func TestScanEndsForAUserWithAPartOfTheTable(t *testing.T) {
	t.Parallel()
	s := start(t, gatetest.Options{Rules: `{"users": {"cy": {"grants": [{"role": "reader", "tables": "t", "part": "cy:*"}]}}}`})
	root, pages := s.dialAs("root"), 0
	root.script("MSET cy:1 v cy:2 v cy:3 v a v b v c v d v -> +OK")
	found, _ := s.dialAs("cy").scanAll(func() {
		pages++
		require.Less(t, pages, 10)
	}, "SCAN cursor COUNT 1")
	require.ElementsMatch(t, []string{"cy:1", "cy:2", "cy:3"}, found)
}
