package clustercopy

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"math/bits"
	"slices"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/kv/setting"
)

// Action specifies what Run does with a table.
type Action string

// The possible actions.
const (
	Create  Action = "create"  // the table does not exist in the target
	Replace Action = "replace" // the target table is empty, or is a copy that failed verification
	Resume  Action = "resume"  // an earlier run was interrupted while copying the table
	Compare Action = "compare" // an earlier run finished the copy; it is only compared, because clients may be using it
)

// Table is the plan for one table.
type Table struct {
	Name                 string
	Source               admin.Table
	Partitions, Replicas int
	Action               Action
}

// refusal returns the error for a copy that cannot be started.
func refusal(reason, advice string) error {
	return &admin.Failure{Kind: client.ErrInvalidArgument, What: reason, Advice: advice}
}

// Plan returns the tables to copy. It also returns the source's dropped tables, which cannot be read and are
// not copied. It makes no changes. If the copy would be unsafe or incomplete, Plan fails with an
// *admin.Failure.
func (c *Copy) Plan(ctx context.Context) (plan []Table, dropped []admin.Table, err error) {
	if c.From == nil || c.To == nil || c.Lanes < 0 || c.Replicas < 0 {
		return nil, nil, refusal("a copy requires a source and a target, and Lanes and Replicas must not be negative", "")
	}
	if c.Replicas > admin.MaxReplicas {
		return nil, nil,
			refusal(fmt.Sprintf("a table can have at most %d replicas (got %d)", admin.MaxReplicas, c.Replicas), "")
	}
	if err := c.checkDistinct(ctx); err != nil {
		return nil, nil, err
	}
	sources, dropped, err := c.sources(ctx)
	if err != nil {
		return nil, nil, err
	}
	targets, err := c.To.ListTables(ctx, admin.StatusAvailable)
	if err != nil {
		return nil, nil, err
	}
	for _, source := range sources {
		var target *admin.Table
		if i := slices.IndexFunc(targets, func(t admin.Table) bool { return t.Name == source.Name }); i >= 0 {
			target = &targets[i]
		}
		action, err := c.actionFor(ctx, source, target)
		if err != nil {
			return nil, nil, err
		}
		// Pegasus allows any partition count, but Arion requires a power of two that is at least 2.
		partitions := 1 << bits.Len(uint(max(source.Partitions, 2)-1))
		plan = append(plan, Table{source.Name, source, partitions, cmp.Or(c.Replicas, source.Replicas), action})
	}
	if err := c.checkReplicas(ctx, plan); err != nil {
		return nil, nil, err
	}
	if err := c.checkLevel(ctx, plan); err != nil {
		return nil, nil, err
	}
	return plan, dropped, nil
}

// checkLevel rejects a plan if the settings of a table need a release level that the target has not reached.
// Otherwise the copy would fail only at its end, when the settings are applied.
func (c *Copy) checkLevel(ctx context.Context, plan []Table) error {
	for _, t := range plan {
		envs, _ := settingsFor(t)
		needed, name := setting.HighestLevel(envs)
		if needed == 0 || t.Action == Compare {
			continue
		}
		servers, err := c.To.Versions(ctx)
		if err != nil {
			return err
		}
		if len(servers) > 0 && servers[0].ClusterLevel < int(needed) {
			return refusal(fmt.Sprintf("the setting %s of table %q needs release level %d, but the target is at level %d",
				name, t.Name, needed, servers[0].ClusterLevel), "upgrade the target, and run cluster finalize there")
		}
	}
	return nil
}

// checkReplicas rejects a plan if the target has too few replica servers for one of the new tables.
func (c *Copy) checkReplicas(ctx context.Context, plan []Table) error {
	nodes, err := c.To.ListNodes(ctx)
	if err != nil {
		return err
	}
	for _, t := range plan {
		if (t.Action == Create || t.Action == Replace) && t.Replicas > len(nodes) {
			return refusal(fmt.Sprintf("table %q would have %d replicas, but the target has enough servers for only %d",
				t.Name, t.Replicas, len(nodes)),
				"request fewer replicas with --replica_count, or add replica servers")
		}
	}
	return nil
}

