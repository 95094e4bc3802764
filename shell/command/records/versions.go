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

// runGetDetailed shows a record together with its version, which can be passed to --if_version. Both features
// use calls that only Arion supports, whereas a plain get or set also works with Apache Pegasus.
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
	version, _ := c.Flags.GetInt64("if_version") // pflag has already validated the flag
	return version
}

// writeIfVersion applies m only if the record's version equals --if_version. Version 0 means that the record
// must not exist.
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

// unmet reports client.ErrNotFound and client.ErrVersion as a negative result rather than as an error. It
// returns any other err unchanged.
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

// ifGeneration returns the value of --if_generation, or nil if the flag is not set. Zero cannot mean "not
// set", because it is the condition that the record does not exist.
func ifGeneration(c *cli.Run) *uint16 {
	if !c.Flags.Changed("if_generation") {
		return nil
	}
	g, _ := c.Flags.GetUint16("if_generation") // pflag has already validated the flag
	return &g
}
