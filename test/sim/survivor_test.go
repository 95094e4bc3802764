package sim

import (
	"errors"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/internal/durable"
	"github.com/arionkv/arion/ops"
	"github.com/arionkv/arion/replica/engine"
	"github.com/arionkv/arion/replica/engine/faulty"
)

// corruptVisibly makes a replica find corrupt data.
func (d *damagedShard) corruptVisibly(replica int) {
	server := d.servers[replica]
	undo := d.site.engine(server).Add(faulty.Fault{Op: faulty.Next, Err: engine.ErrCorruption})
	defer undo()
	d.readReplicas(d.site, server)
}

// The leader is lost while the first of two damaged followers is being replaced in place.
func TestShardRecoversFromADamagedReplicaThatStillRuns(t *testing.T) {
	withDamagedShard(t, 3, func(d *damagedShard) {
		s := d.site
		_, allowSnapshots := d.failReads(s, d.servers[0], d.id, faulty.Checkpoint)
		kept := durable.Glob(s.Config(d.servers[1]).Node.Dir, "shards/*")[0]
		d.corruptVisibly(1)
		// The recovery moves the database, so this fault applies to every directory.
		survivor := s.engine(d.servers[2])
		mendReads := survivor.Add(faulty.Fault{Op: faulty.Next, Err: engine.ErrCorruption})
		mendCopies := survivor.Add(faulty.Fault{Op: faulty.Checkpoint, Err: engine.ErrCorruption})
		d.readReplicas(s, d.servers[2])
		mendReads()
		d.sleep(2 * repairDelay)
		d.write(20)
		s.PowerOff(d.servers[0])
		allowSnapshots()

		said := d.awaitDoctor(func(said *reply) bool { return said.mentions("shard recover t.0 --dry-run") })
		require.Contains(d.t, said.output, "damaged, but still running")
		require.Contains(d.t, said.output, "is damaged too")
		require.NotContains(d.t, said.output, ops.UseCopyCommand)
		require.Contains(d.t, d.command(s, "shard recover t.0 --dry-run").output, "this replica is damaged")
		require.Contains(d.t, d.command(s, "shard recover t.0 --yes").output, "this replica is damaged")

		d.sleep(2 * repairDelay)
		require.Len(d.t, d.command(s, "full_scan --table t --limit 1000").Rows, d.written)
		d.requireExists(kept)
		mendCopies()
		d.succeeds(errors.Join(s.TryStop(d.servers[2]), s.start(d.servers[2]), s.start(d.servers[0])))
	})
}

func TestDoctorAdvisesNoKeptCopyBesideAHealthyReplica(t *testing.T) {
	withDamagedShard(t, 3, func(d *damagedShard) {
		s := d.site
		_, allowSnapshots := d.failReads(s, d.servers[0], d.id, faulty.Checkpoint)
		d.damageVisibly(1)
		d.damageVisibly(2)
		d.sleep(2 * repairDelay)
		d.failReads(s, d.servers[2], d.id, failingReads["all"]...)
		d.shell(s, "incr counter n --table t") // stops the damaged voter
		d.written++

		said := d.awaitDoctor(func(said *reply) bool { return said.mentions("shard recover t.0 --dry-run") })
		require.False(d.t, said.mentions(ops.UseCopyCommand, "no replica can serve"), said)
		allowSnapshots()
		require.NotContains(d.t, d.command(s, "shard recover t.0 --yes").output, "warning")
	})
}

// A restart makes the survivor forget its damage, and its copies inherit that damage unnoticed.
func TestFormerReplicaOutlastsARestartOfTheDamagedSurvivor(t *testing.T) {
	withDamagedShard(t, 3, func(d *damagedShard) {
		s := d.site
		kept := durable.Glob(s.Config(d.servers[1]).Node.Dir, "shards/*")[0]
		s.PowerOff(d.servers[0])
		s.PowerOff(d.servers[1])
		d.awaitDoctor(func(said *reply) bool { return said.mentions("shard recover t.0 --dry-run") })
		d.command(s, "shard recover t.0 --yes")
		d.sleep(repairDelay)
		d.succeeds(errors.Join(s.TryStop(d.servers[2]), s.start(d.servers[2])))
		d.sleep(repairDelay)

		var mend []func()
		for _, server := range d.servers {
			mend = append(mend, s.engine(server).Add(faulty.Fault{Op: faulty.Next, Err: engine.ErrCorruption}))
		}
		d.succeeds(errors.Join(s.start(d.servers[0]), s.start(d.servers[1])))
		d.sleep(3 * repairDelay)
		d.requireExists(kept)

		for i, server := range d.servers {
			mend[i]()
			d.succeeds(errors.Join(s.TryStop(server), s.start(server)))
		}
	})
}
