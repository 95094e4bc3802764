package typed_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/client/typed"
)

type task struct {
	ID     int    `json:"id"`
	Status string `json:"status"`
	Votes  int    `json:"votes,omitempty"`
	Title  string `json:"title,omitempty"`
}

func TestUnknownMembersNeverPassToANewElement(t *testing.T) {
	withRawTable(t, func(t *testing.T, raw *client.Table) {
		const stored = `[{"id":1,"status":"open","note":"x"}]`
		closed, added := task{ID: 1, Status: "closed"}, task{ID: 2, Status: "open"}
		requireRefusal(t, raw, stored, func(all *[]task) { *all = []task{closed, added} })
		requireRefusal(t, raw, stored, func(all *[]task) { *all = []task{added, closed} })

		got, err := updated(t, raw, typed.JSON[[]task](), `[{"id":1,"status":"open","votes":1,"note":"x"}]`,
			func(all *[]task) {
				(*all)[0].Votes++
				*all = append(*all, task{ID: 2, Status: "new", Votes: 1})
			})
		require.NoError(t, err)
		require.JSONEq(t, `[{"id":1,"status":"open","votes":2,"note":"x"},{"id":2,"status":"new","votes":1}]`, got)
	})
}

func TestOmittedEmptyMemberDoesNotPreventAReplacement(t *testing.T) {
	withRawTable(t, func(t *testing.T, raw *client.Table) {
		got, err := updated(t, raw, typed.JSON[[]task](), `[{"id":1,"status":"open","title":""}]`,
			func(all *[]task) { *all = []task{{ID: 2, Status: "new"}} })
		require.NoError(t, err)
		require.JSONEq(t, `[{"id":2,"status":"new"}]`, got)
	})
}
