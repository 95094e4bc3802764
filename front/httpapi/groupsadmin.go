package httpapi

import (
	"context"
	"net/http"

	"github.com/arionkv/arion/kv/feed/group"
)

// This file contains the endpoints for administering consumer groups. The endpoints for workers are in
// groups.go.

type groupJSON struct {
	Name          string               `json:"name"`
	State         string               `json:"state"`
	LagSeconds    int                  `json:"lag_seconds"`
	Owner         string               `json:"owner,omitempty"`
	FencedCommits int                  `json:"fenced_commits"`
	Workers       []group.WorkerStatus `json:"workers"`
	LeftWith      string               `json:"left_with,omitempty"`
}

func (r *feedRequest) listGroups(ctx context.Context) error {
	r.start = group.StartOldest
	list := func(oldest group.Ranges) (group.Reply, error) { return r.coordinate(ctx, group.List, oldest) }
	all, err := group.ListAll(list, func() (group.Ranges, error) {
		ctx, cancel := context.WithTimeout(ctx, group.ProbeTimeout)
		defer cancel()
		return r.startOfFeed(ctx)
	})
	if err != nil {
		return err
	}
	groups := make([]groupJSON, len(all))
	for i, g := range all {
		groups[i] = groupJSON{
			Name: g.Name, State: g.State(), LagSeconds: int(g.Lag.Seconds()), Owner: g.Owner,
			FencedCommits: g.FencedCommits, Workers: append([]group.WorkerStatus{}, g.Workers...), LeftWith: g.LeftWith,
		}
	}
	writeJSON(r.w, http.StatusOK, map[string][]groupJSON{"groups": groups})
	return nil
}

func (r *feedRequest) putGroup(ctx context.Context) error {
	do := group.Create
	if r.params.has("owner") {
		do = group.CreateOwned
	}
	return r.noContent(r.placeGroup(ctx, do))
}

func (r *feedRequest) resetGroup(ctx context.Context) error {
	r.start = group.Start(r.params["to"])
	if r.start.Check() != nil {
		return errInvalid.because("the parameter \"to\" must be now, oldest or copy, or a time in RFC 3339")
	}
	return r.noContent(r.placeGroup(ctx, group.Reset))
}

func (r *feedRequest) deleteGroup(ctx context.Context) error { return r.report(ctx, group.Delete) }

func (r *feedRequest) putOwner(ctx context.Context) error {
	if r.params["owner"] == "" {
		return errInvalid.because("the owner parameter must name a user; use DELETE to remove the owner")
	}
	return r.setOwner(ctx)
}

func (r *feedRequest) setOwner(ctx context.Context) error { return r.report(ctx, group.SetOwner) }
