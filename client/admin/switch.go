package admin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"time"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/ops"
)

// denyWrites is the value of setting.DenyClients that makes a table a standby: clients can read it,
// and their writes fail. Switch sets and removes exactly this value, and takes any other for an
// operator's decision.
const denyWrites = setting.StandbyDenial

// sureAfter is how long all shards must report continuously that they are drained. It allows time
// for the setting that denies writes to reach every server, so that a newly elected leader denies
// them too.
const sureAfter = 3 * time.Second

// SwitchOptions adjust a switch.
type SwitchOptions struct {
	// There are the options with which to connect to the other cluster.
	There []client.Option
	// Certs is the directory in node.dir/certs of the servers there, with a certificate for this cluster.
	Certs string
	// KeepLaterWrites skips the comparison of the tables. What was written or deleted only there, or what
	// a restore has undone, then comes here.
	KeepLaterWrites bool
	// Compared, unless nil, is told concurrently how many further records have been compared.
	Compared func(records int)
}

// Check returns an error if the options cannot be used.
func (o SwitchOptions) Check() error { return checkCerts(o.Certs) }

// CheckSwitch returns what keeps the local table from becoming the standby of its destination.
func (d Duplication) CheckSwitch() error {
	t := d.Table
	if d.To.Paused {
		return misuse("the duplication is paused", "run dup resume to resume it")
	}
	if len(d.To.Filter) > 0 {
		return filtered()
	}
	if l, _ := setting.ParseBulkLoad(t.Envs[setting.BulkLoadName]); l.Running() { // denying writes does not stop it
		return &Failure{Kind: ErrBusy, What: "a bulk load is running, and would overwrite clients' writes in the other " +
			"cluster", Advice: "run bulk_load status to see its progress"}
	}
	// A table has one rule of denial. Replacing an operator's could let clients read again.
	if rule := t.Envs[setting.DenyClients]; rule != "" && rule != denyWrites {
		return &Failure{Kind: ErrDenialSet, What: "the table denies client requests with the rule " + rule +
			", which a switch would replace",
			Advice: "run envs set " + setting.DenyClients + " " + denyWrites + " --table " + word(t.Name) +
				", then run dup switch again"}
	}
	return nil
}

func filtered() error {
	return &Failure{Kind: ErrState, What: "the duplication has a filter, so the other cluster is missing records",
		Advice: "remove the filter with set_xdr_filter, which also sends the missing records"}
}

// Switch performs a planned failover: the destination of d takes over, with every write that this cluster
// has acknowledged, and sends its changes back. It returns the meta servers to which clients should go.
//
// It checks both clusters before it changes either, because a switch that stops halfway leaves clients
// with nowhere to write. If it does stop there, the error has the kind ErrHalfSwitched, and the same call
// finishes it. That kind means that this call or an earlier one may have denied writes.
//
// The checks are made on the table and the duplication as they are now, not as d has them.
func (a *Admin) Switch(ctx context.Context, d Duplication, o SwitchOptions) (metas []string, err error) {
	if !d.planned && !d.found {
		return nil, misuse("the duplication was not returned by FindDuplication", "")
	}
	if err := o.Check(); err != nil {
		return nil, err
	}
	if err := a.step(ctx, func(ctx context.Context) error {
		t, err := a.reread(ctx, &d.Table)
		if err == nil {
			d, err = d.within(t)
		}
		return cmp.Or(err, d.CheckSwitch())
	}); err != nil {
		return nil, err
	}
	h := &handover{SwitchOptions: o, here: a, from: d.Table, to: d.To, mayDeny: d.Table.Envs[setting.DenyClients] == denyWrites}
	if err := h.reachOther(ctx); errors.Is(err, errLaterWrites) {
		return nil, &Failure{Kind: ErrRestored, What: "nothing was changed: " + err.Error(),
			Advice: "to roll back the other cluster too, run dup rm on both clusters, drop or rename the other cluster's " +
				"table, and run dup add; to accept those writes, use --keep_later_writes"}
	} else if err != nil {
		return nil, &Failure{Kind: ErrCannotTakeOver, What: "the other cluster cannot take over, and nothing was changed: " + err.Error(), Cause: err,
			Advice: "run dup ls to see how far it is behind"}
	}
	defer h.there.c.Close()
	if err := h.switchOver(ctx); err != nil {
		return nil, h.stopped(err)
	}
	if err := a.step(ctx, h.confirmDenial); err != nil {
		a.say("the switch is complete, but you may still be able to re-enable writes to this table without the control "+
			"right: %v", err)
	}
	if h.unproven {
		a.say("servers of an earlier release do not report which table they sent to: if %q was renamed or replaced in "+
			"the other cluster, compare the two tables", d.To.Table)
	}
	return h.metas, nil
}

