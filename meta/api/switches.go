package api

import (
	"context"
	"slices"

	"github.com/arionkv/arion/auth"
	"github.com/arionkv/arion/auth/acl"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/meta/catalog"
)

// A switchover to another cluster first denies writes to the table, and lifts the denial if it has to abort.
// With meta.protect_controls, the table's owner would be allowed to set the denial but not to lift it. The
// leader therefore records which user set such a denial, and lets that user lift it. Setting the denial a
// second time, as the last step of a switchover does, makes it final. These records are lost when the leader
// changes.

// A switcher identifies the user whose switchover has denied writes to a table.
type switcher struct {
	user   string
	number uint64 // see acl.NumberOf
	term   uint64 // this leader's term; requests to other leaders are not seen here
}

func (s *Service) switcherOf(ctx context.Context) switcher {
	who := switcher{user: s.Guard.Name(auth.CallerOf(ctx))}
	who.number, _ = acl.NumberOf(s.Guard.Rules(), who.user)
	_, who.term = s.Group.Leader()
	return who
}

// noteSwitch updates s.switchers after a command that was, or may have been, committed. The caller must hold
// s.turn.
func (s *Service) noteSwitch(ctx context.Context, c catalog.Command, d catalog.Difference) {
	update, isUpdate := c.(*catalog.UpdateEnvs)
	named := isUpdate && slices.Contains(update.Keys, setting.DenyClients)
	denial := d.After.Envs[setting.DenyClients]
	switch {
	case named && slices.Equal(update.Were, []string{""}) && denial == setting.StandbyDenial &&
		d.After.Envs[setting.DuplicateTo] != "":
		s.switchers[d.After.ID] = s.switcherOf(ctx)
	case named || !isUpdate || denial != setting.StandbyDenial:
		delete(s.switchers, d.After.ID)
	}
}

// ownsDenial reports whether writes to the table were denied by the caller's own unfinished switchover.
func (s *Service) ownsDenial(ctx context.Context, table int32) bool {
	who, switching := s.switchers[table]
	return switching && who == s.switcherOf(ctx)
}
