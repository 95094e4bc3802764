package command

import (
	"context"
	"errors"

	"github.com/spf13/pflag"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/shell/render"
)

func detailedFlag(f *pflag.FlagSet) {
	f.Bool("detailed", false, "also show version, time of the last write and expiry")
}

// runGetDetailed shows a record with its version, which is what --if_version takes. Both use calls
// that only Arion has, while a plain get and set also work with Apache Pegasus.
func runGetDetailed(ctx context.Context, c *verbRun) error {
	return c.onRecord(ctx, func(ctx context.Context, t *client.Table, hashKey, sortKey []byte) error {
		r, err := t.GetRecord(ctx, hashKey, sortKey)
		if err != nil {
			return err
		}
		c.columns("hash_key", "sort_key", "value", "version", "written", "expires")
		c.row(render.Bytes(hashKey), render.Bytes(sortKey), render.Bytes(r.Value), int64(r.Version), r.Written, moment(r.Expires))
		return c.answered(render.Summary{})
	})
}

func (c *verbRun) ifVersion() int64 {
	version, _ := c.flags.GetInt64("if_version") // pflag has parsed it
	return version
}

// writeIfVersion applies m if the record has the version of --if_version; 0 means that it does not exist.
func (c *verbRun) writeIfVersion(ctx context.Context, t *client.Table, hashKey, sortKey []byte, m client.Mutation) error {
	r, err := t.Txn(hashKey).If(client.HasVersion(sortKey, uint64(c.ifVersion()))).Then(m).Commit(ctx)
	if err != nil {
		return err
	}
	if !r.Held {
		return c.otherVersion()
	}
	return c.answered(summaryWith("OK", "version", int64(r.Version)))
}

// unmet ends the result with a negative answer if err is one, and otherwise gives err.
func (c *verbRun) unmet(err error) error {
	switch {
	case errors.Is(err, client.ErrNotFound):
		return c.notFound()
	case errors.Is(err, client.ErrVersion):
		return c.otherVersion()
	}
	return err
}

func (c *verbRun) otherVersion() error {
	return c.negative(codeNotMet, render.Summary{Text: "The record has another version"})
}

func generationFlag(f *pflag.FlagSet) {
	f.Uint16("if_generation", 0, "only if the record has this generation; 0 = only if there is none")
}

// generation returns the value of --if_generation, or nil without the flag. Zero cannot stand for
// its absence, because it is the condition that the record does not exist.
func (c *verbRun) generation() *uint16 {
	if !c.flags.Changed("if_generation") {
		return nil
	}
	g, _ := c.flags.GetUint16("if_generation") // pflag has parsed it
	return &g
}
