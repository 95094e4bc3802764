package gate

import (
	"testing"
	"time"

	"github.com/sirupsen/logrus"
	"github.com/sirupsen/logrus/hooks/test"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/auth/acl"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/ops"
	"github.com/arionkv/arion/replica/load"
	"github.com/arionkv/arion/replica/shard"
	"github.com/arionkv/arion/replica/table"
)

func TestStages(t *testing.T) {
	begin := time.Unix(1000, 0)
	at := func(ms int) time.Time { return begin.Add(time.Duration(ms) * time.Millisecond) }
	names := func(p *Pass) map[string]time.Duration {
		out := map[string]time.Duration{}
		for _, s := range p.stages(at(100)) {
			if s.Took > 0 {
				out[s.Name] = s.Took / time.Millisecond
			}
		}
		return out
	}
	write := &Pass{Request: Request{Op: load.Put}, begin: begin, admitted: at(5),
		trace: shard.Trace{Proposed: at(15), Applying: at(45), Stored: at(90)}}
	require.Equal(t, map[string]time.Duration{
		"held": 5, "queue": 10, "raft": 30, "apply": 45, "reply": 10}, names(write))
	refused := &Pass{Request: Request{Op: load.Put}, begin: begin}
	require.Equal(t, map[string]time.Duration{"reply": 100}, names(refused), "answered without the log")
	scan := &Pass{Request: Request{Op: load.Scan}, begin: begin, barrier: at(20), started: at(30)}
	require.Equal(t, map[string]time.Duration{
		"barrier": 20, "queue": 10, "engine": 70}, names(scan))
}

// silent is a caller that only tells who it is.
type silent struct{ Caller }

func (silent) Peer() string { return "somebody" }

func TestSlowRequest(t *testing.T) {
	begin := time.Unix(1000, 0)
	c := &Pass{
		Request: Request{Op: load.Get, Table: 2, Partition: 3}, caller: silent{}, operands: operands{key: key.AppendStored(nil, []byte("user\x01"), nil)},
		table: &table.Table{}, begin: begin, gate: &Gate{},
	}
	c.table.Settings.SlowQuery = 100 * time.Millisecond
	require.Nil(t, c.describeIfSlow(begin.Add(99*time.Millisecond)))
	require.Equal(t, &ops.SlowRequest{
		User: acl.Anonymous, UnixMS: 1000_101, Partition: 3, Request: load.Get.String(), HashKey: `user\x01`,
		Client: "somebody", TookMS: 101, Stages: "engine 101",
	}, c.describeIfSlow(begin.Add(101*time.Millisecond)))
	c.key = nil
	require.Empty(t, c.describeIfSlow(begin.Add(time.Second)).HashKey)
}

// TestAudit: a line for each request that the table wants one for, without the value.
func TestAudit(t *testing.T) {
	log, written := test.NewNullLogger()
	p := &Pass{
		Request: Request{Op: load.Get}, caller: silent{}, operands: operands{key: key.AppendStored(nil, []byte("user\x01"), nil)}, table: &table.Table{Name: "temp"},
		gate: &Gate{log: logrus.NewEntry(log)},
	}
	p.audit(nil)
	p.table.Settings.Audit = setting.AuditWrites
	p.audit(nil)
	require.Empty(t, written.AllEntries())
	p.Op = load.Put
	p.audit(kv.ErrForbidden)
	require.Equal(t, logrus.Fields{"component": "audit", "user": acl.Anonymous, "remote": "somebody", "request": "put", "table": "temp",
		"hash_key": `user\x01`, "outcome": kv.ErrForbidden.Error()}, written.LastEntry().Data)
	p.Op, p.table.Settings.Audit = load.Get, setting.AuditAll
	p.audit(nil)
	require.Equal(t, "done", written.LastEntry().Data["outcome"])

	p.operands = operands{query: &kv.Select{Slots: key.AllSlots, Choice: kv.Choice{Index: "named"}}}
	p.audit(kv.ErrForbidden)
	require.Equal(t, "named", written.LastEntry().Data["index"])
	p.query, p.lastRead.index = &kv.Select{Slots: key.AllSlots}, "chosen"
	p.audit(nil)
	require.Equal(t, "chosen", written.LastEntry().Data["index"])
}

func TestSlowLog(t *testing.T) {
	var l slowLog
	require.Empty(t, l.newestFirst())
	for i := range slowKept + 10 {
		l.add(ops.SlowRequest{UnixMS: int64(i)})
	}
	all := l.newestFirst()
	require.Len(t, all, slowKept)
	require.EqualValues(t, slowKept+9, all[0].UnixMS)
	require.EqualValues(t, 10, all[slowKept-1].UnixMS)
}

func TestQueryCountsAsOneCall(t *testing.T) {
	q := &kv.Select{Slots: key.AllSlots, Choice: kv.Choice{MayScan: true, Settled: true}}
	require.True(t, beginsQuery(q), "a scanner's first page")
	q.Positions.From = []byte("k")
	require.False(t, beginsQuery(q))
	q.Positions.From, q.Slots.From = nil, 0x8000
	require.False(t, beginsQuery(q))
	q.Turn = kv.TurnFirst
	require.True(t, beginsQuery(q))
}
