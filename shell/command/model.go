package command

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/shell/parse"
)

// tableNamedIn returns the value of the last --table. It cannot use the flag parser, because the
// table's model decides which flags the verb has.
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

// formFor returns the variant of v for ordered tables if there is one and table is ordered, and
// otherwise v. Variants differ in their arguments and flags, so this must be decided before
// parsing, and it may take a query to the meta servers.
func (s *Session) formFor(ctx context.Context, v *verb, table string) *verb {
	for _, o := range orderedForms() {
		if o.name() == v.name() && s.modelOf(ctx, table) == modelOrdered {
			return &o
		}
	}
	return v
}

// The models of tables, as the setting storage.model names them.
const (
	modelRecords = "records"
	modelOrdered = "ordered"
	modelBins    = "bins"
)

var modelNames = map[setting.Model]string{setting.ModelRecords: modelRecords, setting.ModelOrdered: modelOrdered, setting.ModelBins: modelBins}

// modelAdvice names the commands that work on a table of each model.
var modelAdvice = map[string]string{
	modelRecords: "get <hash_key> <sort_key>, set, del, scan or export; create <table> --model bins makes a table of bins",
	modelOrdered: "get <key>, set, del, exist, scan, count_data, import or export",
	modelBins:    "bins get <set> <key>, bins operate, bins scan or bins import; help bins lists them",
}

// onModel marks verbs as working on tables of one model only. The mark is not checked before a
// request, which would cost a query to the meta servers; blameModel uses it to explain a failure.
func onModel(model string, lists ...[]verb) []verb {
	verbs := slices.Concat(lists...)
	for i := range verbs {
		verbs[i].model = model
	}
	return verbs
}

const (
	// modelTimeout bounds the lookup of a model. It precedes the command and does not count towards
	// its timeout, so it is the delay that unreachable meta servers add to a get.
	modelTimeout = time.Second
	// modelLife is how long the answer is used: somebody else may give the name to another table.
	modelLife = 10 * time.Second
)

type knownModel struct {
	name  string
	asked time.Time
}

// modelOf returns the table's model, cached for modelLife. If the lookup fails it returns the last
// known value, or "" if there is none, and leaves it to the verb to report the problem.
func (s *Session) modelOf(ctx context.Context, table string) string {
	known := s.models[table]
	if table == "" || time.Since(known.asked) < modelLife {
		return known.name
	}
	ctx, cancel := context.WithTimeout(ctx, min(modelTimeout, s.Timeout))
	defer cancel()
	if values, err := s.settingsOf(ctx, table); err == nil {
		known.name = modelNames[values.Model]
	}
	if s.models == nil {
		s.models = map[string]knownModel{}
	}
	if known.name != "" {
		s.models[table] = knownModel{known.name, time.Now()}
	}
	return known.name
}

// blameModel replaces err if its likely cause is that the table has another model. Servers refuse
// such a request with a bare code, and a request for bins waits in vain for its namespace. For a
// usage error only the cached model is consulted, so that a typo is reported without delay.
func (i *invocation) blameModel(ctx context.Context, v *verb, err error) error {
	s := i.session
	unserved := errors.Is(err, client.ErrTimeout) || errors.Is(err, client.ErrUnavailable)
	switch {
	case v.model != "" && errors.Is(err, client.ErrInvalidArgument), v.model == modelBins && unserved:
		return cmp.Or(i.wrongModel(v.model, s.modelOf(ctx, s.Table), ExitFailed), err)
	case v.model == modelRecords && isUsage(err):
		return cmp.Or(i.wrongModel(v.model, s.models[s.Table].name, ExitUsage), err)
	}
	return err
}

// wrongModel returns the error for a table of another model, or nil if model is the needed one or
// unknown.
func (i *invocation) wrongModel(needed, model string, exit int) error {
	if model == "" || model == needed {
		return nil
	}
	return &refusal{code: "WRONG_MODEL", exit: exit, what: i.verb + ": table " + quoted(i.session.Table) + " has the model " + model,
		cause: "this command is for tables of the model " + needed, try: modelAdvice[model]}
}
