package wire

import (
	"encoding/base64"
	"encoding/binary"
	"errors"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/aerospike"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/test/cluster"
	"github.com/arionkv/arion/test/skip"
)

const counterModule = `
function bump(r)
  r.n = (r.n or 0) + 1
  if aerospike:exists(r) then aerospike:update(r) else aerospike:create(r) end
end
function regret(r) bump(r) error("no") end
function sum(s) return s:map(function(r) return r.n end):reduce(function(a, b) return a + b end) end`

// await repeats a command in text until its answer has a part.
func await(c *cluster.Cluster, conn *Aerospike, command, part string) {
	c.Eventually(command+" answers "+part, func() error {
		if answer := conn.Ask(command); !strings.Contains(answer, part) {
			return errors.New(answer)
		}
		return nil
	})
}

// function calls one of counterModule.
func (c *Aerospike) function(name string, m aerospike.Message, fields []byte) []aerospike.Message {
	fields = aerospike.AppendField(fields, aerospike.FieldModule, []byte("counter"))
	fields, m.FieldCount = aerospike.Fields(aerospike.AppendField(fields, aerospike.FieldFunction, []byte(name))).Without()
	return c.Call(m, fields, nil)
}

func queryFields(id uint64) []byte {
	fields := aerospike.AppendField(nil, aerospike.FieldNamespace, []byte("test"))
	fields = aerospike.AppendField(fields, aerospike.FieldSet, []byte("few"))
	return aerospike.AppendField(fields, aerospike.FieldQueryID, binary.BigEndian.AppendUint64(nil, id))
}

const (
	jobRecords = 600 // records that jobs write to
)

var patientWrite = aerospike.Message{Info2: aerospike.Info2Write, Timeout: 10_000}

// functionTest is a cluster with counterModule. An election may come at any time, and leaves the outcome of
// writes unknown. So what the servers report as failed is repeated, and what they report as done must be exact.
type functionTest struct {
	*cluster.Cluster
	t       *testing.T
	conns   []*Aerospike
	queryID uint64 // the last one used
}

func TestFunctions(t *testing.T) {
	skip.IfShort(t)
	c, _ := startBins(t, 3, 4)
	f := functionTest{Cluster: c, t: t, conns: dialAll(t, c)}
	await(c, f.conns[0], "udf-put:filename=counter.lua;content="+base64.StdEncoding.EncodeToString([]byte(counterModule)), "ok")
	for _, conn := range f.conns {
		await(c, conn, "udf-list", "filename=counter.lua,")
	}
	f.raceWithPlainWrites()
	for i := range jobRecords {
		f.until(aerospike.OK, func() uint8 { return f.conns[i%3].Add("test", "few", digest(i), 0) })
	}
	c.Eventually("a job is done", f.bumpAll)
	f.stopServerDuringJob()
}

// until repeats a command until it has a result.
func (f *functionTest) until(want uint8, command func() uint8) {
	f.Eventually(fmt.Sprint("result ", want), func() error {
		if got := command(); got != want {
			return fmt.Errorf("result %d", got)
		}
		return nil
	})
}

// raceWithPlainWrites changes one record through all servers: no write is lost or doubled.
func (f *functionTest) raceWithPlainWrites() {
	record := func() []byte { return recordFields("test", "few", digest(0)) }
	var results [256]atomic.Uint64
	var writers sync.WaitGroup
	const each = 30
	for _, conn := range f.conns {
		writers.Go(func() {
			for range each {
				results[conn.function("bump", patientWrite, record())[0].Result].Add(1)
				results[conn.Add("test", "few", digest(0), 1)].Add(1)
			}
		})
	}
	writers.Wait()
	done, unknown := results[aerospike.OK].Load(), results[aerospike.Timeout].Load()
	require.EqualValues(f.t, 6*each, done+unknown+results[aerospike.KeyBusy].Load()+results[aerospike.Overload].Load())
	f.until(aerospike.FunctionFailed, func() uint8 { return f.conns[0].function("regret", patientWrite, record())[0].Result })
	var n uint64
	f.until(aerospike.OK, func() (result uint8) {
		n, result = f.conns[0].Number("test", "few", digest(0))
		return result
	})
	require.GreaterOrEqual(f.t, n, done)
	require.LessOrEqual(f.t, n, done+unknown)
}

