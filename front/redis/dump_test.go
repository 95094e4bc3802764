package redis

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/redis/rdb"
	"github.com/arionkv/arion/test/gatetest"
)

// farMS is an expiry in the year 2100.
const farMS = "4102444800123"

// fillRedis gives a real server keys of all types, in each encoding that it has for them. It returns their types.
func fillRedis(c *conn) map[string]string {
	random := rand.New(rand.NewPCG(1, 2))
	values := []string{"", "0", "12", "13", "127", "128", "-1", "-4096", "4095", "32768", "-8388609", "2147483648", "-9223372036854775808", "007", "1.5"}
	for _, size := range []int{63, 64, 125, 126, 300, 4095, 4096, 16377, 16378, 16379, 70_000} {
		noise := make([]byte, size)
		for i := range noise {
			noise[i] = byte(random.Uint32())
		}
		values = append(values, string(noise), strings.Repeat("abc", size)[:size])
	}
	c.do("CONFIG", "SET", "maxmemory-policy", "allkeys-lru")
	for _, longest := range []string{"100000", "1"} { // that a compact hash takes
		require.Equal(c.t, "+OK", c.do("CONFIG", "SET", "hash-max-ziplist-value", longest).String())
		for i, v := range values {
			c.do("SET", fmt.Sprint("string", i), v)
			for _, key := range []string{"hash", "expiring", "fields"} {
				c.do("HSET", key+longest, strconv.Itoa(i), v)
			}
			c.do("RPUSH", "list", v)
			c.do("SADD", "set", v)
			c.do("ZADD", "zset", "1.5", v)
			c.do("ARINSERT", "array", v)
			c.do("XADD", "stream", "*", "f", v)
		}
		c.do("PEXPIREAT", "expiring"+longest, farMS)
		c.do("HPEXPIREAT", "fields"+longest, farMS, "FIELDS", "2", "1", "20")
		c.do("HPEXPIREAT", "fields"+longest, "4000000000007", "FIELDS", "1", "3")
	}
	for line := range strings.Lines(`PEXPIREAT string3 ` + farMS + `
		SADD integers 1 2
		SADD few a b
		ZADD ranks 1 a
		XGROUP CREATE stream group 0
		XREADGROUP GROUP group reader COUNT 2 STREAMS stream >
		XADD stream IDMP producer message * f v
		VADD vectors VALUES 2 1 2 element`) {
		c.do(strings.Fields(line)...) // an older server refuses some
	}
	c.do("FUNCTION", "LOAD", "#!lua name=library\nredis.register_function('f', function() return 1 end)")
	types := map[string]string{}
	for _, key := range c.do("KEYS", "*").items {
		types[key.text] = c.do("TYPE", key.text).text
	}
	return types
}

// heldBy returns the values and expiries that a server has for the fields of a hash, or for a string.
func heldBy(c *conn, key string) map[string]string {
	if value := c.do("GET", key); value.kind == '$' {
		return map[string]string{"": value.text + "@0"}
	}
	all, pairs := map[string]string{}, c.do("HGETALL", key).items
	for i := 0; i < len(pairs); i += 2 {
		expiry := "0"
		if r := c.do("HPEXPIRETIME", key, "FIELDS", "1", pairs[i].text); r.kind == '*' && r.items[0].text != "-1" {
			expiry = r.items[0].text
		}
		all[pairs[i].text] = pairs[i+1].text + "@" + expiry
	}
	return all
}

func TestTheFileOfRedisIsReadAsRedisHoldsIt(t *testing.T) {
	socket, _ := startRedis(t)
	c := dial(t, "unix", socket)
	want, got := fillRedis(c), map[string]string{}
	require.Equal(t, "+OK", c.do("SAVE").String())
	file, err := os.Open(filepath.Join(filepath.Dir(socket), "dump.rdb"))
	require.NoError(t, err)
	defer file.Close()
	r, err := rdb.NewReader(file)
	require.NoError(t, err)
	for k, err := r.Next(); !errors.Is(err, io.EOF); k, err = r.Next() {
		require.NoError(t, err)
		name, fields := string(k.Name), map[string]string{}
		got[name] = string(k.Type)
		for f, err := r.Field(); !errors.Is(err, io.EOF); f, err = r.Field() {
			require.NoError(t, err)
			fields[string(f.Name)] = fmt.Sprintf("%s@%d", f.Value, f.ExpiryMS)
		}
		require.Equal(t, heldBy(c, name), fields, name)
		require.Equal(t, c.do("TTL", name).text != "-1", strconv.FormatInt(k.ExpiryMS, 10) == farMS, name)
	}
	require.Equal(t, want, got)
	require.False(t, r.Trailing())
}

func TestWhatRedisDumpsIsRestored(t *testing.T) {
	socket, _ := startRedis(t)
	source, target := dial(t, "unix", socket), start(t, gatetest.Options{}).dial()
	for key, is := range fillRedis(source) {
		ttl := strings.TrimPrefix(source.do("PTTL", key).text, "-1")
		r := target.do("RESTORE", key, cmp.Or(ttl, "0"), source.do("DUMP", key).text)
		if is != "string" && is != "hash" {
			require.Equal(t,
				"-ERR a key of type "+is+" is not supported by Arion, which supports only strings and hashes", r.String())
			continue
		}
		require.Equal(t, "+OK", r.String(), key)
		require.Equal(t, heldBy(source, key), heldBy(target, key), key)
		require.Equal(t, ttl == "", target.do("TTL", key).text == "-1", key)
	}
}
