package ops

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/internal/plural"
	"github.com/arionkv/arion/ops/metrics"
)

// Finding is one thing that is wrong, or might become so.
type Finding struct {
	Severity Severity
	Subject  string // "node 10.0.0.1:34801", "table users", "shard 2.7", "cluster"
	What     string
	Evidence string
	Next     string // the commands of the shell to go on with, or what to do
	// HashKey is the key that causes it, escaped, if that is known. It is kept apart from the texts
	// because keys are often names or tokens, which not every reader may see.
	HashKey string
	// Code identifies the kind of finding, such as "disk-full". Unlike the texts, it is the same in every release.
	// FindingCodes lists the codes.
	Code string
}

// Severity of a finding, the worst first.
type Severity int

// The severities.
const (
	Critical Severity = iota // data cannot be reached, or is about to be lost
	Warning                  // will become critical if nobody acts
	Note                     // worth knowing
)

func (s Severity) String() string { return [...]string{"critical", "warning", "note"}[s] }

// Thresholds of the checks, set so that an operator still has time to act.
const (
	slowSync        = 100 * time.Millisecond // a meta server is asked every second
	slowFsync       = 60 * time.Millisecond  // writes wait for it
	fewSlow         = 3                      // slow calls and syncs happen on healthy machines, at start-up above all
	fewFilesPercent = 80                     // of the limit of open files
	fewFiles        = 4096                   // a limit that a large node reaches
	diskWarning     = 15                     // percent free; compaction needs room to work in
	diskCritical    = 5
	lagEntries      = 10000 // log entries a follower is behind; beyond, the log may be cut
)

// Findings diagnoses a cluster and returns its problems, most severe first. before is an earlier
// snapshot, needed to turn counters into rates; it may be the same as now, but not nil. Findings
// does no I/O and changes neither snapshot: package client/admin takes them.
//
// The checks run in three stages: meta servers, nodes, shards. A stage is skipped if the ones
// before show that its input cannot be trusted. Within one severity, findings keep that order, so a
// cause tends to come before its consequences.
//
// A metric that a server does not report reads as 0. A check for which 0 is not the healthy value
// must therefore ask whether the metric exists.
func Findings(before, now *Cluster) []Finding {
	d := &doctor{before: before, now: now}
	d.cutLinks()
	d.metas()
	if now.Err != nil && !now.QuorumLost() {
		d.find(codeCatalogUnavailable, Critical, "cluster",
			"cannot get the list of nodes and tables from the meta servers", now.Err.Error(),
			"cluster metas; check the logs of the meta servers")
	}
	if now.Nodes != nil {
		d.refusals()
		d.uncertified()
		d.nodes()
		d.loopbackNames()
		d.zones()
		d.hampered()
		d.drains()
		d.backups()
		d.lostBackups()
		d.archives()
		d.consumerGroups()
		d.protection()
		d.changes()
		d.pausedDuplications()
		d.disks()
		d.purges()
		d.files()
		d.certs()
		d.certChains()
		d.unproven()
		d.clocks()
		d.shardClocks()
		d.overloads()
		d.throttles()
		d.redisLimits()
		d.tableIDs()
		d.wipeRules()
		d.metaCalls()
		d.logSyncs()
		d.slowNodes("read")
		d.slowNodes("write")
		d.lateNodes()
		d.settings()
		d.versions()
		d.engines()
		d.upgrade()
	}
	// While nodes are refused or have yet to report, the meta servers' view of the shards is
	// incomplete and these checks would raise false alarms.
	if now.Nodes != nil && len(d.refused) == 0 && now.Unreported == "" {
		d.keptCopies()
		d.stuck()
		d.stalls()
		d.unserved()
		d.names()
		d.repairsWithoutRoom()
		d.shards()
		d.failed()
		d.catchingUp()
		d.lags()
		d.hot()
		d.queries()
		d.balance()
	}
	d.overdueTasks()
	d.unexamined()
	slices.SortStableFunc(d.found, func(a, b Finding) int { return cmp.Compare(a.Severity, b.Severity) })
	return d.found
}

// doctor is the state of one run of Findings. Each check is a method that appends to found.
// refusals must run before nodes, which uses refused to avoid reporting a node twice.
type doctor struct {
	before, now *Cluster
	refused     map[string]bool // nodes of the cluster that do not obey
	found       []Finding
}

