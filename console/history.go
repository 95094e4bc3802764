package console

import (
	"fmt"
	"net/http"
	"strconv"

	"github.com/arionkv/arion/ops"
)

// historyView is the response of the history endpoint.
type historyView struct {
	First  int64       `json:"first"` // start of the first interval, in Unix seconds
	Last   int64       `json:"last"`  // start of the last interval, in Unix seconds
	Step   int64       `json:"step"`  // length of an interval, in seconds
	Points []ops.Point `json:"points"`
}

// history serves the chart data for the last ?minutes=N minutes, for the whole cluster or for the given
// &table=NAME or &node=ADDRESS.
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
