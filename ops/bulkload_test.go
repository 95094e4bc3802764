package ops

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/setting"
)

// loadMembers are those of a half of a table, a word for each. The first leads.
func loadMembers(half int32, words string) (all []LoadMember) {
	for i, word := range strings.Fields(words) {
		r := map[string]ReplicaLoad{
			"staged": {Staged: Staged{"a", 1}}, "learner": {Staged: Staged{"a", 1}}, "replanned": {Staged: Staged{"b", 2}}, "differs": {Staged: Staged{"a", 2}},
			"reads": {Bytes: 10, DoneBytes: 5}, "full": {Error: "no space"}, "damaged": {Error: "bad file", Fatal: true}, "ingested": {Ingested: true},
		}[word]
		if word != "dead" && word != "silent" {
			r.ID, r.Group, r.Replica, r.Slots, r.Leads = 1, int64(half), int64(i), key.PartitionSlots(half, 2), i == 0
		}
		all = append(all, LoadMember{Node: fmt.Sprint(i), Alive: word != "dead", Voting: word != "learner", ReplicaLoad: r})
	}
	return all
}

func TestSumLoad(t *testing.T) {
	for words, want := range map[string]struct {
		ready           []int64
		ingested, fatal bool
		trouble         string
	}{
		"staged staged staged":             {ready: []int64{0, 1, 2}},
		"staged dead staged":               {ready: []int64{0, 2}},
		"staged dead":                      {trouble: "node 1"},
		"staged dead dead learner learner": {},
		"dead staged staged":               {},
		"staged staged reads":              {},
		"staged staged replanned":          {},
		"staged staged silent":             {trouble: "node 2"},
		"staged full silent":               {trouble: "no space (node 1)"},
		"reads damaged full":               {fatal: true, trouble: "bad file"},
		"staged staged differs":            {fatal: true, trouble: "different records"},
		"staged ingested ingested":         {},
		"ingested staged damaged":          {ingested: true},
	} {
		got := SumLoad("t", setting.BulkLoad{}, [][]LoadMember{loadMembers(0, words), loadMembers(1, "ingested")})
		require.Equal(t, want.ready, got.Ready[0].Replicas, words)
		require.Equal(t, []bool{want.ingested || want.ready != nil, want.ingested, want.fatal}, []bool{got.Staged, got.Ingested, got.Fatal}, words)
		require.Contains(t, got.Trouble, want.trouble, words)
	}
}

func TestLoadWaitsForTheChildOfASplit(t *testing.T) {
	got := SumLoad("t", setting.BulkLoad{}, [][]LoadMember{loadMembers(0, "ingested")})
	require.False(t, got.Staged || got.Ingested)
}

func TestLoadIsAsFarAsItsSlowestReplicas(t *testing.T) {
	require.Equal(t, 75, SumLoad("t", setting.BulkLoad{}, [][]LoadMember{loadMembers(0, "staged reads dead"), loadMembers(1, "staged")}).Percent)
}

// Every combination of states of four followers, against the rule in plain words: all living
// members, and more than half of the voters, have staged what the leader has.
func TestReadinessOfEveryGroup(t *testing.T) {
	states := []string{"", "staged", "dead", "learner", "reads"}
	for n := range 5 * 5 * 5 * 5 {
		words := strings.Join([]string{"staged", states[n%5], states[n/5%5], states[n/25%5], states[n/125]}, " ")
		want := !strings.Contains(words, "reads") && strings.Count(words, "staged") > strings.Count(words, "dead")
		got := SumLoad("t", setting.BulkLoad{}, [][]LoadMember{loadMembers(0, words), loadMembers(1, "staged")})
		require.Equal(t, want, got.Staged, words)
		require.Contains(t, got.Ready, int64(1), "shards are judged one by one")
	}
}

func TestCoverageMissesNoSingleSlot(t *testing.T) {
	const last = key.SlotCount
	require.True(t, coverAll([]key.Slots{{From: 9, To: last}, {From: 2, To: 3}, {To: 9}}))
	for _, holed := range [][]key.Slots{nil, {{From: 1, To: last}}, {{To: last - 1}}, {{To: 8}, {From: 9, To: last}}} {
		require.False(t, coverAll(holed), "%v", holed)
	}
}

// A fatal error ends the load. Whichever shard reports it, no other report may replace it.
func TestWorstTroubleOfALoadWinsInAnyOrder(t *testing.T) {
	ascending := []struct{ member, trouble string }{{"staged", ""}, {"silent", "no report"}, {"full", "no space"}, {"damaged", "bad file"}}
	for i, first := range ascending {
		for k, second := range ascending {
			shards := [][]LoadMember{loadMembers(0, "staged "+first.member), loadMembers(1, "staged "+second.member)}
			got, worst := SumLoad("t", setting.BulkLoad{}, shards), ascending[max(i, k)]
			require.Contains(t, got.Trouble, worst.trouble, "%s, then %s", first.member, second.member)
			require.Equal(t, worst.member == "damaged", got.Fatal, "%s, then %s", first.member, second.member)
		}
	}
}

// Replicas that have staged nothing agree with each other, which must not pass for being ready.
func TestOrderNamesWhatTheLeaderHasStaged(t *testing.T) {
	reading, staged := loadMembers(0, "reads reads reads"), loadMembers(1, "staged staged dead")
	slices.Reverse(staged) // the leader need not come first
	got := SumLoad("t", setting.BulkLoad{}, [][]LoadMember{reading, staged})
	require.Equal(t, map[int64]LoadOrder{1: {Staged: Staged{"a", 1}, Replicas: []int64{1, 0}}}, got.Ready)
}