// sum adds all counters by an aggregation.
func (f *functionTest) sum() (sum uint64) {
	f.until(aerospike.OK, func() uint8 {
		f.queryID++
		sum = 0
		for _, conn := range f.conns {
			for _, m := range conn.function("sum", aerospike.Message{Info1: aerospike.Info1Read}, queryFields(f.queryID)) {
				if m.Result != aerospike.OK {
					return m.Result
				}
				if op, _, ok := kv.CutOp(m.Ops); ok {
					sum += binary.BigEndian.Uint64(op.Value)
				}
			}
		}
		return aerospike.OK
	})
	return sum
}

// bumpAll runs a job. If that says it is done, it must have reached each record once.
func (f *functionTest) bumpAll() (err error) {
	before := f.sum()
	f.queryID++
	for _, conn := range f.conns {
		if result := conn.function("bump", patientWrite, queryFields(f.queryID))[0].Result; result != aerospike.OK {
			err = fmt.Errorf("result %d", result)
		}
	}
	for _, conn := range f.conns { // all, so that no share of a failed job runs into the next
		if status := f.awaitJob(conn, "status=active"); !strings.Contains(status, "status=done(ok)") {
			err = errors.New(status)
		}
	}
	if err == nil {
		require.Equal(f.t, before+jobRecords, f.sum())
	}
	return err
}

func (f *functionTest) showJob() string { return fmt.Sprint("query-show:id=", f.queryID) }

// awaitJob returns the status of the last job once it no longer has a part.
func (f *functionTest) awaitJob(conn *Aerospike, part string) (status string) {
	f.Eventually("the job leaves "+part, func() error {
		if status = conn.Ask(f.showJob()); strings.Contains(status, part) {
			return errors.New(status)
		}
		return nil
	})
	return status
}

// startSlowJob finds a server with records to write to, and leaves it with a share that takes long.
func (f *functionTest) startSlowJob() (server int) {
	f.Eventually("a server works on its share", func() error {
		f.queryID++
		server = (server + 1) % len(f.conns)
		f.conns[server].function("bump", patientWrite, aerospike.AppendField(queryFields(f.queryID), aerospike.FieldRecordsPerSec, []byte{0, 0, 0, 1}))
		if status := f.awaitJob(f.conns[server], "active(ok):job-progress=0.00:recs-succeeded=0:"); !strings.Contains(status, "status=active") {
			return errors.New(status)
		}
		return nil
	})
	return server
}

func (f *functionTest) stopServerDuringJob() {
	busy := f.startSlowJob()
	other, victim := f.conns[(busy+1)%3], f.Replicas()[busy]
	f.until(aerospike.OK, func() uint8 { return other.function("bump", patientWrite, queryFields(f.queryID))[0].Result })
	f.until(aerospike.QueryDuplicate, func() uint8 { return f.conns[busy].function("bump", patientWrite, queryFields(f.queryID))[0].Result })
	f.Stop(victim)
	require.Contains(f.t, other.Ask(f.showJob()), "status=active", "the other servers take its share over")
	f.Restart(victim)
	back := DialAerospike(f.t, f.Addr(victim))
	require.Contains(f.t, back.Ask(f.showJob()), "status=active", "the server resumes its share")
	require.Equal(f.t, "ok", back.Ask(fmt.Sprint("query-abort:id=", f.queryID)))
	await(f.Cluster, back, f.showJob(), "status=done(user-aborted)")
	await(f.Cluster, back, "udf-list", "filename=counter.lua,")
}
