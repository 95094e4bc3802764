package command

import (
	"github.com/arionkv/arion/shell/cli"
	"github.com/arionkv/arion/shell/command/access"
	"github.com/arionkv/arion/shell/command/backups"
	"github.com/arionkv/arion/shell/command/bulk"
	"github.com/arionkv/arion/shell/command/changes"
	"github.com/arionkv/arion/shell/command/cluster"
	"github.com/arionkv/arion/shell/command/diagnose"
	"github.com/arionkv/arion/shell/command/duplication"
	"github.com/arionkv/arion/shell/command/indexes"
	"github.com/arionkv/arion/shell/command/local"
	"github.com/arionkv/arion/shell/command/records"
	"github.com/arionkv/arion/shell/command/tables"
)

func init() {
	cli.Register([]cli.Group{
		cli.NewGroup("Records", cli.OnModel(cli.ModelRecords, records.RecordVerbs(), records.UpdateVerbs(), records.ExpiryVerbs(), records.MultiVerbs(), records.CheckVerbs(), records.BatchVerbs(), records.TransactionVerbs())),
		cli.NewGroup("Scans", cli.OnModel(cli.ModelRecords, records.ScanVerbs()), records.QueryVerbs(), indexes.Verbs()),
		cli.NewGroup("Bulk data", bulk.Verbs(), bulk.CopyClusterVerbs(), bulk.OxiaVerbs(), bulk.AerospikeVerbs(),
			bulk.RedisVerbs(), bulk.LoadVerbs(), changes.Verbs(), changes.GroupVerbs()),
		cli.NewGroup("Tables with the bins model", cli.OnModel(cli.ModelBins, records.BinVerbs(), bulk.BinFileVerbs())),
		cli.NewGroup("Ordered tables", records.LockVerbs()),
		cli.NewGroup("Backups", backups.BackupVerbs()),
		cli.NewGroup("Other clusters", duplication.DuplicateVerbs()),
		cli.NewGroup("Tables", tables.TableVerbs(), tables.EnvVerbs(), tables.TableStatVerbs(), diagnose.LoadVerbs()),
		cli.NewGroup("Shards", cluster.ShardVerbs(), cluster.ProposalVerbs(), tables.CompactVerbs()),
		cli.NewGroup("Cluster", cluster.Verbs(), cluster.NodeVerbs(), cluster.MetaVerbs(), cluster.JobVerbs()),
		cli.NewGroup("Access", access.UserVerbs(), access.RoleVerbs()),
		cli.NewGroup("Diagnosis", diagnose.DiagnosisVerbs(), diagnose.LiveVerbs()),
		cli.NewGroup("Session", local.SessionVerbs(), []cli.Verb{cli.MoreVerb()}, local.ProfileVerbs(), records.KeyVerbs()),
	}, orderedForms())
}

func orderedForms() []cli.Verb { return append(records.OrderedVerbs(), bulk.OrderedFileVerbs()...) }

// These aliases export the types of package cli that programs need to run commands.
type (
	// Session holds the state that commands share: the connection and the output settings.
	Session = cli.Session
	// Proof holds the credentials of a session.
	Proof = cli.Proof
	// Origins records the source of each session setting, such as a flag or a profile.
	Origins = cli.Origins
)

// DefaultTimeout is the default timeout of a command.
const DefaultTimeout = cli.DefaultTimeout

// The exit statuses of commands.
const (
	ExitOK          = cli.ExitOK
	ExitFailed      = cli.ExitFailed
	ExitUsage       = cli.ExitUsage
	ExitUnreachable = cli.ExitUnreachable
	ExitNotFound    = cli.ExitNotFound
	ExitRefused     = cli.ExitRefused
	ExitBusy        = cli.ExitBusy
	ExitInDoubt     = cli.ExitInDoubt
	ExitInterrupted = cli.ExitInterrupted
)

// These are the command lookup functions of package cli.
var (
	Changes     = cli.Changes
	Each        = cli.Each
	Hint        = cli.Hint
	Name        = cli.Name
	TakesFields = cli.TakesFields
	Tree        = cli.Tree
)