func (d *doctor) find(c code, s Severity, subject, what, evidence, next string) {
	d.found = append(d.found,
		Finding{Code: c.name, Severity: s, Subject: subject, What: what, Evidence: evidence, Next: next})
}

// metas reports meta servers that are down or idle, and a quorum that is lost or at risk. With a
// quorum it also reports diverged replicas and disabled repair.
//
// Replacing a meta server begins with deleting its directory. That is advised only while the others
// have a quorum, because otherwise the directory may hold the latest copy of the catalog.
func (d *doctor) metas() {
	var dead []string
	lost, first := d.now.QuorumLost(), len(d.found)
	if lost && d.unresolvedMetas() {
		return
	}
	for _, m := range d.now.Metas {
		switch {
		case m.Err != nil && lost:
			d.find(codeMetaDown, Warning, "meta "+m.Addr, "it does not respond", d.silence(m),
				"start it, using its most recent directory")
		case m.Err != nil && d.now.Topology.hasCut():
			d.find(codeMetaDown, Warning, "meta "+m.Addr,
				"it does not respond, possibly because the link to its zone is down",
				causeOf(m.Err), "cluster metas")
		case m.Err != nil:
			d.find(codeMetaDown, Warning, "meta "+m.Addr, "it does not respond", d.silence(m),
				fmt.Sprintf("start it; if it refuses to "+
					"start or its directory is lost: cluster remove_meta %s; when cluster metas shows it as removed, delete the "+
					"directory, then: cluster add_meta %[1]s; then start it with meta.join = true", m.Addr))
		case m.Idle != "":
			d.find(codeMetaIdle, Warning, "meta "+m.Addr, "it is running, but does not take part in the meta group",
				m.Idle,
				"follow the advice in its message; cluster metas")
		default:
			continue
		}
		dead = append(dead, m.Addr)
	}
	all := len(d.now.Metas)
	alive := fmt.Sprintf("%d of %d meta servers are running, and %d are needed", all-len(dead), all, all/2+1)
	switch {
	case lost:
		d.find(codeMetaQuorumLost, Critical, "cluster",
			"the meta servers have lost their quorum: administrative commands fail, and dead nodes are not replaced",
			alive+". The shards were not checked: each keeps serving as long as a majority of its replicas is running",
			"start "+some(dead)+" with their most recent directories; do not restart replica servers in the meantime; if "+
				"the directories are permanently lost: arion meta recover --config FILE")
		return
	case all == 2 && len(dead) == 0:
		d.find(codeTwoMetas, Warning, "cluster",
			"there are only two meta servers, so the loss of either stops administration", alive,
			"cluster add_meta ADDR; start a third meta server at that address with meta.join = true")
	case 2*(len(dead)+1) >= all:
		for i := first; i < len(d.found); i++ {
			d.found[i].Evidence += ". " + alive + ", so the loss of one more meta server stops administration"
		}
	}
	for _, m := range d.now.Metas {
		if n := m.Metrics.Sum("arion_meta_shards_differing"); n > 0 {
			d.find(codeReplicasDiffer, Critical, "cluster", "replicas of the same shard do not hold the same records",
				plural.Count(int(n), "shard"), "cluster status")
		}
	}
	if d.now.NoRepair != "" {
		d.find(codeRepairDisabled, Warning, "cluster", "the meta level disables repair", "level "+d.now.NoRepair,
			"cluster level steady")
	}
}

// QuorumLost reports whether at least half of the voting meta servers are unreachable or idle. This
// is the view of whoever took the snapshot: the servers may still reach each other. It is false if
// no meta server was asked.
func (c *Cluster) QuorumLost() bool {
	dead := 0
	for _, m := range c.Metas {
		if m.Err != nil || m.Idle != "" {
			dead++
		}
	}
	return 2*dead >= len(c.Metas) && len(c.Metas) > 0
}