// checkDistinct fails if the source and the target are the same cluster. It compares their replica servers,
// because different lists of meta servers can lead to the same cluster.
func (c *Copy) checkDistinct(ctx context.Context) error {
	theirs, err := c.From.ListNodes(ctx)
	if err != nil {
		return fmt.Errorf("source cluster: %w", err)
	}
	ours, err := c.To.ListNodes(ctx)
	for _, n := range ours {
		if n.Alive && slices.ContainsFunc(theirs, func(o admin.Node) bool { return o.Alive && o.Addr == n.Addr }) {
			return refusal("source and target are the same cluster: both have the server "+n.Addr,
				"specify the new cluster with --meta, and the old cluster as the argument")
		}
	}
	return err
}

func (c *Copy) sources(ctx context.Context) (live, dropped []admin.Table, err error) {
	all, err := c.From.ListTables(ctx, admin.StatusUnknown)
	if err != nil {
		return nil, nil, fmt.Errorf("source cluster: %w", err)
	}
	var available []string
	for _, t := range all {
		if t.Status == admin.StatusAvailable {
			available = append(available, t.Name)
		}
		switch {
		case len(c.Only) > 0 && !slices.Contains(c.Only, t.Name):
		case t.Status == admin.StatusDropped || t.Status == admin.StatusDropping:
			dropped = append(dropped, t)
		case t.Status != admin.StatusAvailable:
			return nil, nil, refusal(fmt.Sprintf("source table %q is %s", t.Name, t.Status), "wait until it is available")
		case t.Model() != "records":
			return nil, nil, refusal(fmt.Sprintf(
				"source table %q has the model %s, which cannot be read through the Pegasus protocol", t.Name, t.Model()),
				"list the tables of model records after the source address, and transfer the others with backup restore")
		default:
			live = append(live, t)
		}
	}
	for _, name := range c.Only {
		if !slices.Contains(available, name) {
			return nil, nil, refusal(fmt.Sprintf("the source has no table %q; its tables are %q", name,
				slices.Sorted(slices.Values(available))), "if the table was dropped, recall it in the source cluster first")
		}
	}
	return live, dropped, nil
}

// actionFor chooses the action for one table. It never lets the copy write into a table that contains records
// from elsewhere. target is nil if the table does not exist in the target cluster.
func (c *Copy) actionFor(ctx context.Context, source admin.Table, target *admin.Table) (Action, error) {
	if target == nil {
		return Create, nil
	}
	if p := c.State[source.Name]; p != nil && p.Target == identityOf(*target) && p.Source == identityOf(source) {
		switch {
		case p.Done:
			return Compare, nil
		case p.Differs:
			return Replace, nil
		}
		return Resume, nil
	}
	const advice = "rename or drop that table, or list only the other tables after the source address; to resume an " +
		"interrupted copy, pass its --cursor_file"
	if target.Model() != "records" {
		return "",
			refusal(fmt.Sprintf("the target already has a table %q with the model %s", target.Name, target.Model()), advice)
	}
	empty, err := isEmpty(ctx, c.To.Client().Table(target.Name))
	if err == nil && !empty {
		err = refusal(fmt.Sprintf("the target already has a table %q with records that this copy did not write",
			target.Name), advice)
	}
	return Replace, err
}

func isEmpty(ctx context.Context, t *client.Table) (bool, error) {
	scanners, err := t.UnorderedScanners(ctx, 1, client.ScanOptions{NoValue: true, PageSize: 1, NoPrefetch: true})
	if err != nil {
		return false, err
	}
	defer scanners[0].Close()
	if _, err = scanners[0].Next(ctx); errors.Is(err, io.EOF) {
		return true, nil
	}
	return false, err
}