// handover is a switch under way. Tables are addressed by their names, which may pass to others at any
// time, so every step checks that they still mean the two that it began with.
type handover struct {
	SwitchOptions
	here, there *Admin
	metas       []string // by which there was opened
	from        Table
	to          Destination
	// number is that of the table which is to take over, or 0 if its cluster does not tell.
	number uint64
	// unproven says that the last reports could not be compared with number.
	unproven bool
	trouble  string // the error of a shard that was shown last
	// mayDeny says that the local table denies writes for a switch, or has been asked to.
	mayDeny bool
}

// stopped gives the error of switchOver the kind that tells in which state it has left the table.
func (h *handover) stopped(err error) error {
	_, described := errors.AsType[*Failure](err)
	switch {
	case errors.Is(err, ErrTablesDiffer), errors.Is(err, ErrNotCompared), described && !h.mayDeny:
		return err
	case !h.mayDeny:
		return &Failure{Kind: ErrCannotTakeOver, What: "the switch stopped, and nothing was changed: " + err.Error(),
			Cause:  err,
			Advice: "run dup ls to see how far the other cluster is behind"}
	}
	giveUp := "to abandon the switch, run envs del " + setting.DenyClients + " --table " + word(h.from.Name) +
		" gives it up"
	if errors.Is(err, client.ErrDenied) {
		giveUp += "; both may have to be run by a user who has the missing right"
	}
	return &Failure{Kind: ErrHalfSwitched,
		What: fmt.Sprintf("the switch is not finished, and table %q may be denying writes: %v", h.from.Name, err), Cause: err,
		Advice: "run dup switch again to continue; " + giveUp}
}

// checkSending fails if the duplication has been removed from t, paused or filtered, so that not all writes would arrive.
func (h *handover) checkSending(t Table) error {
	d, err := Duplication{To: h.to}.within(t)
	if err == nil && len(d.To.Filter) > 0 {
		return filtered()
	}
	if err == nil && d.To.Paused {
		return &Failure{Kind: ErrState, What: "the duplication has been paused", Advice: "run dup resume to resume it"}
	}
	return err
}

// reachOther connects to the other cluster and checks that its table can take over. Unless there is an
// error, the caller closes h.there.
func (h *handover) reachOther(ctx context.Context) error {
	if err := h.connect(ctx); err != nil {
		return err
	}
	err := h.here.step(ctx, func(ctx context.Context) (err error) {
		if h.to.ToPegasus() {
			_, err = h.there.c.Table(h.to.Table).Partitions(ctx)
			return err
		}
		there, back, err := h.planTakeOver(ctx)
		if err == nil {
			err = h.checkRightsThere(ctx, &there, back)
		}
		if err == nil {
			h.sayMissingIndexes(&there)
			h.number, err = tableNumber(ctx, h.there.c, h.to.Table)
		}
		return err
	})
	if err == nil && !h.to.ToPegasus() {
		err = h.here.step(ctx, h.checkRestored)
	}
	if err != nil {
		return errors.Join(err, h.there.Close())
	}
	return nil
}

// checkRightsThere fails if the other cluster would refuse the changes of takeOver.
func (h *handover) checkRightsThere(ctx context.Context, t *Table, back []Destination) error {
	if err := h.there.checkRightToSet(ctx, t, setting.DuplicateTo, setting.DuplicationsText(back)); err != nil {
		return err
	}
	return h.there.checkRightToSet(ctx, t, setting.DenyClients, "")
}

// sayMissingIndexes warns of the indexes that the table there lacks, since duplication sends only records.
func (h *handover) sayMissingIndexes(there *Table) {
	own, _ := setting.Parse(h.from.Envs) // the meta servers have checked both
	other, _ := setting.Parse(there.Envs)
	for _, x := range own.IndexesInForce() {
		if !slices.ContainsFunc(other.IndexesInForce(), x.Same) {
			h.here.say("the other cluster's table lacks the index %q as it is defined here: queries that need the index "+
				"will fail until you create it there", x.Name)
		}
	}
}

// connect opens h.there, to the meta servers of the setting or, if none answers, to those that the senders know.
func (h *handover) connect(ctx context.Context) (err error) {
	h.metas = h.to.Metas
	if h.there, err = h.here.openOther(ctx, h.metas, h.There); err == nil {
		return nil
	}
	return h.here.step(ctx, func(ctx context.Context) error {
		if h.metas = h.here.withPresentMetas(ctx, []Destination{h.to})[0].Metas[len(h.to.Metas):]; len(h.metas) > 0 {
			h.there, err = h.here.openOther(ctx, h.metas, h.There)
		}
		return err
	})
}

