package aerospike

import (
	"context"
	"sync"
	"time"

	"github.com/arionkv/arion/auth"
	"github.com/arionkv/arion/internal/panics"
)

// infoTopic is the router topic for the info commands that servers send to each other.
const infoTopic = "aerospike info"

func (f *Front) askServer(address, command string, until time.Time) (string, error) {
	ctx, cancel := context.WithDeadline(context.Background(), until)
	defer cancel()
	answer, err := f.o.Router.Ask(ctx, address, infoTopic, []byte(command))
	return string(answer), err
}

func (f *Front) answerServer(command []byte) []byte {
	s := &session{front: f, who: auth.Server, remote: f.o.Address, infoBegan: time.Now()}
	defer s.settle()
	defer panics.Contain("aerospike", nil)
	return []byte(s.tell(new(s.view()), string(command)))
}

// askPeers sends an info command to all other live servers concurrently. It returns the replies that arrived
// before the given deadline, and whether every server replied.
func (s *session) askPeers(command string, until time.Time) (out []string, all bool) {
	peers := s.front.view().peers
	answers, errs := make([]string, len(peers)), make([]error, len(peers))
	var asked sync.WaitGroup
	for i, p := range peers {
		asked.Go(func() { answers[i], errs[i] = s.front.ask(p.Address, command, until) })
	}
	asked.Wait()
	for i, answer := range answers {
		if errs[i] == nil {
			out = append(out, answer)
		}
	}
	return out, len(out) == len(peers)
}

// askNode sends an info command to a node, provided that gossip reports the node as alive. It makes up to two
// attempts, so the command must be idempotent.
func (f *Front) askNode(node int64, command string) (answer string, ok bool) {
	for _, p := range f.o.Peers() {
		for try := 0; p.NodeID == node && try < 2; try++ { // the first attempt may use a connection broken by a restart
			if answer, err := f.ask(p.Address, command, time.Now().Add(watchTimeout)); err == nil {
				return answer, true
			}
		}
	}
	return "", false
}
