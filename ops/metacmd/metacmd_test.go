package metacmd

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/auth/acl"
	"github.com/arionkv/arion/ops"
)

// checkForms checks the text form of reply, and reads the typed form back.
func checkForms[T any](t *testing.T, c Command[T], reply T, want string) {
	t.Helper()
	text, err := c.Encode(reply, false)
	require.NoError(t, err)
	require.Equal(t, want, text, c.Name)
	typed, err := c.Encode(reply, true)
	require.NoError(t, err)
	decoded, err := c.Decode(typed)
	require.NoError(t, err)
	require.Equal(t, reply, decoded, "%s: %q", c.Name, typed)
}

func TestATableIsNotTakenForAnEmptyList(t *testing.T) {
	_, err := NodeList.Decode(ops.NodeList{{Addr: "a:1"}}.Text())
	require.ErrorContains(t, err, "cannot read the reply to node.list")
}

// Scripts parse these texts, so not a byte of them may change.
func TestTextFormsAreAsReleased(t *testing.T) {
	checkForms(t, NodeList, ops.NodeList{
		{Addr: "a:1", ID: "0a", Alive: true, State: "active", Zone: "Frankfurt 2", Replicas: 8, Leaders: 3, Copies: 1},
		{Addr: "b:1", ID: "0b", State: "draining", AwaySec: new(int64(90))},
	}, "address  id  alive  state     zone         replicas  leaders  copies  away\n"+
		"a:1      0a  true   active    Frankfurt 2  8         3        1       -\n"+
		"b:1      0b  false  draining  -            0         0        0       1m30s\n")
	checkForms(t, NodeDrainStatus, nil, "no node is being drained")
	checkForms(t, NodeDrainStatus, ops.DrainList{{Addr: "a:1", State: "relieved", Leaders: 1, Replicas: 2, Copies: 3, Stuck: 4, Needed: 5, Progress: "moving"}},
		"a:1  relieved  leaders=1  replicas=2  copies=3  stuck=4  needed=5  moving\n")
	checkForms(t, NodeRefused, nil, "no replica server is refused")
	checkForms(t, NodeRefused, ops.RefusalList{{Addr: "a:1", What: "waits", Why: "it is empty: why"}}, "a:1  waits: it is empty: why\n")
	checkForms(t, ShardList, ops.ShardList{{
		Name: "1.0", LastSlot: 0x7fff, Partitions: 4, Bytes: 9, Followers: []string{"b:1", "c:1"}, State: "is to split, but it has no leader",
		Condition: ops.ShardCondition{Phase: ops.ShardAwaitsSplit, Obstacle: "it has no leader", NoLeader: true},
	}}, "shard  slots      partitions  bytes  leader  followers  state\n"+
		"1.0    0000-7fff  4           9      -       b:1,c:1    is to split, but it has no leader\n")
	checkForms(t, RepairStatus, ops.RepairStatus{}, "every shard has all of its replicas at work")
	checkForms(t, RepairStatus, ops.RepairStatus{Unhealthy: 1, Level: "steady", Repairs: []ops.Repair{{Shard: "1.0", Text: "no leader"}}},
		"1 shards are not as they should be; the meta level is steady\n1.0  no leader\n")
	checkForms(t, RepairStatus, ops.RepairStatus{Unhealthy: 3, Level: "lively", Refused: 2},
		"3 shards are not as they should be; the meta level is lively; 2 replica servers do not obey these metas, which comes first: `doctor` says why, and what to do\n")
	checkForms(t, BalancePlan, ops.BalancePlan{Imbalance: ops.Imbalance{Replicas: 1, Level: "steady"}, Moves: []ops.Move{{What: "replica", Shard: "1.0", From: "a:1", To: "b:1"}}},
		"1 replicas and 0 leaders would move; the meta level is steady\nreplica  1.0  a:1  ->  b:1\n")
	checkForms(t, MetaList, ops.MetaList{{Addr: "a:1", ReplicaID: 2, NodeID: "0a", State: "joining"}},
		"address  replica  node  state    role\na:1      2        0a    joining  -\n")
	checkForms(t, UpgradeStatus, ops.VersionList{{Addr: "a:1", Role: "meta", ClusterLevel: 2}, {Addr: "b:1", Role: "replica", Alive: true, Release: "0.4.0", KnownLevel: 3, ClusterLevel: 2}},
		"address  role     alive  version  knows_level  cluster_level\n"+
			"a:1      meta     false  -        -            2\n"+
			"b:1      replica  true   0.4.0    3            2\n")
	checkForms(t, Setting, ops.SettingList{{Name: "copies", Value: "8", Meaning: "at once"}}, "copies  8  at once\n")
	checkForms(t, ClockList, ops.ClockList{Clocks: []ops.Clock{{Addr: "a:1", AheadMS: -1500}}, TooFew: true},
		"address  ahead\na:1      -1.5s\nonly 1 clocks: if they differ, nobody can tell which is right\n")
	checkForms(t, NodeDrain, "a:1 is draining", "a:1 is draining")
	checkForms(t, LivePercentage, 75, "75")
	checkForms(t, AccessShow, new(acl.Rules), "")
	checkForms(t, WhoAmI, ops.Identity{Checked: true, User: "ada"}, `{"asked":true,"node":false,"user":"ada"}`)
}

func TestTypedReplyOfALaterReleaseMayHaveMoreFields(t *testing.T) {
	nodes, err := NodeList.Decode(typedMark + `[{"zone":"a","rack":"b"}]`)
	require.NoError(t, err)
	require.Equal(t, ops.NodeList{{Zone: "a"}}, nodes)
	_, err = NodeList.Decode(typedMark + `[{"zone":`)
	require.ErrorContains(t, err, "cannot read the reply to node.list")
}

func TestRightsAndRepetition(t *testing.T) {
	var once []string
	for _, name := range Names() {
		require.NotZero(t, declared[name].Rights, name)
		if !Repeatable(name) {
			once = append(once, name)
		}
	}
	require.Equal(t, []string{"backup.create", "bulk_load.start", "shard.split"}, once)

	operator, known := new(acl.Rules).Role("operator")
	require.True(t, known)
	for _, s := range []Spec{BackupCreate.Spec, BackupRestore.Spec, BackupUsers.Spec, BulkLoadStart.Spec, AccessShow.Spec, AccessChange.Spec} {
		require.NotZero(t, s.Rights&^operator.Rights, "%s moves records or shows users, which an operator may not", s.Name)
	}
}