// tableNumber returns the random number of the table that has a name now, or 0 if the meta servers are
// of a release that does not tell.
func tableNumber(ctx context.Context, conn *client.Client, name string) (uint64, error) {
	routing, err := conn.QueryRouting(ctx, name)
	if err != nil || routing.TableNumber == nil {
		return 0, err
	}
	return uint64(*routing.TableNumber), nil
}

const laterWritesNote = "this table was restored from a backup, and the other cluster's table is older: it keeps " +
	"the writes made after that backup, because the later write wins, and a switch would bring those writes back here"

var errLaterWrites = errors.New(laterWritesNote)

// olderThanRestored reports whether there may hold writes that the restore of here has undone.
func olderThanRestored(there, here *Table) bool {
	return here.Envs[setting.RestoredFrom] != "" && there.Created.Before(here.Created)
}

// checkRestored refuses a switch that would undo a restore. There is nothing left to undo if the table
// there sends to this one already.
func (h *handover) checkRestored(ctx context.Context) error {
	if h.from.Envs[setting.RestoredFrom] == "" || h.KeepLaterWrites {
		return nil
	}
	t, err := h.there.GetTable(ctx, h.to.Table)
	if err != nil {
		return err
	}
	own, err := tableNumber(ctx, h.here.Client(), h.from.Name)
	if err != nil {
		return err
	}
	back, err := duplicationsOf(&t)
	if err != nil {
		return err
	}
	reports, _ := h.there.duplicationReports(ctx) // without them it is not known to send
	sends := slices.ContainsFunc(reports, func(r ops.Duplication) bool { return r.Table == t.Name && own != 0 && r.Into == own })
	// A table that was made within the second of the restore is older if it sends to another.
	elsewhere := len(back) > 0 && !t.Created.After(h.from.Created)
	if !sends && (elsewhere || olderThanRestored(&t, &h.from)) {
		return errLaterWrites
	}
	return nil
}

// switchOver performs a planned failover. It waits until the lag is small, denies writes here,
// waits until the remaining changes have been sent, compares the tables if the duplication was
// one-way, and only then enables writes on the other side and sets up duplication back. The first
// wait keeps the write outage short. The last two steps are skipped for Apache Pegasus.
//
// Only a failed comparison is rolled back, so other errors may leave the table denying writes. Every
// step is idempotent, and running the command again completes the switch.
func (h *handover) switchOver(ctx context.Context) error {
	if err := h.waitCaughtUp(ctx); err != nil {
		return err
	}
	deniedBefore := false
	err := h.here.step(ctx, func(ctx context.Context) error {
		t, err := h.sameTables(ctx) // the wait may have been long
		if err := cmp.Or(err, h.checkSending(t), (Duplication{Table: t, To: h.to}).CheckSwitch()); err != nil {
			return err
		}
		deniedBefore = t.Envs[setting.DenyClients] == denyWrites
		err = h.here.replaceEnvOf(ctx, &t, setting.DenyClients, denyWrites)
		h.mayDeny = deniedBefore || err == nil || IsUnknownOutcome(err)
		return err
	})
	if err == nil {
		err = h.waitDrained(ctx)
	}
	if err == nil {
		err = h.proveEqual(ctx, deniedBefore)
	}
	if err != nil {
		return err
	}
	return h.here.step(ctx, h.takeOver)
}

// sameTables returns the local table as it is now, and fails if either name has passed to another.
func (h *handover) sameTables(ctx context.Context) (Table, error) {
	t, err := h.here.reread(ctx, &h.from)
	if errors.Is(err, client.ErrTableReplaced) {
		return t, fmt.Errorf("table %s in this cluster: %w", strconv.Quote(t.Name), client.ErrTableReplaced)
	}
	if err != nil || h.number == 0 {
		return t, err
	}
	number, err := tableNumber(ctx, h.there.c, h.to.Table)
	if err == nil && number != h.number {
		err = fmt.Errorf("table %s in the other cluster: %w", strconv.Quote(h.to.Table), client.ErrTableReplaced)
	}
	return t, err
}

