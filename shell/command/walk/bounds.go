package walk

import (
	"cmp"
	"slices"

	"github.com/spf13/pflag"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/kv/expr"
	"github.com/arionkv/arion/shell/cli"
)

var boundNames = []string{"from", "to", "below"}

// BoundFlags adds the flags --from, --to and --below, which bound a range of sort keys.
func BoundFlags(f *pflag.FlagSet) {
	f.String("from", "", "first sort key of the range")
	f.String("to", "", "last sort key of the range (inclusive)")
	f.String("below", "", "sort key at which the range ends (exclusive)")
	for _, name := range boundNames {
		cli.Choices(f, name) // disable the node completion that other flags with these names have
	}
}

// ErrTwoEnds is the usage error for a range that is given both --to and --below.
var ErrTwoEnds = cli.Usagef("--to and --below cannot be combined; --to includes its key, and --below does not")

// HasBounds reports whether any of the flags added by BoundFlags is set.
func HasBounds(c *cli.Run) bool {
	return slices.ContainsFunc(boundNames, c.Flags.Changed)
}

// ReadBounds returns the range of sort keys given by --from, --to and --below. An empty value for --from or --to
// means "unbounded", and is a usage error in commands that delete records. An empty value for --below is always
// a usage error.
func ReadBounds(c *cli.Run) (*client.Range, error) {
	from, fromErr := c.FlagBytes("from")
	to, toErr := c.FlagBytes("to")
	below, belowErr := c.FlagBytes("below")
	empty := func(bound []byte) bool { return bound != nil && len(bound) == 0 }
	switch err := cmp.Or(fromErr, toErr, belowErr); {
	case err != nil:
		return nil, err
	case to != nil && below != nil:
		return nil, ErrTwoEnds
	case empty(below) || c.Deletes && (empty(from) || empty(to)):
		return nil, cli.Usagef("a bound of the range is empty; give it a key or omit it")
	case below != nil:
		return &client.Range{Start: from, Stop: below}, nil
	}
	return &client.Range{Start: from, Stop: to, StopInclusive: to != nil}, nil
}

// BoundsNeedHashKey returns the usage error for bounds without a hash key. It ends with the given advice.
func BoundsNeedHashKey(advice string) error {
	return cli.Usagef("--from, --to and --below need a hash key, because records are ordered only within a hash key; " +
		advice)
}

// ReadRange confines s to s.HashKey, and to the range that the flags of BoundFlags give.
func (s *Selection) ReadRange(c *cli.Run) (err error) {
	if s.HashKeys.Type != client.NoFilter || (c.Flags.Changed("partition") && c.FlagInt("partition") >= 0) {
		return cli.Usagef("a hash key cannot be combined with a filter on hash keys or partitions")
	}
	if s.Within, err = ReadBounds(c); err != nil {
		return err
	}
	return s.confine()
}

// TakeTimes removes the timestamps from the bounds of r, and adds them to the filter as tests of $sort_key. The servers
// then compare them as times, whatever the keys' number of decimals.
func TakeTimes(r *client.Range, where *expr.Filter) (*expr.Filter, error) {
	times := client.Range{StartExclusive: r.StartExclusive, StopInclusive: r.StopInclusive}
	if expr.IsTimestamp(r.Start) {
		times.Start, r.Start, r.StartExclusive = r.Start, nil, false
	}
	if expr.IsTimestamp(r.Stop) {
		times.Stop, r.Stop, r.StopInclusive = r.Stop, nil, false
	}
	where, err := withTests(where, boundTests(times))
	if err != nil {
		return nil, cli.Usagef("the filter and the bounds do not fit into one expression: " + err.Error())
	}
	return where, nil
}

// confine moves the timestamps of s.Within into the filter. In their place, s.Within gets bounds that include every key
// that the filter can select, for servers that cannot derive them.
func (s *Selection) confine() (err error) {
	s.Written, s.bytewise = *s.Within, *s.Within
	if s.where, err = TakeTimes(&s.bytewise, s.where); err != nil {
		return err
	}
	*s.Within = s.bytewise
	keys := s.where.SortKeys()
	if expr.IsTimestamp(s.Written.Start) {
		s.Within.Start = keys.From
	}
	if expr.IsTimestamp(s.Written.Stop) {
		s.Within.Stop = keys.To
	}
	return nil
}

// SelectionFlags adds the flags with which a command that reads the table selects records as scan does.
func SelectionFlags(f *pflag.FlagSet) {
	f.String("hash_key", "", "only this hash key")
	BoundFlags(f)
	TableFilterFlags(f)
}

// TableSelection parses the flags of SelectionFlags.
func TableSelection(c *cli.Run) (Selection, error) {
	s, err := ReadSelection(c, PegasusFilter)
	if err != nil {
		return s, err
	}
	switch s.HashKey, err = c.ConfiningKey("hash_key"); {
	case s.HashKey != nil:
		err = s.ReadRange(c)
	case err == nil && HasBounds(c):
		err = BoundsNeedHashKey("add --hash_key")
	}
	return s, err
}

// RangeSelection parses a hash key, its filters, and a range of sort keys given either by the flags of
// BoundFlags or by two further arguments. An empty stop key means that the range extends to the last record
// of the hash key.
func RangeSelection(c *cli.Run) (Selection, error) {
	s, err := ReadSelection(c, PegasusFilter)
	switch positional := len(c.Args) > 1 || c.Flags.Changed("start_inclusive") || c.Flags.Changed("stop_inclusive"); {
	case err != nil:
	case positional && HasBounds(c):
		err = cli.Usagef("the range is given twice; use either a start and a stop key, or --from with --to or --below")
	case len(c.Args) == 3:
		s.Within, err = rangeOfArguments(c)
	case positional || c.Deletes && !HasBounds(c):
		err = cli.Usagef("the range is missing or incomplete; give a start and a stop key, where '' means no bound, or use --from, --to or --below")
	default:
		s.Within, err = ReadBounds(c)
	}
	if err != nil {
		return s, err
	}
	s.Within.Filter, s.Reverse = s.SortKeys, c.FlagOn("reverse")
	if s.HashKey, err = c.Bytes(0); err == nil {
		err = s.confine()
	}
	return s, err
}

func rangeOfArguments(c *cli.Run) (*client.Range, error) {
	withStart, startErr := c.FlagBool("start_inclusive")
	withStop, stopErr := c.FlagBool("stop_inclusive")
	keys, err := c.Keys(1)
	if err := cmp.Or(err, startErr, stopErr); err != nil {
		return nil, err
	}
	return &client.Range{Start: keys[0], Stop: keys[1], StartExclusive: !withStart, StopInclusive: withStop}, nil
}
