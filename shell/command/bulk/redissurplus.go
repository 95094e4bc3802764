package bulk

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"os"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/idl/redis/glob"
	"github.com/arionkv/arion/shell/cli"
	"github.com/arionkv/arion/shell/render"
	"github.com/arionkv/arion/shell/transfer/live"
	"github.com/arionkv/arion/shell/warn"
)

// A key is surplus if it exists in the table and matches --match, but the source has no string or hash of
// that name. Usually it has been deleted from the source since an earlier copy. Each of the table's keys is
// looked up in the source, so no list of keys is held in memory, and a key is removed only after the source
// confirms that it does not exist.

const onlyInTable = "only in the table"

// checkSurplusFlags rejects --remove_surplus if it conflicts with another flag, or if it could delete data
// that clients have written since the copy.
func (r *redisCopy) checkSurplusFlags() error {
	switch {
	case !r.FlagOn("remove_surplus"):
	case r.FlagOn("compare_only") || r.FlagOn("keep_surplus"):
		return cli.Usagef("--remove_surplus cannot be combined with --compare_only or --keep_surplus")
	case r.cursor.Verified:
		return cli.Usagef("the cursor file belongs to a finished copy, so --remove_surplus could delete data that " +
			"clients have written since; if no client has written, use a new --cursor_file")
	}
	return nil
}

// planRemoval updates plan p with the number of keys that --remove_surplus would delete. If that is more than
// half of the table's keys, the user may have named the wrong source, so even scripts must confirm with --yes.
func (r *redisCopy) planRemoval(ctx context.Context, p *cli.Plan) error {
	if !r.FlagOn("remove_surplus") {
		return nil
	}
	var surplus, all int
	err := r.eachSurplus(ctx, func(names [][]byte, checked int) error {
		surplus += len(names)
		all += checked
		return nil
	})
	p.Act += fmt.Sprintf(", and delete the table's keys that are not in the source, currently %d of %d", surplus, all)
	p.Object = r.table.Name()
	p.Removes = cmp.Or(p.Removes, "keys that exist only in the table are deleted")
	p.Lost = 2*surplus > all
	return err
}

// findSurplus counts the surplus keys, which exist in the table but not in the Redis source. It also lists or
// removes them if the flags request that. A surplus key may have been copied into the same table from another
// source, so it is reported as a difference only with --compare_only.
func (r *redisCopy) findSurplus(ctx context.Context) error {
	list, err := createOutput(cmp.Or(r.FlagText("surplus_file"), os.DevNull), true)
	if err != nil {
		return fmt.Errorf("--surplus_file: %w", err)
	}
	defer list.close()
	removing := false
	tally := &r.surplus
	if !r.FlagOn("keep_surplus") && r.FlagOn("compare_only") && !r.FlagOn("dry_run") {
		tally = &r.different
	}
	err = r.eachSurplus(ctx, func(names [][]byte, _ int) error {
		var lines []byte
		for _, name := range names {
			tally.Add(onlyInTable, name)
			lines = append(render.AppendQuoted(lines, name), '\n')
		}
		if _, err := list.Write(lines); err != nil {
			return fmt.Errorf("--surplus_file: %w", err)
		}
		if !r.FlagOn("remove_surplus") || r.FlagOn("dry_run") {
			return nil
		}
		removing = removing || len(names) > 0
		return clearHashKeys(ctx, r.table, names)
	})
	if err != nil && !removing {
		return err
	}
	return cmp.Or(err, list.commit()) // keep the list of deleted keys even after a failure
}

// eachSurplus scans the table and calls visit for each page, passing the surplus keys and the number of keys
// checked.
func (r *redisCopy) eachSurplus(ctx context.Context, visit func(names [][]byte, checked int) error) error {
	var servers []*live.RedisServer
	defer func() {
		for _, server := range servers {
			server.Close()
		}
	}()
	for i, address := range r.servers {
		server, err := r.source.Open(ctx, address)
		if err != nil {
			return r.sourceError(address, err)
		}
		servers = append(servers, server)
		if err := server.CheckIntact(r.runIDs[i]); err != nil && r.FlagOn("remove_surplus") {
			return &cli.Refusal{Code: "COPY_FAILED", Exit: cli.ExitFailed, What: r.Verb + ": no surplus key was removed",
				Cause: address + ": " + err.Error(), Try: "check that the source has not lost any keys, and repeat the command"}
		}
	}
	bar := r.Progress("table keys checked")
	defer bar.End()
	var last []byte
	return r.eachTablePage(ctx, func(rows []client.Row) (bool, error) {
		var names [][]byte
		for i := range rows {
			name := rows[i].HashKey
			if (len(name) == 0 || !bytes.Equal(name, last)) && r.belongsInSource(&rows[i]) {
				names = append(names, name)
				last = name
			}
		}
		surplus, err := r.missingFromSource(servers, names)
		if err != nil {
			return false, err
		}
		if err := visit(surplus, len(names)); err != nil {
			return false, err
		}
		bar.Add(int64(len(names)), 0)
		return true, r.keepPace(ctx, len(names))
	})
}

// belongsInSource reports whether the row's key is expected to exist in the source.
func (r *redisCopy) belongsInSource(row *client.Row) bool {
	// a copy never writes a sort key under an empty hash key
	if r.expiresSoon(row.Expires) || (len(row.HashKey) == 0 && len(row.SortKey) > 0) {
		return false
	}
	return r.source.Match == "" || glob.Match([]byte(r.source.Match), row.HashKey)
}

// missingFromSource returns those of the given keys that do not exist in the Redis source. It queries the
// source's servers one after another, until every key has been checked on the server that owns the key.
func (r *redisCopy) missingFromSource(servers []*live.RedisServer, names [][]byte) (all [][]byte, _ error) {
	for i, server := range servers {
		lacked, elsewhere, err := server.Lacks(names)
		if err != nil {
			return nil, r.sourceError(r.servers[i], err)
		}
		all = append(all, lacked...)
		names = elsewhere
	}
	if len(names) > 0 {
		return nil, r.sourceError(r.source.Address,
			fmt.Errorf("no server owns the key %.60q, because the source cluster's topology has changed", names[0]))
	}
	return all, nil
}

// surplusWarnings returns a warning about the keys that were found only in the table and did not count as
// differences. The warning says whether the keys were kept or removed.
func (r *redisCopy) surplusWarnings() []warn.Warning {
	switch {
	case r.surplus.Total() == 0:
		return nil
	case r.FlagOn("remove_surplus"):
		return []warn.Warning{warn.TargetNotEmpty.New("removed the keys that were " + r.surplus.String())}
	}
	return []warn.Warning{warn.TargetNotEmpty.New("kept the keys that are " + r.surplus.String())}
}