// refusals reports replica servers that the meta servers reject, or that started empty and wait for
// their disk. Only rejected servers that are nodes of this cluster go into d.refused, so a stray
// server from elsewhere does not suppress the shard checks.
func (d *doctor) refusals() {
	d.refused = map[string]bool{}
	for _, r := range d.now.Refusals {
		if ConcernsCertificate(r.Why) {
			d.find(codeNodeWrongCertificate, Critical, "node "+r.Addr,
				"it is refused, because it presents another server's certificate", r.Why,
				"correct its tls.certs and restart it; to see the owner of a certificate: arion cert show DIR")
			continue
		}
		if r.What == "waits" {
			d.find(codeNodeEmpty, Warning, "node "+r.Addr,
				"it started with an empty directory, so no replicas are assigned to it yet", r.Why,
				"bring its disk back and restart it; if the disk is lost: node replace "+r.Addr)
			continue
		}
		d.find(codeNodeRefused, Critical, "node "+r.Addr, "it is "+r.What, r.Why,
			"bring the original meta servers back; if they are permanently lost: arion meta rebuild --config FILE")
		if slices.ContainsFunc(d.now.Nodes, func(n *Node) bool { return n.Advertised() == r.Addr }) {
			d.refused[r.Addr] = true
		}
	}
}

// nodes reports dead and silent nodes. Dead is the verdict of the meta servers, and is critical. A
// silent node has only failed to answer this survey, and may well be serving. Refused nodes have a
// finding already, and so have those at a cut link.
func (d *doctor) nodes() {
	if d.now.Unreported != "" {
		d.find(codeReportsPending, Warning, "cluster",
			"the state of nodes and shards is not known yet: the servers are still reporting", d.now.Unreported, "doctor")
		return
	}
	for _, n := range d.now.Nodes {
		switch {
		case d.refused[n.Advertised()], d.now.Topology.cutOff(n.Advertised()):
		case !n.Alive:
			d.deadNode(n)
		case n.Err != nil:
			d.find(codeNodeUnresponsive, Warning, "node "+n.Addr, "it does not respond to status requests",
				causeOf(n.Err),
				"remote_command -l "+n.Advertised()+" server-stat")
		}
	}
	if len(d.now.Nodes) < 3 {
		d.find(codeTooFewNodes, Warning, "cluster", "there are too few nodes to survive the loss of one",
			plural.Count(len(d.now.Nodes), "replica server"), "node list")
	}
}

// drains reminds of nodes that somebody took out of service, perhaps long ago.
func (d *doctor) drains() {
	for _, j := range d.now.Drains {
		s := Note
		if j.State == "stuck" {
			s = Warning
		}
		d.find(codeNodeDrained, s, "node "+j.Object, "it is out of service, so it gets no leaders or new replicas",
			j.String(),
			"node resume "+j.Object)
	}
}

// backups reports the most serious problem of each backup plan.
func (d *doctor) backups() {
	for _, p := range d.now.Backups {
		evidence := "no backup has succeeded yet"
		if p.Last.Whole > 0 {
			evidence = "the last successful backup started at " + time.Unix(p.Last.Whole, 0).UTC().Format(time.RFC3339)
		}
		if p.Failed() {
			evidence += "; backup " + p.Last.ID + ": " + p.Last.Error
		}
		if p.Now != nil {
			evidence += fmt.Sprintf("; backup %s has copied %d of %d shards", p.Run, p.Now.Finished, p.Now.Shards)
			if p.Now.Trouble != "" {
				evidence += ", and its last error was " + p.Now.Trouble
			}
		}
		switch {
		case p.Overdue(d.now.At):
			d.find(codeBackupOverdue, Critical, "backups "+p.Name, "the planned backup is overdue", evidence,
				"backup plans; job list")
		case p.Failed():
			d.find(codeBackupFailed, Warning, "backups "+p.Name, "the last backup failed", evidence,
				"backup plans; a recurring plan retries automatically")
		case p.Now != nil && p.Now.Trouble != "":
			d.find(codeBackupRetrying, Note, "backups "+p.Name, "the running backup has had to retry after an error",
				evidence, "job list")
		case len(p.Last.Missing) > 0:
			d.find(codeBackupTablesMissing, Note, "backups "+p.Name, "some tables in the plan no longer exist",
				strings.Join(p.Last.Missing, ", "),
				"create the plan again with the remaining tables and the same --name")
		}
	}
}

// changes reports feeds that their size limit has trimmed before the retention time.
func (d *doctor) changes() {
	for _, n := range d.now.Nodes {
		d.changesCutShort(n.Addr, n.Metrics)
	}
}

