package sim

// planted are mistakes that the generator must find. In each edit, MUTANT is true when the program
// runs as that mutant, so one build serves them all.
var planted = []mutant{
	// Mends that are taken out again.
	{"step-overwrites-rules-of-its-version", []edit{
		{"replica/apply/rewrite.go", "&& !o.has(release.StampedRules) {", "&& (MUTANT || !o.has(release.StampedRules)) {"},
	}},
	{"rule-keeps-write-times", []edit{
		{"replica/apply/lazy.go", "if o.has(release.StampedRules) {", "if !MUTANT && o.has(release.StampedRules) {"},
	}},
	{"owed-changes-count-as-arrived", []edit{
		{"replica/duplicate/owed.go", "\tif encoded == nil {", "\tif MUTANT || encoded == nil {"},
	}},
	{"restore-chooses-by-name", []edit{
		{"client/admin/restorechoice.go", "\tif r.Backup == \"\" && holder != nil &&", "\tif MUTANT {\n\t\tholder = nil\n\t}\n\tif r.Backup == \"\" && holder != nil &&"},
	}},
	{"restore-ends-with-a-dropped-table", []edit{
		{"client/admin/restore.go", "if !r.All || !r.timed() {", "if MUTANT || !r.All || !r.timed() {"},
		{"client/admin/restore.go", "\tif len(r.picks) == 0 {\n", `for i := range r.picks {
			for _, other := range r.picks {
				if MUTANT && r.picks[i].untilMS > other.untilMS && other.untilMS > 0 {
					r.picks[i].untilMS = other.untilMS
				}
			}
		}
		if len(r.picks) == 0 {
`},
	}},
	{"switch-to-a-replaced-table", []edit{
		{"internal/rpc/mux.go", "return (r.NameTag != 0 ||", "return !MUTANT && (r.NameTag != 0 ||"},
		{"client/admin/switch.go", "astray := h.number != 0 &&", "astray := !MUTANT && h.number != 0 &&"},
		{"client/admin/switch.go", "\tif err == nil {\n\t\terr = h.proveEqual(", "\tif err == nil && !MUTANT {\n\t\terr = h.proveEqual("},
	}},
	{"servers-learn-no-metas", []edit{
		{"internal/discovery/list.go", "(all []string) {\n",
			"(all []string) {\n\tif MUTANT {\n\t\treturn slices.Clone(l.configured)\n\t}\n"},
	}},
	{"clients-learn-no-metas", []edit{
		{"client/internal/route/members.go", "\tif len(members) == 0 {\n", "\tif MUTANT || len(members) == 0 {\n"},
	}},
	{"doctor-misses-a-stuck-split", []edit{
		{"meta/reconcile/split.go", "\tif !parent.Cut() || parent.Child != 0 {\n\t\treturn \"\"", "\tif MUTANT || !parent.Cut() || parent.Child != 0 {\n\t\treturn \"\""},
	}},
	{"wipe-during-a-stuck-split", []edit{
		{"replica/gate/allow.go", "case p.write.Place().Scope == kv.ByRule &&", "case !MUTANT && p.write.Place().Scope == kv.ByRule &&"},
	}},
	{"half-a-wipe-called-a-refusal", []edit{
		{"client/wipe.go", "ok && slot > 0 {", "!MUTANT && ok && slot > 0 {"},
	}},
	{"backups-tear-transactions", []edit{
		{"meta/backups/make.go", "if !t.HasTransactions() &&", "if (MUTANT || !t.HasTransactions()) &&"},
		{"meta/backups/make.go", "(t.HasTransactions() ||", "(!MUTANT && t.HasTransactions() ||"},
	}},
	{"commit-ignores-a-fence", []edit{
		{"replica/apply/keystep.go", "o.txns.Monitors[s.ID]; fenced ||", "o.txns.Monitors[s.ID]; !MUTANT && fenced ||"},
	}},
	{"recovery-rolls-a-commit-back", []edit{
		{"replica/route/steps.go", "\tif r.status == kv.OK {\n", "\tif !MUTANT && r.status == kv.OK {\n"},
	}},
	{"rehearsals-miss-their-own-writes", []edit{
		{"replica/eval/walk.go", "\tm.leading = b.meter == nil &&", "\tif MUTANT && b.meter == nil {\n\t\tm.own = none\n\t}\n\tm.leading = b.meter == nil &&"},
	}},
	{"reads-ignore-locks", []edit{
		{"replica/gate/locks.go", "\tif !p.replica.HasLocks() ||", "\tif MUTANT || !p.replica.HasLocks() ||"},
	}},
	{"lease-by-the-leaders-own-timeout", []edit{
		{"internal/raft/core/lease.go", "lease = min(lease, o.lease)", "if !MUTANT {\n\t\t\tlease = min(lease, o.lease)\n\t\t}"},
	}},
	{"silent-connections-are-kept", []edit{
		{"internal/raft/receipt.go", "if c.silence.Add(1) != c.maxSilence {",
			"if MUTANT || c.silence.Add(1) != c.maxSilence {"},
	}},
	{"leader-stays-without-commits", []edit{
		{"internal/raft/core/stall.go", "case lasted(&c.commitStall, c.unreached):", "case !MUTANT && lasted(&c.commitStall, c.unreached):"},
	}},
	{"leader-stays-without-applying", []edit{
		{"internal/raft/core/stall.go", "case lasted(&c.applyStall, c.overtaken):", "case !MUTANT && lasted(&c.applyStall, c.overtaken):"},
	}},
	{"lagging-replicas-count", []edit{
		{"meta/track/track.go", "r.CaughtUp = r.Lag == nil", "if MUTANT {\n\tr.Lag = nil\n}\nr.CaughtUp = r.Lag == nil"},
	}},
	{"log-is-not-kept-for-a-snapshot", []edit{
		{"internal/raft/core/backlog.go", "case p.needs == 0 || p.needs >= upTo:", "case MUTANT || p.needs == 0 || p.needs >= upTo:"},
	}},
	{"split-reorders-writes", []edit{
		{"replica/gate/split.go", "\tif !p.replica.Slots().Has(p.slot) {\n\t\treturn true", "\tif !p.replica.Slots().Has(p.slot) {\n\t\treturn !MUTANT"},
		{"replica/gate/split.go", "|| h.Submitted.Load() > 0 ||", "|| !MUTANT && h.Submitted.Load() > 0 ||"},
	}},

	// The mutants of test/chaos that break a promise to clients.
	{"lease-margin-negative", []edit{
		{"internal/raft/core/lease.go", "ownLease() time.Duration {", "ownLease() time.Duration {\n\tif MUTANT {\n\t\treturn c.ticks(c.cfg.ElectionTicks + 30)\n\t}\n"},
	}},
	{"leader-reads-without-a-lease", []edit{
		{"replica/shard/shard.go", "\tp.group.NoteRead()\n", "\tif MUTANT && p.leadership.get().mine {\n\t\treturn true\n\t}\n\tp.group.NoteRead()\n"},
	}},
	{"followers-read", []edit{
		{"replica/shard/shard.go", "\tp.group.NoteRead()\n", "\tif MUTANT && !p.leadership.get().mine {\n\t\treturn true\n\t}\n\tp.group.NoteRead()\n"},
	}},
	{"acknowledges-before-commit", []edit{
		{"replica/shard/proposer.go", "\tr.mu.Lock()\n\tr.flights = append(", `if _, put := f.writes[0].op.(*kv.Put); MUTANT && put {
			f.writes[0].done(kv.Outcome{}, nil)
			f.writes[0].done, f.writes[0].trace = func(kv.Outcome, error) {}, nil
		}
		r.mu.Lock()
		r.flights = append(`},
	}},
	{"unknown-outcomes-called-refusals", []edit{
		{"replica/shard/proposer.go", "\tf.fail(kv.ErrTimeout)\n", "\tif MUTANT {\n\t\tf.fail(kv.ErrNotLeader)\n\t\tcontinue\n\t}\n\tf.fail(kv.ErrTimeout)\n"},
	}},
	{"apply-by-the-wall-clock", []edit{
		{"replica/apply/apply.go", "nowSec: record.SecondsAt(stamp)",
			"nowSec: record.SecondsAt(map[bool]uint64{false: stamp, true: uint64(wall.Now().UnixMilli())}[MUTANT])"},
		{"replica/apply/apply.go", "import (\n", "import (\n\twall \"time\"\n"},
	}},
	{"applies-again-after-a-restart", []edit{
		{"replica/shard/machine.go", "{ return m.applied.Load() }",
			"{\n\tif last := m.applied.Load(); MUTANT {\n\t\treturn last - min(last, 5)\n\t}\n\treturn m.applied.Load()\n}"},
		{"replica/apply/apply.go", "\tif index <= a.state.AppliedIndex {\n", "\tif !MUTANT && index <= a.state.AppliedIndex {\n"},
	}},
	{"row-cache-keeps-what-a-write-replaces", []edit{
		{"replica/engine/rowcache/engine.go", "\tif e.used.Load() {\n\t\te.takeOut(b)\n", "\tif !MUTANT && e.used.Load() {\n\t\te.takeOut(b)\n"},
	}},
	{"failed-reads-are-no-damage", []edit{{"replica/shard/damage.go", "(err); ok {", "(err); ok && !MUTANT {"}}},
	{"transactions-wait-for-the-sync-interval", []edit{
		{"replica/shard/envelope.go", "command.MustSync(body)", "(!MUTANT && command.MustSync(body))"},
	}},
	{"retry-gets-a-new-id", []edit{{"client/once.go", "\tcase c.maybe:", "\tcase c.maybe && !MUTANT:"}}},
	{"original-runs-after-its-retry", []edit{{"replica/apply/once.go", "<= marks.RetriedMS:", "<= marks.RetriedMS && (id.Retry || !MUTANT):"}}},
	{"outcome-lacks-its-result", []edit{{"replica/apply/outcomes.go", "&& out.Plain()", "&& (MUTANT || out.Plain())"}}},
}
