package apply

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/object"
	"github.com/arionkv/arion/replica/command"
	"github.com/arionkv/arion/replica/engine"
	"github.com/arionkv/arion/replica/record"
)

// readCounter counts lookups and iterators.
type readCounter struct {
	engine.Engine
	reads    int
	goneAtMS uint64 // the latest of any iterator
}

func (c *readCounter) Get(key, dst []byte) ([]byte, bool, error) {
	c.reads++
	return c.Engine.Get(key, dst)
}

func (c *readCounter) NewIter(o engine.IterOptions) (engine.Iter, error) {
	c.reads++
	c.goneAtMS = max(c.goneAtMS, o.GoneAtMS)
	return c.Engine.NewIter(o)
}

func TestALargeWriteDoesNotAskTheEngineForEachField(t *testing.T) {
	const fields = 3000
	for name, writes := range map[string][]kv.Write{
		"new fields":            editOf("new", settingAll(shuffledNames(0, fields))),
		"new fields one by one": commitOf(partOf("new", settingEach(shuffledNames(0, fields)))),
		"deletes":               editOf("old", deleting(shuffledNames(0, fields))),
		"increments":            commitOf(mutating("old", kv.KindAdd, fields)),
	} {
		r := newReplica(t)
		r.fill("old", fields)
		counter := &readCounter{Engine: r.engine}
		r.engine = counter
		r.at(now, writes...)
		require.Less(t, counter.reads, fields/4, name)
	}
}

func TestReadingAheadIsInProportionToTheWrite(t *testing.T) {
	const named = 100
	r := newReplica(t)
	r.fill("h", 10_000)
	require.LessOrEqual(t, r.rowsReadBy(commitOf(partOf("h", settingAll(fieldNames(9000, named))))[0]), named*aheadRows)
}

func TestNewFieldsDoNotAllStepOverTheDeletedOnes(t *testing.T) {
	const fields = 1000
	r, writes := newReplica(t), editOf("h", deleting(fieldNames(0, fields)))
	r.fill("h", fields)
	for i := range fields { // in writes of their own, which are too small to read ahead
		writes = append(writes, editOf("h", settingAll(fieldNames(fields+i, 1)))...)
	}
	counter := &rowCounter{Storage: r.engine}
	r.engine = writeCounter{r.engine, counter}
	r.at(now, writes...)
	require.Less(t, counter.rows, 4*deadRun*fields)
}

// A step counts such records as work, and replicas differ in which expired records their engines can leave out.
func TestAStepSeesTheRecordsThatHaveExpiredWithinItsSecond(t *testing.T) {
	r := newReplica(t)
	r.fill("h", 10)
	counter := &readCounter{Engine: r.engine}
	r.engine = counter
	r.run(entry(command.Header{StampMS: record.StartMS(now+1) + 500}, commitOf(partOf("h", bareOp(object.AllFields)))...))
	require.Equal(t, record.StartMS(now+1), counter.goneAtMS)
}

func TestARollReadsItsLockOnlyAfterARestart(t *testing.T) {
	for _, restarts := range []bool{false, true} {
		r, steps := newReplica(t), lockAndRoll(mutating("h", kv.KindPut, 1))
		if r.do(steps[0]); restarts {
			r.restart()
		}
		counter := &readCounter{Engine: r.engine}
		r.engine = counter
		r.do(steps[1])
		require.Equal(t, restarts, counter.reads > 0)
		require.Empty(t, r.txns.effects)
		r.requireStored("h", "f000000", "1", 0)
	}
}
