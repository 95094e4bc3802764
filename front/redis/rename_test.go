package redis

import (
	"fmt"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/test/gatetest"
	"github.com/arionkv/arion/test/skip"
)

func TestRenameAndCopyKeepExpiries(t *testing.T) {
	t.Parallel()
	s := start(t, gatetest.Options{Shards: 4, Envs: map[string]string{setting.DefaultTTLName: "3600"}})
	c := s.dial()
	c.script(`
		SET s v PXAT 4102444800123 -> +OK
		HSET h a 1 b 2 -> :2
		PEXPIREAT h 4102444800456 -> :1
		HEXPIRE h 600 FIELDS 1 a -> *[:1]
		HSET kept f v -> :1
		PERSIST kept -> :1
		HSET s2 old v -> :1
		RENAME s s2 -> +OK
		COPY h h2 DB 0 -> :1
		RENAMENX kept kept2 -> :1
		PEXPIRETIME s2 -> :4102444800123
		PEXPIRETIME h2 -> :4102444800456
		TTL kept2 -> :-1
		EXISTS s kept -> :0
		HLEN h2 -> :2
		HSET e a 1 b 2 -> :2
		HEXPIRE e 600 FIELDS 2 a b -> *[:1 :1]
		RENAME e e2 -> +OK`)
	s.pass(2 * time.Hour)
	c.script("GET s2 -> $v\nHGETALL h2 -> *[$b $2]\nHGETALL kept2 -> *[$f $v]\nEXISTS e2 -> :0")
}

func TestARenameThatFailsLosesNothing(t *testing.T) {
	t.Parallel()
	s := start(t, gatetest.Options{Shards: 2})
	c := s.dial()
	s.put("both", "", "string")
	s.put("both", "f", "field")
	for _, field := range strings.Fields(numbered(17, " f%d")) {
		require.Equal(t, ":1", c.do("HSET", "large", field, strings.Repeat("v", 1<<20)).String())
	}
	c.script(`
		MSET "" empty to old -> +OK
		HSET h f v -> :1
		RENAME h "" -> -ERR a hash with an empty key...
		RENAME both to -> -` + string(errStringAndFields) + `
		RENAME large to -> -ERR ...
		COPY h to DB 1 REPLACE -> -ERR COPY to another database...`)
	c.transaction(`DEL to, RENAME h ""`, "-"+errAborted+errUnnamed.Error())
	c.transaction(`RENAME none h, COPY h h2`, "*[-ERR no such key :1]")
	c.script("MGET \"\" to -> *[$empty $old]\nEXISTS h h2 both -> :3\nHLEN large -> :17")
}

func TestRenameAndCopyOfTheLargestHash(t *testing.T) {
	skip.IfShort(t)
	t.Parallel()
	const each = 10_000
	fields := 100_000
	if raceDetector { // which makes the largest copy outlast the server's timeout; the run without it has the full size
		fields = each
	}
	c, value := start(t, gatetest.Options{Shards: 2}).dial(), strings.Repeat("v", 30)
	from, to := strings.Repeat("f", 32), strings.Repeat("t", 32)
	for n := 0; n < fields; n += each {
		args := []string{"HSET", from}
		for i := range each {
			args = append(args, strconv.Itoa(n+i), value)
		}
		c.do(args...)
	}
	c.script(fmt.Sprintf(`
		EXPIREAT %[1]s 4102444800 -> :1
		COPY %[1]s %[2]s -> :1
		RENAME %[1]s %[2]s -> +OK
		EXISTS %[1]s -> :0
		HLEN %[2]s -> :%[3]d
		EXPIRETIME %[2]s -> :4102444800`, from, to, fields))
}
