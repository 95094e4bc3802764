package console

import (
	"fmt"
	"net/http"
	"strconv"

	"github.com/arionkv/arion/ops"
)

// historyView is the answer of the call history.
type historyView struct {
	First  int64       `json:"first"` // Unix second at which the first column begins
	Last   int64       `json:"last"`  // the same of the last column
	Step   int64       `json:"step"`  // seconds of a column
	Points []ops.Point `json:"points"`
}

// history answers ?minutes=N with the charts of the cluster, or with those of &table=NAME or
// &node=ADDRESS.
func (v *visitor) history(w http.ResponseWriter, r *http.Request) {
	query := r.URL.Query()
	minutes, err := strconv.Atoi(query.Get("minutes"))
	if err != nil || minutes < 1 || minutes > ops.HistoryMinutes {
		refuse(w, http.StatusBadRequest, fmt.Errorf("minutes must be a number from 1 to %d", ops.HistoryMinutes))
		return
	}
	cluster, err := v.ask(r.Context())
	if err != nil {
		refuse(w, statusOf(err), err)
		return
	}
	c, points, err := cluster.History(r.Context(), minutes, query.Get("table"), query.Get("node"))
	if err != nil {
		refuse(w, statusOf(err), err)
		return
	}
	answer(w, http.StatusOK, historyView{First: 60 * c.First, Last: 60 * (c.First + int64(c.Count-1)*c.Step), Step: 60 * c.Step, Points: points})
}
