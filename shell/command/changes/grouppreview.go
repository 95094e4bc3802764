package changes

import (
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/arionkv/arion/auth/acl"
	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/feed"
	"github.com/arionkv/arion/kv/feed/group"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/ops/metacmd"
	"github.com/arionkv/arion/shell/cli"
)

var anyPosition = group.Ranges{{Slots: key.AllSlots, At: feed.Position{History: 1}}}

// rehearse returns the error with which a request would fail. It runs the servers' own rules on a copy of the table's
// groups, and records in the plan what that copy cannot show.
func rehearse(ctx context.Context, c *cli.Run, t *client.Table, q group.Request, plan *cli.Plan) error {
	if q.Do.Creates() || q.Do == group.Reset { // these first ask each shard for a position in its feed
		if err := probeStart(ctx, c, t, &q); err != nil {
			return err
		}
		q.Ranges = anyPosition
	}
	if err := q.Check(); err != nil {
		return cli.Usagef(kv.Detail(err))
	}
	groups, err := t.Groups(ctx)
	if errors.Is(err, client.ErrTableNotFound) || errors.Is(err, client.ErrDenied) {
		return err
	}
	caller, callerErr := callerOf(ctx, c, t.Name())
	if err != nil || callerErr != nil { // a damaged group fails the listing, but can be deleted
		plan.Unchecked = "whether the table's shards would accept it"
		return nil //nolint:nilerr // the plan says so
	}
	if !caller.Manages {
		plan.Unchecked = "the user's limit of groups, and grants on parts of the table"
	}
	switch err := applyToCopy(groups, &q, caller); {
	case errors.Is(err, group.ErrNotOwner):
		return &cli.Refusal{Code: code.ACLDeny.String(), What: c.Verb + ": " + kv.Detail(err)}
	case err != nil:
		return &cli.Refusal{Code: code.InvalidParameters.String(), What: c.Verb + ": " + kv.Detail(err), Exit: cli.ExitFailed}
	}
	return nil
}

// probeStart returns the error with which q would fail to find its start in the feed.
func probeStart(ctx context.Context, c *cli.Run, t *client.Table, q *group.Request) error {
	flag := "start"
	if q.Do == group.Reset {
		flag = "to"
	}
	start, _ := startFlag(c, flag) // the command has checked it
	if start.SinceMS() == 0 {
		start = client.StartNow // it fails like the other named starts, and reads no records
	}
	changes, err := t.Changes(ctx, client.ChangesOptions{Start: start})
	if err == nil {
		return changes.Close()
	}
	if errors.Is(err, client.ErrChangesLost) {
		groups, _ := t.Groups(ctx) // without a listing, the loss is reported
		if q.AlreadyCreated(groups) {
			return nil
		}
	}
	return err
}

func callerOf(ctx context.Context, c *cli.Run, table string) (caller group.Caller, err error) {
	err = c.Administer(ctx, func(ctx context.Context, a *admin.Admin) error {
		who, err := admin.Call(ctx, a, metacmd.WhoAmI, table)
		rights := strings.Split(strings.Join(who.Rights, ","), ",")
		caller = group.Caller{Name: who.User, Manages: !who.Checked || slices.Contains(rights, acl.Metadata.String())}
		return err
	})
	return caller, err
}

// applyToCopy creates the listed groups with their owners in memory, and applies q to them.
func applyToCopy(groups []client.GroupStatus, q *group.Request, caller group.Caller) (err error) {
	stored, manager := map[string][]byte{}, group.Env{Caller: group.Caller{Manages: true}}
	for _, g := range groups {
		create := &group.Request{Do: group.CreateOwned, Group: g.Name, Owner: g.Owner, Ranges: anyPosition}
		if g.Owner == "" {
			create.Do = group.Create
		}
		if stored[g.Name], _, err = group.Apply(nil, create, manager); err != nil {
			return err
		}
	}
	if q.Do.Creates() && stored[q.Group] == nil {
		if err := group.CheckRoom(stored, caller); err != nil {
			return err
		}
	}
	_, _, err = group.Apply(stored[q.Group], q, group.Env{Caller: caller})
	return err
}
