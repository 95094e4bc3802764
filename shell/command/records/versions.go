package records

import (
	"context"
	"errors"

	"github.com/spf13/pflag"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/shell/cli"
	"github.com/arionkv/arion/shell/render"
)

func detailedFlag(f *pflag.FlagSet) {
	f.Bool("detailed", false, "also show the version, last write time and expiry")
}

// runGetDetailed shows a record with its version, which is what --if_version takes. Both use calls
// that only Arion has, while a plain get and set also work with Apache Pegasus.
func runGetDetailed(ctx context.Context, c *cli.Run) error {
	return onRecord(ctx, c, func(ctx context.Context, t *client.Table, hashKey, sortKey []byte) error {
		r, err := t.GetRecord(ctx, hashKey, sortKey)
		if err != nil {
			return err
		}
		c.Columns("hash_key", "sort_key", "value", "version", "written", "expires")
		c.Row(render.Bytes(hashKey), render.Bytes(sortKey), render.Bytes(r.Value), int64(r.Version), r.Written, cli.OptionalTime(r.Expires))
		return c.Answered(render.Summary{})
	})
}

func ifVersion(c *cli.Run) int64 {
	version, _ := c.Flags.GetInt64("if_version") // pflag has parsed it
	return version
}

// writeIfVersion applies m if the record has the version of --if_version; 0 means that it does not exist.
func writeIfVersion(ctx context.Context, c *cli.Run, t *client.Table, hashKey, sortKey []byte, m client.Mutation) error {
	r, err := t.Txn(hashKey).If(client.HasVersion(sortKey, uint64(ifVersion(c)))).Then(m).Commit(ctx)
	if err != nil {
		return err
	}
	if !r.Held {
		return otherVersion(c)
	}
	return c.Answered(cli.SummaryWith("OK", "version", int64(r.Version)))
}

// unmet ends the result with a negative answer if err is one, and otherwise gives err.
func unmet(c *cli.Run, err error) error {
	switch {
	case errors.Is(err, client.ErrNotFound):
		return c.NotFound()
	case errors.Is(err, client.ErrVersion):
		return otherVersion(c)
	}
	return err
}

func otherVersion(c *cli.Run) error {
	return c.Negative(cli.CodeNotMet, render.Summary{Text: "The record has a different version"})
}

func generationFlag(f *pflag.FlagSet) {
	f.Uint16("if_generation", 0, "apply only if the record has this generation; 0 = only if the record does not exist")
}

// ifGeneration returns the value of --if_generation, or nil without the flag. Zero cannot stand for
// its absence, because it is the condition that the record does not exist.
func ifGeneration(c *cli.Run) *uint16 {
	if !c.Flags.Changed("if_generation") {
		return nil
	}
	g, _ := c.Flags.GetUint16("if_generation") // pflag has parsed it
	return &g
}
