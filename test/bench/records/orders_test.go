//go:build linux

package records

import (
	"encoding/json"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestOrdersAreDocumentsOfOneSize(t *testing.T) {
	for _, n := range []int{0, 1, 4_999_999} {
		value := orders(5_000_000).row(n).Value
		require.Len(t, value, orderBytes)
		require.True(t, json.Valid(value), "%s", value)
	}
}

func TestWrongPagesAreCaught(t *testing.T) {
	check := func(answer ...int) error {
		return expectOrders(8, 3, func(visit visitor) error {
			for _, n := range answer {
				row := orders(leastOrders).row(n)
				visit(row.SortKey, row.Value)
			}
			return nil
		})
	}
	require.NoError(t, check(8, 4, 0))
	for _, wrong := range [][]int{{8, 4}, {0, 4, 8}, {8, 5, 0}, {8, 4, 0, 0}} {
		require.Error(t, check(wrong...), wrong)
	}
}

func TestTheOrdersOfEachCustomerAreKnown(t *testing.T) {
	const o = orders(leastOrders + 7)
	byCustomer := map[string][]int{}
	for n := range int(o) {
		hashKey, _ := o.keys(n)
		byCustomer[string(hashKey)] = append(byCustomer[string(hashKey)], n)
	}
	for _, all := range byCustomer {
		count, last := o.ofCustomer(all[3])
		require.Len(t, all, count)
		require.Equal(t, all[count-1], last)
	}
}
