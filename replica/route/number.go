package route

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strconv"

	"github.com/arionkv/arion/kv"
)

// numberTopic is the topic of questions that ask for a table's number, given its ID. Both are sent as decimal
// text.
const numberTopic = "table number"

// NumberOf returns a table's number, which is a random identifier. A Description contains the number only on
// servers that have a replica of the table. Other servers ask the meta servers, or a shard leader if the meta
// servers are down.
func (rt *Router) NumberOf(ctx context.Context, t *Description) (int64, error) {
	if t.Number != 0 {
		return t.Number, nil
	}
	r, err := rt.RoutesByID(ctx, t.ID)
	if err == nil {
		return cmp.Or(r.Table.Number, r.Number), nil
	}
	if errors.Is(err, ErrNoTable) {
		return 0, errReplaced
	}
	for _, shard := range rt.Shards(t.ID) {
		if shard.Leader == "" {
			continue
		}
		if number, err := rt.askNumber(ctx, shard.Leader, t.ID); err == nil {
			return number, nil
		}
	}
	return 0, fmt.Errorf("%w: cannot look up the table: %s", kv.ErrBusy, err.Error())
}

func (rt *Router) askNumber(ctx context.Context, server string, table int32) (int64, error) {
	ctx, cancel := context.WithTimeout(ctx, AnswerTimeout)
	defer cancel()
	answer, err := rt.Ask(ctx, server, numberTopic, fmt.Append(nil, table))
	if err != nil {
		return 0, err
	}
	return strconv.ParseInt(string(answer), 10, 64)
}

func (rt *Router) answerNumber(question []byte) []byte {
	id, err := strconv.ParseInt(string(question), 10, 32)
	t := rt.tables.replicated(int32(id))
	if err != nil || t == nil || t.ID != int32(id) {
		return nil
	}
	return fmt.Append(nil, t.Number)
}
