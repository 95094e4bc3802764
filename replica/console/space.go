package console

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/arionkv/arion/ops"
	"github.com/arionkv/arion/replica/host"
)

// emptyTrash serves replica.empty-trash.
func (c *Console) emptyTrash(args []string) (string, error) {
	if !slices.Equal(args, []string{"yes"}) {
		return "", errors.New("this permanently deletes the replicas in trash/; to confirm, run replica.empty-trash yes")
	}
	deleted, err := c.o.Host.EmptyTrash()
	if err != nil {
		return "", fmt.Errorf("%d replicas deleted, but others could not be deleted: %w", deleted, err)
	}
	return fmt.Sprintf("%d replicas deleted", deleted), nil
}

// trash serves ops.TrashCommand.
func (c *Console) trash(args []string) (string, error) {
	switch {
	case slices.Equal(args, []string{"list"}):
		text, err := json.Marshal(c.o.Host.Trash())
		return string(text), err
	case len(args) != 2 || args[0] != "delete":
		return "", errors.New("expected list, or delete NAME")
	}
	if err := c.o.Host.DeleteFromTrash(args[1]); err != nil {
		return "", err
	}
	return ops.TrashDeleted, nil
}

// waitingCompactions serves ops.WaitingCompactionsCommand.
func (c *Console) waitingCompactions([]string) (string, error) {
	var lines []string
	c.o.Host.Each(func(_, _ int32, r *host.Replica) {
		if requested, why := c.o.Host.CompactionWaits(r); requested {
			lines = append(lines, r.Name()+": "+why.Error())
		}
	})
	if len(lines) == 0 {
		return "no compaction is waiting for disk space", nil
	}
	slices.Sort(lines)
	return strings.Join(lines, "\n"), nil
}
