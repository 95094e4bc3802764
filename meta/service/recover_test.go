package service

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/meta/catalog"
)

func TestRecoverTouchesOnlyWhatIsNamed(t *testing.T) {
	for name, want := range map[string][]int32{"all": {1, 2, 3, 4}, "a": {2}, "a.0": {3}, "a.0.0": {3}, "1": {1}, "2": {4}, "1.0": {1}} {
		l := newLeader(t, 3)
		var reports []*arion.ReplicaReport
		for _, table := range []string{"a", "a", "a.0", "2"} { // a name goes before an id, and before a shard's number
			reports = append(reports, &arion.ReplicaReport{TableID: l.create(table, 1, 2, 3).ID, ReplicaID: 3})
			l.must(&catalog.DropTable{Name: "a", SuccessIfNotExist: true})
		}
		l.silence(1, 2)
		l.answer, l.proposed = statusOf(address(3), 3, 1, reports...), nil
		l.refuses("shard.recover b yes", "neither a table nor a shard")
		l.refuses("shard.recover "+name+" no", "wrong arguments")
		l.says("shard.recover " + name + " yes")
		var got []int32
		for _, c := range l.proposed {
			got = append(got, c.(*catalog.ReformShard).TableID)
		}
		require.Equal(t, want, got, name)
	}
}