// await polls the reports of the shards until done is true of their sum. whole says that every shard
// has reported, and about the table that is to take over: until a sender notices that the name has
// changed hands there, its progress is that of another. The wait fails if that happens again, or if the
// duplication is paused or removed, or if the caller lacks a right.
func (h *handover) await(ctx context.Context, what string, done func(sum ops.DuplicationSummary, whole bool) bool) error {
	var obstacle error
	err := h.here.until(ctx, what, func(ctx context.Context) (bool, error) {
		if t, err := h.sameTables(ctx); err == nil {
			obstacle = h.checkSending(t)
		} else if errors.Is(err, client.ErrTableReplaced) {
			obstacle = err
		}
		if obstacle != nil {
			return true, nil //nolint:nilerr // the wait is over
		}
		reports, err := h.here.duplicationReports(ctx)
		if errors.Is(err, client.ErrDenied) { // the servers do not say which right it is
			err = &Failure{Kind: client.ErrDenied, Cause: err, Advice: "run grant USER viewer '*' to grant that right",
				What: "the switch stopped: monitoring the shards requires the right list on this cluster"}
		}
		reports = slices.DeleteFunc(reports, func(r ops.Duplication) bool { return r.ID != h.to.ID })
		sum := ops.SumDuplications(reports)[h.to.ID]
		h.unproven = !h.to.ToPegasus() && (h.number == 0 || slices.ContainsFunc(reports, func(r ops.Duplication) bool { return r.Into == 0 }))
		astray := h.number != 0 && slices.ContainsFunc(reports, func(r ops.Duplication) bool { return r.Into != 0 && r.Into != h.number })
		if sum.Error != "" && sum.Error != h.trouble {
			h.trouble = sum.Error
			h.here.say("a shard reports: %s", sum.Error)
		}
		return done(sum, err == nil && sum.Whole && !astray), err
	})
	return cmp.Or(err, obstacle)
}

// closeBehind is the lag below which a switch denies writes: clients wait for what is left to send.
const closeBehind = 5 * time.Second

// waitCaughtUp waits until every shard has finished its copy, sends without an error and lags by
// less than closeBehind. Nothing has been changed yet, so it is safe to interrupt.
func (h *handover) waitCaughtUp(ctx context.Context) error {
	return h.await(ctx, "waiting until the other cluster has nearly caught up; writes are still allowed",
		func(sum ops.DuplicationSummary, whole bool) bool {
			return whole && sum.State == ops.DuplicationFollows && sum.Error == "" && sum.BehindMS < closeBehind.Milliseconds()
		})
}

// waitDrained waits until all shards have reported for sureAfter that their last write is sent.
// Any poll that fails or misses a shard starts that period anew.
func (h *handover) waitDrained(ctx context.Context) error {
	var since time.Time
	return h.await(ctx, "waiting until the last write has been sent", func(sum ops.DuplicationSummary, whole bool) bool {
		if !whole || !sum.Drained {
			since = time.Time{}
			return false // a node may be restarting
		}
		if since.IsZero() {
			since = time.Now()
		}
		return time.Since(since) > sureAfter
	})
}

// planTakeOver reads the table in the other cluster, and returns it with the duplications that it
// is to have after the switch. An existing duplication back to this table is kept, because a new
// one would begin with a full copy. It fails if an operator has paused that one or denied clients.
func (h *handover) planTakeOver(ctx context.Context) (t Table, all []Destination, err error) {
	if t, err = h.there.GetTable(ctx, h.to.Table); err == nil {
		all, err = duplicationsOf(&t)
	}
	if err != nil {
		return t, nil, err
	}
	if v, _ := setting.Parse(t.Envs); (v.Deny.Writes || v.Deny.Reads) && t.Envs[setting.DenyClients] != denyWrites {
		return t, nil, fmt.Errorf(
			"the other cluster's table denies client requests with the rule %s; run envs del %s on that cluster",
			t.Envs[setting.DenyClients], setting.DenyClients)
	}
	back := Destination{ID: rand.Uint64() | 1, Metas: h.here.MetaServers(ctx), Table: h.from.Name, Certs: h.Certs}
	i := indexOfDestination(all, back)
	if i < 0 { // it may name meta servers that this cluster has replaced since
		i = indexOfDestination(h.there.withPresentMetas(ctx, all), back)
	}
	switch {
	case i < 0:
		all = append(all, back)
	case all[i].Paused:
		err = errors.New("the duplication back to this cluster is paused; run dup resume on the other cluster")
	}
	return t, all, err
}

// takeOver lets the other cluster accept writes, and then has it send them here. Writes between the
// two steps are not lost, because a new duplication begins with a full copy. The table is read
// again, since the waits before may have been long, and both names are checked before and after.
func (h *handover) takeOver(ctx context.Context) error {
	if _, err := h.sameTables(ctx); err != nil || h.to.ToPegasus() {
		return err
	}
	t, all, err := h.planTakeOver(ctx)
	if err == nil && t.Envs[setting.DenyClients] == denyWrites {
		err = h.there.replaceEnvOf(ctx, &t, setting.DenyClients, "")
	}
	if err == nil && setting.DuplicationsText(all) != t.Envs[setting.DuplicateTo] {
		err = h.there.setDuplications(ctx, &t, all)
	}
	if err == nil {
		_, err = h.sameTables(ctx)
	}
	return err
}
