package replica

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/arionkv/arion/replica/host"
)

// emptyTrash serves replica.empty-trash.
func (s *Server) emptyTrash(args []string) (string, error) {
	if !slices.Equal(args, []string{"yes"}) {
		return "", errors.New("this deletes the replicas in trash/ for good; to do so, run replica.empty-trash yes")
	}
	deleted, err := s.host.EmptyTrash()
	if err != nil {
		return "", fmt.Errorf("%d replicas deleted, and others not: %w", deleted, err)
	}
	return fmt.Sprintf("%d replicas deleted", deleted), nil
}

// waitingCompactions serves ops.WaitingCompactionsCommand.
func (s *Server) waitingCompactions([]string) (string, error) {
	var lines []string
	s.host.Each(func(_, _ int32, r *host.Replica) {
		if requested, why := s.host.CompactionWaits(r); requested {
			lines = append(lines, r.Name()+": "+why.Error())
		}
	})
	if len(lines) == 0 {
		return "no compaction waits for disk space", nil
	}
	slices.Sort(lines)
	return strings.Join(lines, "\n"), nil
}

func (s *Server) compactionsWithoutSpace() (n float64) {
	s.host.Each(func(_, _ int32, r *host.Replica) {
		if _, why := s.host.CompactionWaits(r); why != nil {
			n++
		}
	})
	return n
}
