package sim

import (
	"slices"
	"strconv"
	"time"
)

// An action is a kind of step.
type action struct {
	name   string
	weight int // how often it is drawn, relative to the others
	params []param
	do     func(*run, args) error
}

// A param lists the values of an argument. One that is listed twice is drawn twice as often.
// Saved schedules name these values, so none may be removed.
type param []string

var (
	aTable   = param{"t1", "t1", "t1", "t2", "t2", "t3"}
	aModel   = param{records, records, bins, bins, ordered}
	aSite    = param{"a", "a", "a", "b"}
	aNumber  = param{"1", "2", "3", "4"}
	aMoment  = param{"backup", "latest", "latest", "moment", "moment"}
	aPause   = param{"1s", "1s", "5s", "5s", "20s", "70s"}
	aDelay   = param{"0s", "0s", "5ms", "20ms", "200ms", "1s", "4s"}
	aLength  = param{"300ms", "2s", "2s", "8s", "8s", "25s", "80s"} // the last exceeds repairDelay
	aServer  = param{"leader", "leader", "leader", "replica", "meta-leader", "meta"}
	aGroup   = slices.Concat(aServer, param{"two-replicas", "all-replicas", "all-metas", "all"})
	aReplica = param{"leader", "replica"}
	aVictim  = param{"leader", "follower", "both"}
	aFailure = param{"300ms", "8s", "for-good", "for-good"}
	// aSnapshot is how long a replica takes to store a snapshot.
	aSnapshot = param{"0s", "3s", "20s", "20s"}
	anOutage  = param{"kill", "power-off", "move", "readdress", "cut", "cut", "silence", "lose-large", "lose-large", "stuck-log", "stuck-apply"}
)

// faultOn are the parameters of every fault: where, whom, how soon and for how long.
func faultOn(whom param, more ...param) []param {
	return append([]param{aSite, whom, aDelay, aLength}, more...)
}

// events are the actions that happen whatever the operator is working on.
var events = []action{
	{"wait", 16, []param{aPause}, (*run).wait},
	{"check", 3, nil, func(r *run, _ args) error { return r.check() }},

	{"kill", 5, faultOn(aGroup), fault(kill)},
	{"power-off", 5, faultOn(aGroup), fault(powerOff)},
	{"crash-midway", 6, faultOn(aGroup, param{"kill", "power-off", "power-off"}), fault(crashMidway)},
	{"stop", 2, faultOn(aGroup), fault(stop)},
	{"cut", 8, faultOn(aServer, param{"both", "both", "in", "out", "clients-too"}), fault(cut)},
	{"storm", 5, []param{aTable}, (*run).storms},
	{"cut-sites", 1, faultOn(param{"all"}), fault(cutSites)},
	{"cut-link", 4, faultOn(param{"all"}, aLink), fault(cutLink)},
	{"slow", 4, faultOn(aGroup, param{"5ms", "50ms", "400ms"}), fault(slow)},
	{"mishaps", 6, faultOn(param{"all"}), fault(mishaps)},
	{"reset", 2, faultOn(aGroup), fault(reset)},
	{"clock", 2, faultOn(aServer, param{"-1h", "-3s", "300ms", "3s", "1h"}), fault(jumpClock)},
	{"drift", 1, faultOn(aServer, param{"-0.02", "0.02"}), fault(driftClock)},
	{"fill-disk", 2, faultOn(aReplica), fault(fillDisk)},
	{"fail-disk", 2, faultOn(aServer), fault(failDisk)},
	{"refuse-checkpoints", 2, faultOn(param{"all-replicas", "all-replicas", "two-replicas"}), fault(refuseCheckpoints)},
	{"silence", 3, faultOn(aGroup, param{"one", "half", "all"}), fault(silence)},
	{"lose-large", 3, faultOn(aGroup), fault(loseLarge)},
	{"move", 2, faultOn(aServer), fault(move)},
	{"readdress", 1, faultOn(aReplica), fault(readdress)},
	{"slow-log", 3, faultOn(aGroup, param{"5ms", "50ms", "400ms", "80s"}), fault(slowLog)},
	{"slow-apply", 2, faultOn(aReplica, param{"5ms", "400ms", "80s"}), fault(slowApply)},
	{"slow-snapshots", 2, faultOn(param{"all-replicas"}, param{"3s", "20s"}), fault(slowSnapshots)},
	{"outage", 8, []param{aTable, anOutage, {"leader", "leader", "follower"}, {"2s", "8s", "30s"}}, onTable((*run).outage)},
	{"bad-sectors", 4, []param{aTable, aVictim, {"walks", "all"}, aFailure}, onTable((*run).badSectors)},
	{"blackout", 2, []param{{records, records, bins}, {"100ms", "1s"}}, (*run).blackout},
	{"fall-behind", 2, []param{aTable, aSnapshot}, onRecords((*run).fallBehind)},
	{"pipeline", 4, []param{aTable, {"split", "split", "storm"}, {"slow-log", "slow-apply"}}, onRecords((*run).pipeline)},
	{"burst", 2, []param{aTable, {"100", "500"}}, onRecords((*run).burst)},
}

