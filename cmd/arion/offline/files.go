package offline

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"

	"github.com/arionkv/arion/internal/durable"
	"github.com/arionkv/arion/internal/identity"
	"github.com/arionkv/arion/internal/raft/logread"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/meta"
	"github.com/arionkv/arion/replica/apply"
	"github.com/arionkv/arion/replica/compact"
	"github.com/arionkv/arion/replica/engine/rocks"
	"github.com/arionkv/arion/replica/host"
	"github.com/arionkv/arion/replica/shard"
)

// verifyDatabase verifies all blocks of a database, and loads the shard's metadata. A scan of the records is not
// enough, because it reads only some of the blocks and none of the metadata.
func verifyDatabase(dir string, made key.Slots) error {
	db, err := rocks.OpenReadOnly(dir)
	if err != nil {
		return err
	}
	defer db.Close()
	if err := db.Verify(); err != nil {
		return err
	}
	_, err = apply.Load(db, made)
	return err
}

// replicaFiles checks the files in a replica's directory other than its main database.
func (r *Report) replicaFiles(i shard.Inspection) {
	name := fmt.Sprintf("shard %d.%d", i.TableID, i.Shard)
	r.check(name, i.Flaw())
	_, err := compact.Load(i.Dir)
	r.check(name, err)
	for _, base := range i.Bases() {
		r.check(name, verifyDatabase(base, i.Slots))
	}
	for _, table := range i.StagedTables() {
		r.check(name, rocks.VerifyFile(table))
	}
}

// node checks the node-level files, which do not belong to any replica.
func (r *Report) node(n *Node) {
	for _, d := range n.layout.Disks() {
		if n.layout.Holds(d.Tag) {
			r.check("disk "+d.Tag, n.layout.Present(d))
		}
	}
	for _, dir := range n.glob(identity.ShardsDir + "/*") {
		if shard.Nameless(dir) {
			r.problem("%s contains a database but no replica.json", dir)
		}
	}
	_, err := host.ReadObeyed(n.Dir)
	r.check("node", err)
	r.check("node", host.CheckCopy(n.Dir))
	r.check("node", checkJSON(filepath.Join(n.Dir, identity.FileName)))
	raftDir, err := meta.RaftDir(n.Dir)
	if _, missing := os.Stat(raftDir); err != nil || missing != nil {
		return // the log check reports this
	}
	for _, path := range durable.Glob(raftDir, "*.json") {
		r.check("log", checkJSON(path))
	}
	r.check("log", logread.CheckSnapshots(raftDir))
}

func (r *Report) check(subject string, err error) {
	if err != nil {
		r.problem("%s: %v", subject, err)
	}
}

func checkJSON(path string) error {
	raw, err := os.ReadFile(path)
	if err == nil && !json.Valid(raw) {
		return fmt.Errorf("%s is damaged", path)
	}
	return err
}
