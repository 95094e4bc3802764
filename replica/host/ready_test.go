package host

import (
	"errors"
	"testing"

	"github.com/sirupsen/logrus/hooks/test"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/replica/shard"
	"github.com/arionkv/arion/replica/table"
)

// A node is ready when every replica is open or has failed to open; it names the
// failed ones to operators and to the metas, which replace them.
func TestReadyWithFailedReplicas(t *testing.T) {
	log, _ := test.NewNullLogger()
	var damage error
	h := &Host{
		o: Options{
			Dir: t.TempDir(),
			Open: func(*arion.ReplicaAssignment, string, shard.Replay, Hooks) (*shard.Shard, error) {
				return nil, damage
			},
		},
		ctx:    t.Context(),
		log:    log.WithField("component", "host"),
		slots:  map[ref]*slot{},
		tables: map[int32]*table.Table{1: {}},
	}
	onOneDisk(h)
	require.Error(t, h.Ready(), "no meta server has answered")
	h.synced = true
	require.NoError(t, h.Ready(), "nothing is wanted of it")
	a := &arion.ReplicaAssignment{TableID: 1, Shard: 3, ReplicaID: 7}
	s := newSlot(a)
	s.wanted = true
	h.slots[refOf(a)] = s
	require.ErrorContains(t, h.Ready(), "1 of 1 replicas are not open")
	require.Empty(t, h.Failed())

	damage = errors.New("block 5 is damaged")
	h.open(s)
	require.NoError(t, h.Ready())
	require.Equal(t, []string{"replica 7 of 1.3: block 5 is damaged"}, h.Failed())
	require.Equal(t, arion.ReplicaState_FAILED, h.Reports()[0].State)

	damage = shard.ErrDataLost
	h.open(s)
	require.NoError(t, h.Ready())
	require.Equal(t, arion.ReplicaState_LOST, h.Reports()[0].State)

	s.wanted = false
	require.Equal(t, []string{"replica 7 of 1.3: " + errKept.Error()}, h.Failed())
	s.gone = true
	require.Empty(t, h.Failed(), "it is somebody else's now")

	h.o.Disk.SetLowWater(1 << 60)
	h.o.Disk.Measure()
	require.NoError(t, h.Ready(), "reads are served")
	require.Len(t, h.Failed(), 1)
	require.Regexp(t, `^writes are refused: the disk that holds `+h.o.Dir+
		` is nearly full, \d+ bytes available; replica.disk_low_water is \d+.B$`, h.Failed()[0])
}
