package route_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/replica/route"
	"github.com/arionkv/arion/test/gatetest"
)

// The table of a distantTable.
const distantID, distantNumber = 2, 77

// distantTable stands for meta servers whose only table has no replica on the node. Like real ones, they tell its
// number only with its routes.
type distantTable struct {
	route.Peers
	name string
}

func (d distantTable) Tables() ([]*route.Description, error) {
	return []*route.Description{{ID: distantID, Name: d.name}}, nil
}

func (distantTable) Routes(string) (route.Routes, error) {
	return route.Routes{RouteID: distantID, Number: distantNumber}, nil
}

func TestTableIsFoundByItsNumber(t *testing.T) {
	for situation, name := range map[string]string{
		"without a replica":                   "distant",
		"before the node has heard of a swap": gatetest.TableName,
	} {
		t.Run(situation, func(t *testing.T) {
			n := gatetest.Start(t, gatetest.Options{Peers: distantTable{gatetest.NewLinks(t), name}})
			found, err := n.Router.FindNumbered(t.Context(), nil, route.Named(name), distantNumber)
			require.NoError(t, err)
			require.EqualValues(t, distantID, found.ID)

			_, err = n.Router.FindNumbered(t.Context(), nil, route.Named(name), distantNumber+1)
			require.True(t, route.IsReplaced(err), err)
		})
	}
}
