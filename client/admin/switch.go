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
	"github.com/arionkv/arion/internal/toolapi"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/ops"
)

// denyWrites is the value of setting.DenyClients that makes a table a standby: clients can read it, but their
// writes fail. Switch sets and removes only this exact value, and treats any other value as an operator's
// decision.
const denyWrites = setting.StandbyDenial

// drainedPeriod is how long all shards must continuously report that they have sent all changes. It allows time
// for the setting that denies writes to reach every server, so that a newly elected leader also denies
// writes.
const drainedPeriod = 3 * time.Second

// SwitchOptions configure Switch.
type SwitchOptions struct {
	// There contains the client options for connecting to the destination cluster.
	There []client.Option
	// Certs names the directory under node.dir/certs on the destination's servers that contains a certificate
	// for this cluster.
	Certs string
	// KeepLaterWrites skips the comparison of the two tables. Writes and deletes that were made only in the
	// destination, and writes that a local restore has undone, are then duplicated back to this cluster.
	KeepLaterWrites bool
	// Compared, if not nil, is called with the number of records in each batch that has been compared. It may
	// be called concurrently.
	Compared func(records int)
}

// Check returns an error if the options are invalid.
func (o SwitchOptions) Check() error { return checkCerts(o.Certs) }

// CheckSwitch returns an error if something prevents a switchover, in which the destination table takes over and
// the local table becomes its standby.
func (d Duplication) CheckSwitch() error {
	t := d.Table
	if d.To.Paused {
		return misuse("the duplication is paused", "run dup resume to resume it")
	}
	if hasHadFilter(&d.To) {
		return filtered()
	}
	// denying writes does not stop a bulk load
	if l, _ := setting.ParseBulkLoad(t.Envs[setting.BulkLoadName]); l.Running() {
		return &Failure{Kind: ErrBusy, What: "a bulk load is running, and would overwrite clients' writes in the other " +
			"cluster", Advice: "run bulk_load status to see its progress"}
	}
	// A table has only one deny rule. Replacing an operator's rule could allow clients to read again.
	if rule := t.Envs[setting.DenyClients]; rule != "" && rule != denyWrites {
		return &Failure{Kind: ErrDenialSet, What: "the table denies client requests with the rule " + rule +
			", which a switch would replace",
			Advice: "run envs set " + setting.DenyClients + " " + denyWrites + " --table " + word(t.Name) +
				", then run dup switch again"}
	}
	return nil
}

func hasHadFilter(to *Destination) bool { return len(to.Filter) > 0 || len(to.RemovedFilter) > 0 }

const sendExcluded = "to send all records, run dup rm, and dup add without a filter"

func filtered() error {
	return &Failure{Kind: ErrState, What: "the duplication has a filter or has had one, so the other cluster is missing " +
		"records", Advice: sendExcluded}
}

// Switch performs a planned failover. The destination of d takes over with every write that this cluster has
// acknowledged, and starts duplicating its changes back. Switch returns the meta servers that clients should
// connect to.
//
// It checks both clusters before changing either, because a switchover that stops halfway leaves clients
// unable to write to either cluster. If that does happen, the error matches ErrHalfSwitched, and repeating
// the call completes the switchover. ErrHalfSwitched means that this call or an earlier one may have blocked
// writes to the local table.
//
// The checks use the current state of the table and the duplication, not the state recorded in d.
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
	if h.addsWayBack {
		if err := h.checkEarlierWipes(ctx); err != nil {
			return nil, h.stopped(err)
		}
	}
	if err := h.switchOver(ctx); err != nil {
		return nil, h.stopped(err)
	}
	if err := a.step(ctx, h.confirmDenial); err != nil {
		a.say("the switch is complete, but you may still be able to re-enable writes to this table without the control "+
			"right: %v", err)
	}
	return h.metas, nil
}

// handover holds the state of a switchover in progress. Tables are addressed by name, and a name may be
// reassigned at any time, so every step checks that the names still refer to the original two tables.
type handover struct {
	SwitchOptions
	here, there *Admin
	metas       []string // the addresses used to connect to the other cluster
	from        Table
	to          Destination
	// number is the number of the table that will take over, or 0 if its cluster does not report table numbers.
	number  uint64
	trouble string // the shard error that was reported most recently
	// mayDeny is set if the local table denies writes for a switchover, or a request to do so may have been
	// applied.
	mayDeny bool
	// addsWayBack is set if the other table is not duplicated to the local one yet.
	addsWayBack bool
}

