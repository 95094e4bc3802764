package redis

import (
	"encoding/binary"
	"fmt"
	"hash/crc64"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/test/gatetest"
)

// sealDump adds the version and the checksum to an encoded value.
func sealDump(value []byte) string {
	value = append(value, 9, 0)
	return string(binary.LittleEndian.AppendUint64(value, ^crc64.Update(^uint64(0), crc64.MakeTable(0x95ac9329ac4bc9b5), value)))
}

// dumpOf is the dump of one string, or of a hash with names and values.
func dumpOf(texts ...string) string {
	b := []byte{0}
	if len(texts) != 1 {
		b = binary.BigEndian.AppendUint32([]byte{4, 0x80}, uint32(len(texts)/2))
	}
	for _, text := range texts {
		b = append(binary.BigEndian.AppendUint32(append(b, 0x80), uint32(len(text))), text...)
	}
	return sealDump(b)
}

func (c *conn) restore(want, key, ttl, payload string, options ...string) {
	c.t.Helper()
	got := c.do(append([]string{"RESTORE", key, ttl, payload}, options...)...).String()
	require.Equal(c.t, want, got[:min(len(got), len(want))], got)
}

func TestRestoreReplacesOnlyOnRequest(t *testing.T) {
	t.Parallel()
	c := startRemote(t, gatetest.Options{}).dial()
	text, hash := dumpOf("v"), dumpOf("a", "1", "b", "2")
	c.restore("+OK", "s", "0", text, "IDLETIME", "5")
	c.restore("+OK", "h", farMS, hash, "ABSTTL")
	for _, key := range []string{"s", "h"} {
		c.restore("-BUSYKEY", key, "0", dumpOf("w"))
		c.restore("-BUSYKEY", key, "0", dumpOf("c", "3"))
	}
	c.script(`
		GET s -> $v
		TTL s -> :-1
		HGETALL h -> *[$a $1 $b $2]
		PEXPIRETIME h -> :` + farMS)
	c.restore("+OK", "s", "100000000", hash, "replace")
	c.restore("+OK", "h", "0", dumpOf("c", "3"), "REPLACE")
	c.script(`
		HGETALL s -> *[$a $1 $b $2]
		EXPIRE s 5 NX -> :0
		HGETALL h -> *[$c $3]
		TTL h -> :-1`)
	c.restore("+OK", "s", "1", text, "REPLACE", "ABSTTL")
	c.restore("+OK", "h", "1", hash, "REPLACE", "ABSTTL")
	c.script("EXISTS s h -> :0")
}

func TestARefusedRestoreKeepsTheOldKey(t *testing.T) {
	t.Parallel()
	c := start(t, gatetest.Options{Envs: map[string]string{setting.MaxValueSize: "1KB"}}).dial()
	c.script("HSET k old 1 -> :1")
	long := strings.Repeat("v", 1025)
	for payload, want := range map[string]string{
		"":                               "-ERR DUMP payload version or checksum are wrong",
		"\x01" + dumpOf("v")[1:]:         "-ERR DUMP payload version or checksum are wrong",
		sealDump([]byte("\x00\x05ab")):   "-ERR Bad data format: at byte 2: unexpected end of data",
		sealDump([]byte("\x02\x01\x00")): "-ERR a key of type set is not supported",
		dumpOf():                         "-ERR Bad data format",
		dumpOf(long):                     "-ERR string exceeds maximum allowed size",
		dumpOf("a", "1", "b", long):      "-ERR string exceeds maximum allowed size",
		dumpOf("a", "1", "", "2"):        "-ERR a hash with an empty key or field name",
	} {
		c.restore(want, "k", "0", payload, "REPLACE")
	}
	c.restore("-ERR Invalid TTL", "k", "-1", dumpOf("v"), "REPLACE")
	c.restore("-"+errInteger, "k", "", dumpOf("v"), "REPLACE")
	c.restore("-ERR Invalid FREQ", "k", "0", dumpOf("v"), "REPLACE", "FREQ", "256")
	c.restore("-"+errSyntax, "k", "0", dumpOf("v"), "REPLACE", "FREQ", "1", "IDLETIME", "1")
	c.script("HGETALL k -> *[$old $1]")
}

func TestAHashLargerThanARequestIsRestoredInParts(t *testing.T) {
	t.Parallel()
	c := start(t, gatetest.Options{Envs: map[string]string{setting.MaxValueSize: "1KB"}}).dial()
	var texts []string
	for i := range 3000 {
		texts = append(texts, fmt.Sprint(i), fmt.Sprintf("%0100d", i))
	}
	c.restore("+OK", "h", farMS, dumpOf(texts...), "ABSTTL")
	c.restore("+OK", "expired", "1", dumpOf(texts...), "ABSTTL")
	c.restore("-BUSYKEY", "h", "0", dumpOf(append(texts, "more", "v")...))
	c.script(`
		HLEN h -> :3000
		HGET h 2999 -> $` + texts[len(texts)-1] + `
		PEXPIRETIME h -> :` + farMS + `
		EXISTS expired -> :0`)
}