// changesCutShort reports the feeds that their size limit has trimmed on one node.
func (d *doctor) changesCutShort(node string, m metrics.Set) {
	shards := int(m.Sum("arion_replica_changes_cut_short"))
	if shards == 0 {
		return
	}
	var names []string
	for _, x := range m.Samples["arion_replica_table_changes_cut_short"] {
		names = append(names, "table "+x.Labels["table"])
	}
	slices.Sort(names)
	evidence, tables := plural.Count(shards, "shard"), "the tables"
	if len(names) > 0 {
		tables = strings.Join(names, ", ")
		evidence += " of " + tables
	}
	const problem = "changes are deleted before changes.keep has passed, so a lagging consumer has to copy the table again"
	d.find(codeChangesTrimmed, Warning, "node "+node, problem, evidence,
		"raise changes.max_bytes of "+tables+", or lower changes.keep")
}

// pausedDuplications are named at once, before any lag shows.
func (d *doctor) pausedDuplications() {
	for _, t := range d.now.Tables {
		for _, to := range t.PausedTo {
			d.find(codeDuplicationPaused, Warning, "table "+t.Name,
				"its duplication is paused, so the other cluster is falling behind", "to "+to,
				"dup resume "+t.Name+" --to "+to)
		}
	}
}

// files reports servers that are close to their limit of open files, or have a low one. Data files
// and connections both count towards it. A limit of 0 means that it was not reported.
func (d *doctor) files() {
	const next = "raise the limit (ulimit -n) and restart it"
	for subject, s := range d.now.servers() {
		open, limit := s.Metrics.Sum("process_open_fds"), s.Metrics.Sum("process_max_fds")
		if limit > 0 && 100*open > fewFilesPercent*limit {
			d.find(codeFilesRunningOut, Warning, subject, "it is running out of file descriptors",
				fmt.Sprintf("%.0f of %.0f open", open, limit), next)
		}
		if limit > 0 && limit < fewFiles {
			d.find(codeFileLimitLow, Note, subject, "the limit on open files is low", fmt.Sprintf("%.0f", limit), next)
		}
	}
}

// metaCalls reports nodes whose periodic sync with the meta servers is slow. The interval between
// the snapshots may contain a single call, so besides most calls in it being slow, there must have
// been fewSlow slow calls since the node started.
func (d *doctor) metaCalls() {
	earlier := metricsOf(d.before.Nodes)
	// A sync takes a trip to the leader and one to its followers, and the bound of a bucket may be a third of the limit.
	limit := slowSync + 6*d.now.Topology.longestTrip()
	const calls = "arion_rpc_client_call_duration_seconds"
	for _, n := range d.now.Nodes {
		before := earlier[n.Addr]
		if before.At.IsZero() {
			continue
		}
		lately := metrics.SlowerThan(limit, before, n.Metrics, calls, "name", frame.RPCArionSync)
		ever := metrics.SlowerThan(limit, metrics.Set{}, n.Metrics, calls, "name", frame.RPCArionSync)
		if 2*lately.Count > lately.Of && ever.Count >= fewSlow {
			d.find(codeMetaCallsSlow, Warning, "node "+n.Addr, "its calls to the meta servers are slow",
				fmt.Sprintf("calls during the check: %s; %.0f were slow since it started", lately, ever.Count),
				"server_stat -t meta-server")
		}
	}
}

// syncMetric is how long the raft log of a server takes to reach the disk.
const syncMetric = "arion_raft_log_sync_seconds"

// logSyncs reports servers on which more than one percent of the raft log syncs, and at least
// fewSlow, were slow. Only syncs between the two snapshots count, so a past burst is not reported.
func (d *doctor) logSyncs() {
	earlier := metricsOf(d.before.Nodes)
	for _, m := range d.before.Metas {
		earlier[m.Addr] = m.Metrics
	}
	var silent []string
	for subject, s := range d.now.servers() {
		if s.Metrics.At.IsZero() {
			continue // it was not reached, which is a finding of its own
		}
		if !s.Metrics.Has(syncMetric + "_count") {
			silent = append(silent, s.Addr)
			continue
		}
		before := earlier[s.Addr]
		if before.At.IsZero() {
			continue
		}
		slow := metrics.SlowerThan(slowFsync, before, s.Metrics, syncMetric)
		if slow.Count >= fewSlow && 100*slow.Count > slow.Of {
			d.find(codeDiskSyncSlow, Warning, subject, "its disk syncs are slow, which delays every write",
				fmt.Sprintf("syncs during the check: %s", slow),
				"check the disk; arion bench --sync-dir DIRECTORY --table TABLE --workload get --duration 1s")
		}
	}
	if len(silent) > 0 {
		d.find(codeDiskSyncUnmeasured, Note, "cluster", "the latency of disk syncs is not measured",
			"these servers do not report "+syncMetric+": "+some(silent), "server_info")
	}
}