// stopped wraps an error from switchOver in a Failure whose kind indicates the state in which the table was
// left.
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
	giveUp := "or run envs del " + setting.DenyClients + " --table " + word(h.from.Name) +
		" to abandon the switch"
	if errors.Is(err, client.ErrDenied) {
		giveUp += "; both commands may require a user with the missing right"
	}
	return &Failure{Kind: ErrHalfSwitched,
		What: fmt.Sprintf("the switch is not finished, and table %q may be denying writes: %v", h.from.Name, err), Cause: err,
		Advice: "run dup switch again to continue; " + giveUp}
}

// checkSending fails if the duplication has been removed from t, paused or given a filter, because some
// writes would then not reach the destination.
func (h *handover) checkSending(t Table) error {
	d, err := Duplication{To: h.to}.within(t)
	if err == nil && hasHadFilter(&d.To) {
		return filtered()
	}
	if err == nil && d.To.Paused {
		return &Failure{Kind: ErrState, What: "the duplication has been paused", Advice: "run dup resume to resume it"}
	}
	return err
}

// reachOther connects to the other cluster and checks that its table can take over. On success, the caller
// must close h.there.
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

// checkRightsThere fails if the caller lacks the rights in the other cluster for the changes that takeOver
// makes.
func (h *handover) checkRightsThere(ctx context.Context, t *Table, back []Destination) error {
	if err := h.there.checkRightToSet(ctx, t, setting.DuplicateTo, setting.DuplicationsText(back)); err != nil {
		return err
	}
	return h.there.checkRightToSet(ctx, t, setting.DenyClients, "")
}

// sayMissingIndexes warns about indexes that the destination table lacks. Duplication copies only records,
// not index definitions.
func (h *handover) sayMissingIndexes(there *Table) {
	own, _ := setting.Parse(h.from.Envs) // the meta servers have already validated both tables' settings
	other, _ := setting.Parse(there.Envs)
	for _, x := range own.IndexesInForce() {
		if !slices.ContainsFunc(other.IndexesInForce(), x.Same) {
			h.here.say("the other cluster's table lacks the index %q as it is defined here: queries that need the index "+
				"will fail until you create it there", x.Name)
		}
	}
}

// connect opens h.there. It uses the configured meta servers or, if none responds, those that the sending
// shards have discovered.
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

// tableNumber returns the random number of the table that currently has the given name, or 0 on Apache
// Pegasus, which has no table numbers.
func tableNumber(ctx context.Context, conn *client.Client, name string) (uint64, error) {
	routing, err := toolapi.Of(conn).QueryRouting(ctx, name)
	if err != nil || routing.TableNumber == nil {
		return 0, err
	}
	return uint64(*routing.TableNumber), nil
}

const laterWritesNote = "this table was restored from a backup, and the other cluster's table is older: it keeps " +
	"the writes made after that backup, because the later write wins, and a switch would bring those writes back here"

var errLaterWrites = errors.New(laterWritesNote)

// olderThanRestored reports whether the local table ("here") was restored from a backup after the remote table
// ("there") was created. If so, the remote table may contain writes that the restore has undone.
func olderThanRestored(there, here *Table) bool {
	return here.Envs[setting.RestoredFrom] != "" && there.Created.Before(here.Created)
}

// checkRestored rejects a switchover that would undo a restore of the local table. The check passes if the
// destination table is already duplicated back to the local table, because the switchover then has nothing left
// to undo.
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
	reports, _ := h.there.duplicationReports(ctx) // without reports, assume that the destination is not sending
	sends := slices.ContainsFunc(reports, func(r ops.Duplication) bool { return r.Table == t.Name && own != 0 && r.Into == own })
	// Creation times have a resolution of one second. A table created in the same second as the restore counts
	// as older if it is duplicated to some other table.
	elsewhere := len(back) > 0 && !t.Created.After(h.from.Created)
	if !sends && (elsewhere || olderThanRestored(&t, &h.from)) {
		return errLaterWrites
	}
	return nil
}

