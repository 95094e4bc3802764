package cli

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/spf13/pflag"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/internal/optionalreply"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/shell/parse"
)

// tableNamedIn returns the value of the last --table in args. It cannot use the flag parser, because the
// verb's flags depend on the table's data model.
func tableNamedIn(args []string) (table string) {
	for i, arg := range args {
		if name, ok := strings.CutPrefix(arg, "--table="); ok {
			table = parse.Text(name)
		} else if arg == "--table" && i+1 < len(args) {
			table = parse.Text(args[i+1])
		}
	}
	return table
}

// formFor returns the variant of verb v for ordered tables, if v has such a variant and the named table is
// ordered. Otherwise it returns v. A variant has its own arguments and flags, so formFor must be called before
// the arguments are parsed. It may query the meta servers for the table's data model.
//
// If the query fails and the arguments are valid only for the variant, formFor returns the variant. The user
// then sees the real failure instead of a misleading usage error.
func (s *Session) formFor(ctx context.Context, v *Verb, table string, args []string) *Verb {
	fits := func(v *Verb) bool { return v.ParseArgs(pflag.NewFlagSet(v.Name(), pflag.ContinueOnError), args) == nil }
	for _, o := range registry.ordered {
		if o.Name() != v.Name() {
			continue
		}
		if model := s.ModelOf(ctx, table); model == ModelOrdered || model == "" && table != "" && !fits(v) && fits(&o) {
			return &o
		}
	}
	return v
}

// Names of the data models, as used by the setting storage.model.
const (
	ModelRecords = "records"
	ModelOrdered = "ordered"
	ModelBins    = "bins"
)

// ModelNames maps each data model to its name in messages.
var ModelNames = map[setting.Model]string{setting.ModelRecords: ModelRecords, setting.ModelOrdered: ModelOrdered, setting.ModelBins: ModelBins}

// modelAdvice names the commands that work on a table of each model.
var modelAdvice = map[string]string{
	ModelRecords: "get <hash_key> <sort_key>, set, del, scan or export; create <table> --model bins makes a table of bins",
	ModelOrdered: "get <key>, set, del, exist, scan, count_data, import or export",
	ModelBins:    "bins get <set> <key>, bins operate, bins scan or bins import; help bins lists them",
}

// OnModel marks verbs as supporting only tables of the given data model. The model is not checked before a
// request, because that would cost a query to the meta servers. explainWrongModel uses the mark afterwards to
// explain a failure.
func OnModel(model string, lists ...[]Verb) []Verb {
	verbs := slices.Concat(lists...)
	for i := range verbs {
		verbs[i].Model = model
	}
	return verbs
}

const (
	// modelTimeout is the timeout for looking up a table's data model. The lookup happens before the command
	// and does not count towards its timeout, so by default this is the delay that unreachable meta servers add
	// to a get.
	modelTimeout = time.Second
	// modelLife is how long a table's data model is cached. The cache must expire because the name may be
	// reused for another table.
	modelLife = 10 * time.Second
)

type knownModel struct {
	name  string
	asked time.Time
}

// ModelOf returns the table's data model, which is cached for modelLife. If the lookup fails, it returns the
// last known value, or "" if there is none. The verb's own request will then report the problem.
func (s *Session) ModelOf(ctx context.Context, table string) string {
	known := s.models[table]
	if table == "" || time.Since(known.asked) < modelLife {
		return known.name
	}
	limit := min(modelTimeout, s.Timeout)
	if known.name == "" { // wait longer, because without the model the wrong variant of the verb may be chosen
		limit = optionalreply.Timeout(ctx, s.Timeout, limit)
	}
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	if values, err := s.SettingsOf(ctx, table); err == nil {
		known.name = ModelNames[values.Model]
	}
	if s.models == nil {
		s.models = map[string]knownModel{}
	}
	if known.name != "" {
		s.models[table] = knownModel{known.name, time.Now()}
	}
	return known.name
}

// explainWrongModel replaces err with a clearer error if the likely cause is that verb v does not support the
// table's data model. The original errors are unhelpful: servers reply with only an error code, and a command
// for the bins model times out while it waits for the table's Aerospike namespace. For a usage error,
// explainWrongModel checks only the cached model, so that a typo is reported without delay.
func (i *Invocation) explainWrongModel(ctx context.Context, v *Verb, err error) error {
	s := i.Session
	unserved := errors.Is(err, client.ErrTimeout) || errors.Is(err, client.ErrUnavailable)
	switch {
	case v.Model != "" && errors.Is(err, client.ErrInvalidArgument), v.Model == ModelBins && unserved:
		return cmp.Or(i.WrongModel(v.Model, s.ModelOf(ctx, s.Table), ExitFailed), err)
	case v.Model == ModelRecords && IsUsage(err):
		return cmp.Or(i.WrongModel(v.Model, s.models[s.Table].name, ExitUsage), err)
	}
	return err
}

// BlameModel replaces err with a clearer error if the likely cause is that the table does not have the
// required data model. It is for verbs that take the table as an argument and therefore do not set Model.
// Call it while that table is the current table.
func (i *Invocation) BlameModel(ctx context.Context, needed string, err error) error {
	return i.explainWrongModel(ctx, &Verb{Model: needed}, err)
}

// WrongModel returns the error for a table that does not have the required data model. It returns nil if the
// table's model is the required one or is unknown ("").
func (i *Invocation) WrongModel(needed, model string, exit int) error {
	if model == "" || model == needed {
		return nil
	}
	return &Refusal{Code: "WRONG_MODEL", Exit: exit, What: i.Verb + ": table " + Quoted(i.Session.Table) + " has the model " + model,
		Cause: "this command is for tables of the model " + needed, Try: modelAdvice[model]}
}
