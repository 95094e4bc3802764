package console

import (
	"fmt"
	"net/http"
	"strconv"
	"time"

	"github.com/arionkv/arion/ops"
)

// heat answers ?minutes=N with the heat map of each table, and &table=NAME with that of
// one, by ranges of slots.
func (v *visitor) heat(w http.ResponseWriter, r *http.Request) {
	minutes, err := strconv.Atoi(r.URL.Query().Get("minutes"))
	if err != nil || minutes < 1 || minutes > 24*60 {
		refuse(w, http.StatusBadRequest, fmt.Errorf("minutes must be a number from 1 to 1440"))
		return
	}
	asked, err := v.ask(r.Context())
	if err == nil {
		var maps []*ops.Heat
		if maps, err = asked.Heat(r.Context(), minutes, r.URL.Query().Get("table")); err == nil {
			events, _ := asked.Events(r.Context()) // the maps are useful without them
			answer(w, http.StatusOK, map[string]any{
				"now": time.Now().Unix(), "maps": append([]*ops.Heat{}, maps...),
				"moved": ops.LastMoveMS(events, r.URL.Query().Get("table")) / 1000,
			})
			return
		}
	}
	refuse(w, statusOf(err), err)
}