// versions notes a mix of releases, which is normal during a rolling upgrade.
func (d *doctor) versions() {
	nodes := map[string]int{}
	for _, n := range d.now.Nodes {
		if n.Version != "" {
			nodes[n.Version]++
		}
	}
	if len(nodes) < 2 {
		return
	}
	var parts []string
	for _, v := range slices.Sorted(maps.Keys(nodes)) {
		parts = append(parts, v+" on "+plural.Count(nodes[v], "node"))
	}
	d.find(codeVersionsDiffer, Note, "cluster", "the nodes run different versions", strings.Join(parts, ", "),
		"server_info")
}

// stuck reports the shards that cannot elect a leader. The check in shards may miss these, because
// the routing table keeps naming their last leader.
func (d *doctor) stuck() {
	if err := d.now.StuckErr; err != nil {
		d.find(codeStuckShardsUnknown, Warning, "cluster", "cannot get the list of stuck shards from the meta servers",
			err.Error(), "ddd_diagnose")
		return
	}
	const shown = 5
	for _, p := range d.now.Stuck[:min(shown, len(d.now.Stuck))] {
		name := d.shardName(p.Table, p.Shard)
		what := "it has no leader, so its records cannot be read or written"
		if table, dropped := d.now.DroppedTables[p.Table]; dropped {
			what = fmt.Sprintf("it has no leader, so the dropped table %q cannot be recalled yet", table)
		}
		next := "bring the nodes back; if they are permanently lost: shard recover " + name + " --dry-run"
		switch code := d.now.CodeOf(p); {
		case code == TroubleMayServe, d.holdsLease(p):
			what, next = "the meta servers receive no reports from its leader",
				"check the network between the meta servers and the shard's nodes; cluster status"
		case code == TroubleElecting:
			next = "doctor; if this persists, check the network between the shard's nodes"
		case code == TroubleReopens:
			next = d.adviceOnFailures(p)
		case d.hasOldCopies(p):
			next = "first restore the most recent directories, if they exist; then: shard recover " + name + " --dry-run"
		}
		d.find(codeShardLeaderless, Critical, "shard "+name, what, d.withFailures(p), next)
	}
	if all := len(d.now.Stuck); all > shown {
		d.find(codeShardLeaderless, Critical, "cluster", "more shards have no leader", fmt.Sprintf("%d in total", all),
			"ddd_diagnose")
	}
}

// unserved reports slots that a shard has given up in a split, and that no other shard has taken over.
// Every shard may have a leader meanwhile.
func (d *doctor) unserved() {
	for _, s := range d.now.Shards {
		if why := s.Unserved(); why != "" {
			d.find(codeSplitStuck, Critical, "shard "+d.nameOf(&s),
				"its split is stuck, so some of its records cannot be read or written", why,
				"look for \"no base\" in the logs of its nodes, and repair their disks; the split then "+
					"resumes automatically")
		}
	}
}

// holdsLease reports whether a node says that it leads the shard, and has just heard from a majority.
func (d *doctor) holdsLease(s Stuck) bool {
	serves := func(r *arion.ReplicaReport) bool { return r.TableID == s.Table && r.Shard == s.Shard && r.LeaseValid }
	return slices.ContainsFunc(d.now.Nodes, func(n *Node) bool { return slices.ContainsFunc(n.Replicas, serves) })
}

// hasOldCopies tells whether replicas of the shard lie in directories that were put back from a copy. They stay closed,
// whatever comes back.
func (d *doctor) hasOldCopies(s Stuck) bool {
	for _, n := range d.now.Nodes {
		for _, r := range n.Replicas {
			if r.TableID == s.Table && r.Shard == s.Shard && r.State == arion.ReplicaState_LOST && r.AppliedIndex > 0 {
				return true
			}
		}
	}
	return false
}

