package api

import (
	"context"
	"slices"

	"github.com/arionkv/arion/auth"
	"github.com/arionkv/arion/auth/acl"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/meta/catalog"
)

// A switch denies the writes of a table, and lifts the denial if it cannot go on. With meta.protect_controls, an owner
// could take the first step but not the second. So the leader remembers who has set such a denial, and lets that user
// lift it. Setting the denial once more makes it final, as the end of a switch does. A new leader knows of none.

// switcher is the user whose switch has set a denial.
type switcher struct {
	user   string
	number uint64 // see acl.NumberOf
	term   uint64 // of this leader, which does not see what others are asked to do
}

func (s *Service) switcherOf(ctx context.Context) switcher {
	who := switcher{user: s.Guard.Name(auth.CallerOf(ctx))}
	who.number, _ = acl.NumberOf(s.Guard.Rules(), who.user)
	_, who.term = s.Group.Leader()
	return who
}

// noteSwitch follows a command that may have been committed. It must be called within the turn.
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

// ownsDenial reports whether the caller's unfinished switch has set the denial of a table.
func (s *Service) ownsDenial(ctx context.Context, table int32) bool {
	who, switching := s.switchers[table]
	return switching && who == s.switcherOf(ctx)
}
