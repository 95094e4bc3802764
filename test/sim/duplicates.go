package sim

import (
	"slices"
	"strings"
	"time"

	"github.com/arionkv/arion/kv/setting"
)

// duplicate sends a table to a new one in the other cluster.
func (r *run) duplicate(t *table, _ args) error {
	if t.standby != nil || t.model == ordered {
		return errSkipped
	}
	r.secondSite()
	to := place{r.otherThan(t.site), r.freshName("standby")}
	t.standby = &to
	return r.change(t.site, r.sends(t.place, true), "dup add %s --to %s --as %s", t.name, strings.Join(to.site.Metas(), ","), to.name)
}

// sends returns the observation that the table at a place has a duplication, or that it has none.
func (r *run) sends(p place, want bool) func() (bool, error) {
	return func() (bool, error) {
		info, err := p.describe(r.ctx)
		return want == (info.Envs[setting.DuplicateTo] != ""), err
	}
}

// sendersTo lists the tables of the other cluster that are duplicated to this one.
func (r *run) sendersTo(s *site) (senders []place) {
	for _, t := range r.inUse() {
		switch {
		case t.standby != nil && t.standby.site == s:
			senders = append(senders, t.place)
		case t.twoWay:
			senders = append(senders, *t.standby)
		}
	}
	return senders
}

// redirect tells a duplication the present meta servers of the cluster that receives it.
func (r *run) redirect(sender place, receiver *site) error {
	return r.must(sender.site, "dup move %s %s", sender.name, strings.Join(receiver.Metas(), ","))
}

// pause may leave the standby with parts of transactions. Then `dup torn` must not call it whole.
func (r *run) pause(t *table) error {
	t.paused, t.metasAtPause = true, t.standby.site.Metas()
	if err := r.must(t.site, "dup pause %s", t.name); err != nil || t.model == ordered {
		return err
	}
	if err := r.calm(); err != nil {
		return err
	}
	r.sleep(archiveLag) // the last changes arrive
	held, err := t.standby.read(r.ctx, t.model)
	if torn := t.bank.whole(held); err == nil && torn != nil && r.shell(t.standby.site, "dup torn %s", t.standby.name).ok() {
		return violated("transactions", "dup torn finds nothing in %v, but %v", t.standby, torn)
	}
	return nil
}

func (r *run) resume(t *table, _ args) error {
	if !t.paused {
		return errSkipped
	}
	t.paused = false
	// A paused sender does not learn of new meta servers, so the manual has the operator name them.
	if now := t.standby.site.Metas(); !slices.ContainsFunc(now, func(addr string) bool { return slices.Contains(t.metasAtPause, addr) }) {
		if err := r.redirect(t.place, t.standby.site); err != nil {
			return err
		}
	}
	return r.must(t.site, "dup resume %s", t.name)
}

// switchOver moves the clients to the standby when the command says that it has all writes. The
// table's history goes on there, so a write that it lacks shows as lost.
func (r *run) switchOver(t *table) error {
	if t.paused {
		return errSkipped
	}
	denies := func() (bool, error) {
		info, err := t.describe(r.ctx)
		return info.Envs[setting.DenyClients] != "", err
	}
	said := r.shell(t.site, "dup switch %s", t.name)
	if _, err := r.judge(said, denies); err != nil {
		return err
	}
	if !said.ok() { // and may be half done
		if err := r.must(t.site, "dup switch %s", t.name); err != nil {
			return err
		}
	}
	t.pace.hurry(commandRush)
	r.sleep(commandRush / 2) // the former side must refuse these writes
	t.leave()
	former := t.place
	r.left[former], r.left[*t.standby] = true, false
	t.place, t.standby, t.twoWay, t.named = *t.standby, &former, true, time.Now()
	// Backups, indexes, shards and database numbers belong to each side.
	t.archived, t.saved, t.indexed, t.minShards, t.maxShards, t.database = false, span{}, false, 0, 0, 0
	r.serve(t)
	return nil
}

// replaceStandby gives the standby's name to a new, empty table. The sender must copy anew.
func (r *run) replaceStandby(t *table) error {
	former := place{t.standby.site, r.freshName("former")}
	return inOrder(
		func() error { return r.endWayBack(t) },
		func() error { return r.move(*t.standby, former) },
		// A later standby gets the table's database number, which two tables cannot share.
		func() error { return r.must(former.site, "envs del %s --table %s", setting.RedisDatabase, former.name) },
		func() error { return r.createAt(*t.standby, t.model, "storage.shards=2") },
	)
}

func (r *run) endDuplication(t *table, _ args) error {
	if t.standby == nil {
		return errSkipped
	}
	err := inOrder(
		func() error { return r.endWayBack(t) },
		func() error { return r.change(t.site, r.sends(t.place, false), "dup rm %s", t.name) },
		func() error { return r.discard(*t.standby) },
	)
	t.standby, t.paused = nil, false
	return err
}

func (r *run) endWayBack(t *table) error {
	if !t.twoWay {
		return nil
	}
	t.twoWay = false
	return r.change(t.standby.site, r.sends(*t.standby, false), "dup rm %s", t.standby.name)
}
