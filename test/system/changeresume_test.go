package system

import (
	"context"
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/test/skip"
)

// resumable makes one attempt to add 1 to each record's n.
type resumable func(s scene, cursor string, stall func()) (resume string, unknown int64)

func updateInGo(s scene, cursor string, stall func()) (string, int64) {
	ctx, cancel := context.WithCancel(s.t.Context())
	defer cancel()
	o := client.BulkOptions{Batch: 100}
	if stall != nil {
		o.Progress = func(client.BulkResult) error {
			stall()
			time.AfterFunc(100*time.Millisecond, cancel)
			return nil
		}
	}
	q := client.Query{Where: "n >= 0", Scan: true, Cursor: cursor}
	r, err := s.Connect().Table("users").UpdateWhere(ctx, q, client.Update{Set: "n += 1"}, o)
	require.Equal(s.t, stall != nil, err != nil, "%v", err)
	return r.Resume, r.Unknown
}

func updateInHTTP(s scene, cursor string, stall func()) (string, int64) {
	transport := &http.Transport{DialContext: func(ctx context.Context, _, address string) (net.Conn, error) {
		return s.Dial(ctx, address)
	}}
	defer transport.CloseIdleConnections()
	body := `{"where": "n >= 0", "scan": true, "set": "n += 1"}`
	if stall != nil {
		stall()
	} else {
		body = fmt.Sprintf(`{"cursor": %q, %s`, cursor, body[1:])
	}
	url := "http://" + s.Addr(s.front()) + "/api/v1/tables/users/query/update"
	reply, err := (&http.Client{Transport: transport}).Post(url, "application/json", strings.NewReader(body))
	require.NoError(s.t, err)
	var tally struct {
		Resume, Cursor, Error string
		Unknown               int64
	}
	require.NoError(s.t, json.NewDecoder(reply.Body).Decode(&tally))
	require.NoError(s.t, reply.Body.Close())
	require.Equal(s.t, stall != nil, tally.Error != "", "%+v", tally)
	require.Empty(s.t, tally.Cursor)
	return tally.Resume, tally.Unknown
}

func TestAnUpdateWithUnknownOutcomesIsFinishedExactlyOnce(t *testing.T) {
	skip.IfShort(t)
	const records = 300
	for name, update := range map[string]resumable{"Go": updateInGo, "HTTP": updateInHTTP} {
		// A throttle makes the update write each record separately.
		for writes, settings := range map[string]string{
			"batches": "", "records": " -e replica.write_throttling=100000*delay*0",
		} {
			t.Run(name+" "+writes, func(t *testing.T) {
				run(t, func(t *testing.T, s scene) {
					s.shell("table create users --shards 2" + settings)
					users := s.Connect().Table("users")
					for i := range records {
						require.NoError(t, users.Set(t.Context(), fmt.Append(nil, i), nil, []byte(`{"n":0}`)))
					}
					resume, unknown := update(s, "", func() {
						for _, server := range s.Replicas() {
							s.Isolate(server)
						}
					})
					require.Positive(t, unknown)
					s.Heal()
					time.Sleep(2 * time.Minute) // longer than the ID of an ordinary write lasts
					_, unknown = update(s, resume, nil)
					require.Zero(t, unknown)
					once, err := users.QueryCount(t.Context(), client.Query{Where: "n = 1", Scan: true})
					require.NoError(t, err)
					require.EqualValues(t, records, once)
				})
			})
		}
	}
}