// names reports tables that a rebuild of the catalog had to rename to NAME-ID, because a new table
// took NAME while they were unknown (see meta/rebuild). Clients that ask for NAME then miss the old
// records. Such a table is recognized by having its own id as the suffix.
func (d *doctor) names() {
	ids := map[string]int32{}
	for _, t := range d.now.Tables {
		ids[t.Name] = t.ID
	}
	for _, t := range d.now.Tables {
		former, found := strings.CutSuffix(t.Name, fmt.Sprintf("-%d", t.ID))
		if other, taken := ids[former]; found && taken {
			d.find(codeTableRenamed, Warning, "table "+t.Name,
				fmt.Sprintf("it was restored under this name, because a newer table is named %q", former),
				fmt.Sprintf("table %d had the name before the meta servers lost their catalog, and table %d took it afterwards",
					t.ID, other),
				fmt.Sprintf("check which table holds the records; then: table rename %[1]s %[1]s-new; table rename %s %[1]s",
					former, t.Name))
		}
	}
}

// shards checks each table's leaders and replica counts as the meta servers see them.
func (d *doctor) shards() {
	for _, t := range d.now.Tables {
		subject := "table " + t.Name
		if t.PlacesErr != nil {
			d.find(codeShardsUnlocated, Critical, subject, "its shards cannot be located", t.PlacesErr.Error(),
				"cluster status")
		}
		var leaderless, missing []string
		for _, p := range t.Places {
			switch {
			case p.Leader == "" && slices.ContainsFunc(d.now.Stuck, func(s Stuck) bool { return s.Table == t.ID && int(s.Shard) == p.Index }):
				// stuck has reported it, with the reason.
			case p.Leader == "":
				leaderless = append(leaderless, d.shardName(t.ID, int32(p.Index)))
			case !p.Whole() && !d.explainedByFailures(t.ID, p):
				missing = append(missing, d.shardName(t.ID, int32(p.Index)))
			}
		}
		if len(leaderless) > 0 {
			d.find(codeShardLeaderless, Critical, subject,
				"some shards have no leader, so their records cannot be read or written",
				fmt.Sprintf("%d of %d: %s", len(leaderless), len(t.Places), some(leaderless)), "cluster status; ddd_diagnose")
		}
		if len(missing) > 0 {
			evidence := fmt.Sprintf("%d of %d: %s", len(missing), len(t.Places), some(missing))
			if _, writable, _ := Health(t.Places); writable == len(t.Places) && !d.now.Topology.hasCut() {
				evidence += ". All its records can be read and written"
			}
			d.find(codeReplicasMissing, Warning, subject, "shards are missing replicas", evidence+d.repairOf(&t, ""),
				d.adviceOnRepair(&t))
		}
		if n := len(t.Places); d.now.Shards != nil && n > 1 && n >= t.Partitions {
			d.find(codeShardsUnsplittable, Note, subject, "its shards cannot be split: each holds a single partition",
				fmt.Sprintf("%d shards, %d partitions", n, t.Partitions), "table double "+t.Name)
		}
		if t.Replicas < 3 {
			next := fmt.Sprintf("table replicas %s 3", t.Name)
			evidence := plural.Count(t.Replicas, "replica")
			if len(d.now.Nodes) < 3 {
				evidence += "; three replicas need three nodes, so add nodes first"
			}
			if len(d.now.Nodes)-d.now.deadNodes() < 3 {
				next = "once three nodes are alive, run " + next
			}
			d.find(codeTooFewReplicas, Note, subject, "it would not survive the loss of a node", evidence, next)
		}
	}
}

