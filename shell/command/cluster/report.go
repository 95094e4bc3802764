package cluster

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/shell/cli"
)

// metaReport shows the answer of a meta command that begins with a sentence, with a line for each shard
// below it. The last column takes the rest of a line.
func metaReport(command string, columns ...string) func(context.Context, *cli.Run) error {
	return cli.Inspect(func(ctx context.Context, c *cli.Run, a *admin.Admin) error {
		text, err := a.MetaCommand(ctx, command)
		if err != nil {
			return err
		}
		sentence, found, _ := strings.Cut(strings.TrimSpace(text), "\n")
		named, shard := c.ShardNames(ctx, a), slices.Index(columns, "shard")
		c.ColumnsWithFormer([]string{"message"}, columns...)
		var whole any = strings.TrimSpace(text) // in the first row only
		for line := range strings.Lines(found) {
			cells := cli.Cells(strings.Replace(line, " -> ", " ", 1), len(columns))
			cells[shard] = named(fmt.Sprint(cells[shard]))
			c.Row(append(cells, whole)...)
			whole = nil
		}
		return c.Done(cli.SummaryWith(cli.Singulars(sentence), "message", sentence))
	})
}