// subjects groups the operator's actions: tables, shards and their records, backups, duplications and nodes.
var subjects = [][]action{
	{
		{"create", 4, []param{aTable, aModel, {"1", "2", "4"}, {"backed-up", "backed-up", "archived", "plain"}}, (*run).create},
		{"drop", 2, []param{aTable}, onTable((*run).drop)},
		{"recall", 2, []param{aTable}, (*run).recall},
		{"rename", 2, []param{aTable, aTable}, onTable((*run).rename)},
		{"index", 5, []param{aTable}, onTable((*run).index)},
		{"open-to-redis", 3, []param{aTable}, onTable((*run).openToRedis)},
	},
	{
		{"double", 1, []param{aTable}, onTable((*run).double)},
		{"split", 6, []param{aTable, aNumber}, onTable((*run).split)},
		{"stuck-split", 4, []param{aTable, aNumber, {"8s", "25s", "25s", "80s"}}, onTable((*run).stuckSplit)},
		{"wipe", 6, []param{aTable}, onTable((*run).wipe)},
		{"bulk-load", 2, []param{aTable}, onTable((*run).bulkLoad)},
	},
	{
		{"backup", 6, []param{aTable, {"alone", "with-all"}}, onTable((*run).backup)},
		{"restore", 6, []param{aTable, aMoment}, onTable((*run).restore)},
		{"roll-back", 3, []param{aTable, aMoment}, onTable((*run).rollBack)},
		{"restore-all", 2, nil, (*run).restoreAll},
	},
	{
		{"duplicate", 2, []param{aTable}, onTable((*run).duplicate)},
		{"pause", 1, []param{aTable}, onDuplicated((*run).pause)},
		{"resume", 2, []param{aTable}, onTable((*run).resume)},
		{"switch", 3, []param{aTable}, onDuplicated((*run).switchOver)},
		{"replace-standby", 2, []param{aTable}, onDuplicated((*run).replaceStandby)},
		{"end-duplication", 1, []param{aTable}, onTable((*run).endDuplication)},
	},
	{
		{"add-node", 1, []param{aSite}, (*run).addNode},
		{"remove-node", 1, []param{aSite, aNumber}, (*run).removeNode},
		{"restart-node", 1, []param{aSite, aNumber}, (*run).restartNode},
		{"rolling-restart", 2, []param{aTable, aSnapshot}, onTable((*run).rollingRestart)},
		{"replace-disk", 1, []param{aSite, aNumber}, (*run).replaceDisk},
		{"replace-metas", 2, []param{aSite, {"1", "3"}}, (*run).replaceMetas},
		{"level", 1, []param{aSite, {"lively", "steady"}}, (*run).level},
	},
}

var actions = slices.Concat(events, slices.Concat(subjects...))

// actionNamed returns nil if there is no such action.
func actionNamed(name string) *action {
	if i := slices.IndexFunc(actions, func(a action) bool { return a.name == name }); i >= 0 {
		return &actions[i]
	}
	return nil
}

// args are the arguments of a step. Each is one of the values of its param, so it parses.
type args []string

func (a args) number(i int) int {
	n, _ := strconv.Atoi(a[i])
	return n
}

func (a args) duration(i int) time.Duration {
	d, _ := time.ParseDuration(a[i])
	return d
}

// onTable adapts an action whose first argument names a table. Its clients hurry meanwhile.
func onTable(do func(*run, *table, args) error) func(*run, args) error {
	return func(r *run, a args) error {
		t := r.tables[a[0]]
		if t == nil {
			return errSkipped
		}
		t.pace.hurry(commandRush)
		r.sleep(commandRush / 4)
		r.changing = t
		defer func() { r.changing = nil }()
		return do(r, t, a)
	}
}

// onRecords is onTable for an action that needs a table of records. In place of another table it takes
// one of records, which it creates if need be and if a name is free.
func onRecords(do func(*run, *table, args) error) func(*run, args) error {
	return func(r *run, a args) error {
		names := slices.Concat(a[:1], args(aTable))
		at := slices.IndexFunc(names, func(name string) bool { return r.tables[name] != nil && r.tables[name].model == records })
		if at < 0 {
			if at = slices.IndexFunc(names, func(name string) bool { return r.tables[name] == nil }); at < 0 {
				return errSkipped
			}
			if err := r.create(args{names[at], records, "1", "plain"}); err != nil {
				return err
			}
		}
		return onTable(do)(r, slices.Concat(names[at:at+1], a[1:]))
	}
}

// onDuplicated is onTable for a table that has a standby, which it makes if need be.
func onDuplicated(do func(*run, *table) error) func(*run, args) error {
	return onTable(func(r *run, t *table, _ args) error {
		if t.standby == nil {
			if err := r.duplicate(t, nil); err != nil {
				return err
			}
		}
		return do(r, t)
	})
}