// failed reports broken replicas, grouped by node and cause. They are critical if no other
// replica works. Those of leaderless shards are left to stuck, and those on failed disks to failedDisk.
func (d *doctor) failed() {
	single := map[int32]bool{}
	for _, t := range d.now.Tables {
		single[t.ID] = t.Replicas == 1
	}
	noneWorks := d.withoutWorkingReplica()
	for _, n := range d.now.Nodes {
		failed, alone := map[string][]string{}, map[string][]string{}
		all := map[string][]string{}
		for _, r := range n.Replicas {
			if isBroken(r) && !d.isStuck(r) && !onFailedDisk(n, r) {
				why := cmp.Or(r.Error, strings.ToLower(r.State.String()))
				switch name := d.shardName(r.TableID, r.Shard); {
				case single[r.TableID]:
					alone[why] = append(alone[why], name)
				case noneWorks[name]:
					all[why] = append(all[why], name)
				default:
					failed[why] = append(failed[why], name)
				}
			}
		}
		for _, why := range slices.Sorted(maps.Keys(alone)) {
			d.find(codeAllReplicasFailed, Critical, "node "+n.Addr,
				"the only replicas of these shards have failed: "+some(alone[why])+
					"; the damaged data cannot be read", why,
				"back up the readable data: export FILE --table TABLE; then restore the table, see docs/operating/recovery.md")
		}
		for _, why := range slices.Sorted(maps.Keys(all)) {
			what := "some of its replicas have failed: " + some(all[why]) + "; no other replica can take over"
			d.find(codeAllReplicasFailed, Critical, "node "+n.Addr, what+", so the damaged data cannot be read", why,
				"cluster status; if all replicas stay damaged and no copy is kept, "+
					"restore the table, see docs/operating/restore.md")
		}
		for _, why := range slices.Sorted(maps.Keys(failed)) {
			d.find(codeReplicaFailed, Warning, "node "+n.Addr, "some of its replicas have failed: "+some(failed[why])+
				"; the other replicas are still serving", why,
				"cluster status; check the node's log")
		}
	}
}

func isBroken(r *arion.ReplicaReport) bool {
	return r.Error != "" || r.State == arion.ReplicaState_FAILED || r.State == arion.ReplicaState_LOST
}

// withoutWorkingReplica returns the names of the shards whose leader is broken and has no follower to yield to.
func (d *doctor) withoutWorkingReplica() map[string]bool {
	loneLeader := map[string]string{}
	for _, t := range d.now.Tables {
		for _, p := range t.Places {
			if len(p.Followers) == 0 {
				loneLeader[d.shardName(t.ID, int32(p.Index))] = p.Leader
			}
		}
	}
	names := map[string]bool{}
	for _, n := range d.now.Nodes {
		for _, r := range n.Replicas {
			if !isBroken(r) {
				continue
			}
			if name := d.shardName(r.TableID, r.Shard); n.Has(loneLeader[name]) {
				names[name] = true
			}
		}
	}
	return names
}

func (d *doctor) isStuck(r *arion.ReplicaReport) bool {
	return slices.ContainsFunc(d.now.Stuck, func(s Stuck) bool { return s.Table == r.TableID && s.Shard == r.Shard })
}

// lags reports shards whose slowest replica is more than lagEntries behind the leader. That is
// the best that can be said under meta servers that do not tell which replicas have caught up.
func (d *doctor) lags() {
	if d.now.Progress != nil {
		return
	}
	sizes := Sizes(d.now.Nodes)
	for _, t := range d.now.Tables {
		for _, index := range slices.Sorted(maps.Keys(sizes[t.ID])) {
			if lag := sizes[t.ID][index].Lag(); lag > lagEntries {
				d.find(codeFollowerLagging, Warning, "shard "+d.shardName(t.ID, int32(index)),
					"a follower is far behind its leader", fmt.Sprintf("%d log entries", lag), "table stat "+t.Name)
			}
		}
	}
}

// hot reports the shards that HotShards finds. The advice begins with hot_keys, because a split
// cannot spread the load of a single hash key.
func (d *doctor) hot() {
	for _, h := range HotShards(d.before, d.now) {
		d.find(codeShardHot, Warning, "shard "+d.shardName(h.Table.ID, int32(h.Shard)),
			fmt.Sprintf("it is hot: it receives far more %ss than the other shards of table %s", h.Kind, h.Table.Name),
			fmt.Sprintf("%.0f %ss/s, against an average of %.0f for the others", h.Rate, h.Kind, h.Others),
			fmt.Sprintf("hot_keys %s.%d; if the load is spread over many keys, shard split %[1]s.%[2]d", h.Table.Name, h.Shard))
	}
}

// some shortens a list.
func some(list []string) string {
	const shown = 8
	if len(list) > shown {
		return strings.Join(list[:shown], ", ") + ", …"
	}
	return strings.Join(list, ", ")
}