// switchOver performs a planned failover. It waits until the lag is small, denies writes on this cluster,
// waits until the remaining changes have been sent, and compares the tables if the duplication was one-way.
// Only then does it enable writes on the other cluster and set up the reverse duplication. The first wait
// keeps the write outage short. The last two steps are skipped for Apache Pegasus.
//
// Only a failed comparison is rolled back, so other errors may leave the table denying writes. Every step is
// idempotent, so running the command again completes the switchover.
func (h *handover) switchOver(ctx context.Context) error {
	if err := h.waitCaughtUp(ctx); err != nil {
		return err
	}
	deniedBefore := false
	err := h.here.step(ctx, func(ctx context.Context) error {
		t, err := h.sameTables(ctx) // check again, because the wait may have been long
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

// sameTables returns the current state of the local table. It fails if the local or the remote table name now
// refers to a different table.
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

// await polls the shards' duplication reports until the callback returns true for their summary. The wait fails
// if a table name is reassigned during the switchover, if the duplication is paused or removed, or if the caller
// lacks a right.
//
// The callback's second argument is true if every shard has reported, and every report is about the table that
// will take over. The latter matters if the remote name has been reassigned, because a sending shard keeps
// reporting progress for the old table until it notices the change.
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
		if errors.Is(err, client.ErrDenied) { // the servers' error does not name the missing right
			err = &Failure{Kind: client.ErrDenied, Cause: err, Advice: "run grant USER viewer '*' to grant that right",
				What: "the switch stopped: monitoring the shards requires the list right on this cluster"}
		}
		reports = slices.DeleteFunc(reports, func(r ops.Duplication) bool { return r.ID != h.to.ID })
		sum := ops.SumDuplications(reports)[h.to.ID]
		if sum.Withheld {
			obstacle = filtered()
			return true, nil
		}
		astray := h.number != 0 && slices.ContainsFunc(reports, func(r ops.Duplication) bool { return r.Into != 0 && r.Into != h.number })
		if sum.Error != "" && sum.Error != h.trouble {
			h.trouble = sum.Error
			h.here.say("a shard reports: %s", sum.Error)
		}
		return done(sum, err == nil && sum.Whole && !astray), err
	})
	return cmp.Or(err, obstacle)
}

// maxSwitchLag is the lag below which a switchover starts denying writes. Clients cannot write until the
// remaining changes have been sent.
const maxSwitchLag = 5 * time.Second

// waitCaughtUp waits until every shard has finished its initial copy, is sending without errors, and lags by
// less than maxSwitchLag. Nothing has been changed at this point, so it is safe to interrupt.
func (h *handover) waitCaughtUp(ctx context.Context) error {
	return h.await(ctx, "waiting until the other cluster has nearly caught up; writes are still allowed",
		func(sum ops.DuplicationSummary, whole bool) bool {
			return whole && sum.State == ops.DuplicationFollows && sum.Error == "" && sum.BehindMS < maxSwitchLag.Milliseconds()
		})
}

// waitDrained waits until all shards have continuously reported for drainedPeriod that their last write has been
// sent. Any poll that fails or misses a shard restarts that period.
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
		return time.Since(since) > drainedPeriod
	})
}

// planTakeOver reads the table in the other cluster, and returns it with the duplications that it should have
// after the switchover. An existing duplication back to this table is kept, because a new one would start
// with a full copy. planTakeOver fails if an operator has paused that duplication or denied client requests.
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
	if i < 0 { // the reverse duplication may list meta servers that this cluster has since replaced
		i = indexOfDestination(h.there.withPresentMetas(ctx, all), back)
	}
	h.addsWayBack = i < 0
	switch {
	case i < 0:
		back.Cluster = h.here.c.ClusterID()
		back.Into, err = tableNumber(ctx, h.here.c, h.from.Name)
		all = append(all, back)
	case all[i].Paused:
		err = errors.New("the duplication back to this cluster is paused; run dup resume on the other cluster")
	}
	return t, all, err
}

// takeOver enables writes in the other cluster, and then sets up duplication back to this cluster. Writes
// made between the two steps are not lost, because a new duplication starts with a full copy. takeOver reads
// the table again because the preceding waits may have been long, and checks both table names before and
// after.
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
